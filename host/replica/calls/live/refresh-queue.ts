/**
 * Decides when stale live queries run. They wait in three lanes, each first in, first out, and each with its own share of the member's time:
 *
 *   own     the query's caller has sent a command
 *   first   a watcher has no result yet
 *   all     every waiting query, including those of the other lanes
 *
 * The lanes take turns in this order, one short time slice each, so no lane starves. A slice is one task of the machine's queue: commands and
 * ordinary queries wait for one slice at most, and the state does not change during it.
 */

import { isPromise, type MaybePromise } from "../../../machine/machine.js";
import type { MemberRuntime } from "../../../member/runtime.js";
import type { QueuedMachine } from "../../state/queued-machine.js";
import { Throttle } from "../throttle.js";

const SLICE_MS = 2;
/** A time slice of live queries may last this share of its wait behind commands, because slices are then rare. */
const BACKLOG_SHARE = 0.25;
const MAX_SLICE_MS = 20;
/** The share of time for first results. A user waits for them, and after a failover thousands do so at once. */
const FIRST_RESULTS_SHARE = 0.5;
/** The most ms that each further watcher of a result is charged, because its tick has other work too. */
const MAX_MS_PER_WATCHER = 0.5;

export type LaneName = "own" | "first" | "all";

interface Lane<Item> {
  /** The waiting items, each with the time at which it began to wait. */
  readonly items: Map<Item, number>;
  readonly throttle: Throttle;
}

interface Slice<Item> {
  readonly lane: Lane<Item>;
  readonly rest: Iterator<[Item, number]>;
  readonly begun: number;
  readonly ms: number;
}

export interface RefreshQueueOptions<Item> {
  readonly queue: Pick<QueuedMachine, "run">;
  readonly runtime: MemberRuntime;
  /** Runs an item's query. `lag` is the ms that the item has waited, if its turn has come in the lane "all". */
  refresh(item: Item, lag: number | undefined): MaybePromise<void>;
}

export class RefreshQueue<Item> {
  readonly #lanes: Readonly<Record<LaneName, Lane<Item>>>;
  readonly #order: readonly Lane<Item>[];
  /** "idle": each lane is empty, or waits for the timer. "busy": a slice is scheduled or running. */
  #state: "idle" | "busy" | "closed" = "idle";
  #cancelTimer: (() => void) | undefined;
  /** The ms that slices have taken since the event loop last had a tick for certain. */
  #spent = 0;
  /** The number of watchers that got a result in this slice. */
  #deliveries = 0;

  constructor(private readonly options: RefreshQueueOptions<Item>) {
    const lane = (share?: number): Lane<Item> => ({ items: new Map(), throttle: new Throttle(options.runtime, share) });
    this.#lanes = { own: lane(), first: lane(FIRST_RESULTS_SHARE), all: lane() };
    this.#order = Object.values(this.#lanes);
  }

  /** Queues an item in a lane. An item that is in the lane already keeps its position. */
  add(item: Item, lane: LaneName): void {
    const { items } = this.#lanes[lane];
    if (items.has(item)) return;
    items.set(item, this.options.runtime.now());
    if (this.#state !== "idle" || items.size > 1) return;
    this.#state = "busy";
    this.#cancelTimer?.();
    queueMicrotask(() => this.#serveFrom(0));
  }

  delete(item: Item): void {
    for (const { items } of this.#order) items.delete(item);
  }

  /** Charges the slice's lane for watchers, who copy a result or write it to their sockets after the slice. */
  countDeliveries(watchers: number): void {
    this.#deliveries += watchers;
  }

  close(): void {
    this.#state = "closed";
    this.#cancelTimer?.();
  }

  /** Gives a slice to the next lane that has both items and time. */
  #serveFrom(position: number): void {
    if (this.#state === "closed") return;
    const inTurn = [...this.#order.slice(position), ...this.#order.slice(0, position)];
    const waiting = inTurn.filter(({ items }) => items.size > 0);
    const lane = waiting.find(({ throttle }) => throttle.delay === 0);
    this.#state = lane === undefined ? "idle" : "busy";
    if (lane !== undefined) this.#queueSlice(lane);
    else if (waiting.length > 0) {
      const delay = Math.min(...waiting.map(({ throttle }) => throttle.delay));
      this.#cancelTimer = this.options.runtime.after(delay, () => this.#serveFrom(0));
    }
  }

  #queueSlice(lane: Lane<Item>): void {
    const { queue, runtime } = this.options;
    const queuedAt = runtime.now();
    queue.run(() => {
      const begun = runtime.now();
      const ms = Math.min(Math.max(SLICE_MS, BACKLOG_SHARE * (begun - queuedAt)), MAX_SLICE_MS);
      return this.#runSlice({ lane, rest: lane.items.entries(), begun, ms });
    });
  }

  /** Runs at least one item. It is synchronous as long as the queries are. */
  #runSlice(slice: Slice<Item>): MaybePromise<void> {
    const { begun, lane, ms, rest } = slice;
    const { refresh, runtime } = this.options;
    const isOver = () => runtime.now() - begun >= ms;
    for (let next = rest.next(); next.done !== true; next = rest.next()) {
      const [item, since] = next.value;
      this.delete(item);
      const running = refresh(item, lane === this.#lanes.all ? begun - since : undefined);
      if (isPromise(running)) return running.then(() => (isOver() ? this.#endSlice(slice) : this.#runSlice(slice)));
      if (isOver()) break;
    }
    this.#endSlice(slice);
  }

  #endSlice({ begun, lane }: Slice<Item>): void {
    const { runtime } = this.options;
    const ended = runtime.now();
    const maxDeliveryMs = Math.max(0, this.#deliveries - 1) * MAX_MS_PER_WATCHER;
    const serveNext = () => this.#serveFrom(this.#order.indexOf(lane) + 1);
    this.#deliveries = 0;
    this.#spent += ended - begun;
    lane.throttle.charge(ended - begun);
    if (maxDeliveryMs > 0) runtime.nextTurn(() => lane.throttle.charge(Math.min(runtime.now() - ended, maxDeliveryMs)));
    if (this.#spent < SLICE_MS && this.#lanes.all.items.size === 0) serveNext();
    else {
      this.#spent = 0;
      runtime.nextTurn(serveNext);
    }
  }
}
