/** The watchers of one query with one input and one caller, and their latest result. */

import { equalBytes } from "../../../base/bytes.js";
import type { Reservation } from "../../../base/memory-budget.js";
import type { Machine } from "../../../machine/machine.js";
import type { CallTags } from "../../../machine/tags.js";
import { FREE_BYTES, noRoomError } from "../delivery.js";
import type { EncodedQuery } from "../queries.js";
import { RecentDelays } from "./recent-delays.js";

/** A run of a live query that takes this long counts as slow. */
const SLOW_MS = 250;

/** One result of a live query, which all watchers of its subscription share. */
export interface WatchResult {
  /** The result in CBOR. */
  readonly bytes: Uint8Array;
  /** The result's number in its subscription. It differs from the result with the number before. */
  readonly number: number;
}

export interface Watcher {
  readonly onSlow: ((ms: number) => void) | undefined;
  last: WatchResult | undefined;
  resolve(result: WatchResult | undefined): void;
  reject(error: unknown): void;
}

export class Subscription {
  /** Whether the subscription's result is current, or how it waits for a new one. watches.ts has the transitions. */
  state: "stale" | "urgent" | "running" | "fresh" | "ended" = "stale";
  readonly watchers = new Set<Watcher>();
  /** The watchers that have asked for their next result. */
  readonly waiting = new Set<Watcher>();
  /** The memory that is reserved for the result. It is set once a remote caller watches. */
  reservation: Reservation | undefined;
  tags: CallTags = "everything";
  /** The version of the machine whose tag function gave the subscription's tags. */
  taggedBy: Machine | undefined;
  #result: WatchResult | undefined;
  #slowRuns: RecentDelays | undefined;

  /** `callerKey` is undefined for a query without a caller. */
  constructor(
    readonly id: string,
    readonly query: EncodedQuery,
    readonly callerKey: string | undefined,
  ) {}

  get hasResult(): boolean {
    return this.#result !== undefined;
  }

  add(watcher: Watcher): void {
    this.watchers.add(watcher);
    const slowMs = this.#slowRuns?.longest ?? 0;
    if (slowMs > 0) watcher.onSlow?.(slowMs);
  }

  recordRun(ms: number, clock: { now(): number }): void {
    if (ms < SLOW_MS) return;
    this.#slowRuns ??= new RecentDelays(clock);
    this.#slowRuns.record(ms);
    for (const watcher of this.watchers) watcher.onSlow?.(ms);
  }

  /**
   * Keeps a result, and offers it to the waiting watchers.
   * @returns the number of watchers that got it
   * @throws {OverloadedError}
   */
  publish(bytes: Uint8Array): number {
    const { query, reservation, waiting } = this;
    if (bytes.length <= FREE_BYTES) reservation?.release();
    else if (reservation?.resize(bytes.length) === false) throw noRoomError(`live query "${query.name}"`);
    if (this.#result === undefined || !equalBytes(this.#result.bytes, bytes))
      this.#result = { bytes, number: (this.#result?.number ?? 0) + 1 };
    const before = waiting.size;
    for (const watcher of waiting) this.offer(watcher);
    return before - waiting.size;
  }

  /** Gives a waiting watcher the result, if that differs from its last one. */
  offer(watcher: Watcher): void {
    const { last } = watcher;
    const result = this.#result;
    if (result === undefined || result === last) return;
    if (last !== undefined && last.number + 1 < result.number && equalBytes(last.bytes, result.bytes))
      watcher.last = result;
    else {
      this.waiting.delete(watcher);
      watcher.resolve(result);
    }
  }

  reject(error: unknown): void {
    for (const watcher of this.waiting) watcher.reject(error);
    this.waiting.clear();
  }
}
