/**
 * The expiry time of each lease, by this node's clock. A timer fires then or earlier: a renewal leaves the timer as it is, and the
 * lessor postpones the timer when it fires.
 */

import { keyAfter } from "../../../kv/key-range.js";
import type { Allocator } from "../../../kv/mvcc/allocator.js";
import { bigintIn, numberIn, packed } from "../../../kv/mvcc/packed.js";
import { EVERYTHING, Table } from "../../../kv/mvcc/table.js";

/** The id that comes last in byte order. */
const LAST_ID = -1n;

export class LeaseTimers {
  /** By lease id, when the lease expires and when its timer fires. */
  readonly #times: Table;
  /** The timers in firing order. Each key is a time and a lease id, and has no value. */
  readonly #order: Table;

  constructor(allocator?: Allocator) {
    this.#times = new Table(allocator);
    this.#order = new Table(allocator);
  }

  dueOf(id: bigint): number | undefined {
    return this.#timer(id)?.due;
  }

  set(id: bigint, due: number): void {
    const before = this.#timer(id)?.rings;
    this.#put(id, due, Math.min(due, before ?? due), before);
  }

  /** Makes a lease's timer fire later, without changing when the lease expires. */
  postpone(id: bigint, rings: number): void {
    const timer = this.#timer(id);
    if (timer !== undefined) this.#put(id, timer.due, rings, timer.rings);
  }

  delete(id: bigint): void {
    const timer = this.#timer(id);
    if (timer === undefined) return;
    this.#order.delete(orderKey(timer.rings, id));
    this.#times.delete(packed([id]));
  }

  /** The ids of the leases whose timers have fired by `now`, earliest first, in batches. */
  *ringing(now: number): Generator<readonly bigint[], void> {
    const { log } = this.#order.history;
    const end = keyAfter(orderKey(now, LAST_ID));
    for (const found of this.#order.steps({ ...EVERYTHING, end })) {
      yield found.map((address) => bigintIn(log.peekKey(address), 1));
    }
  }

  #timer(id: bigint): { readonly due: number; readonly rings: number } | undefined {
    const times = this.#times.peek(packed([id]));
    return times === undefined ? undefined : { due: numberIn(times, 0), rings: numberIn(times, 1) };
  }

  /** @param before the time for which the timer was set until now */
  #put(id: bigint, due: number, rings: number, before: number | undefined): void {
    this.#times.set(packed([id]), packed([due, rings]));
    if (rings === before) return;
    if (before !== undefined) this.#order.delete(orderKey(before, id));
    this.#order.set(orderKey(rings, id));
  }
}

function orderKey(time: number, id: bigint): Uint8Array {
  return packed([Math.max(0, time), id]);
}
