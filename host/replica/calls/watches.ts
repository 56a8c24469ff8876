/**
 * Live queries. Watchers with the same query, input and caller share a subscription, which holds only the latest result. A query runs again when the state
 * has changed and a watcher waits. A result is never older than the request for it, so a reader sees the effect of its own commands.
 */

import { equalBytes } from "../../base/bytes.js";
import { type MemoryBudget, Reservation } from "../../base/memory-budget.js";
import { allowManyListeners } from "../../base/system.js";
import { checkData, decodeData, encodeData } from "../../machine/codec.js";
import { hashOf } from "../../machine/equality.js";
import type { MemberRuntime } from "../../member/runtime.js";
import { FREE_BYTES, noRoomError } from "./delivery.js";
import type { CallerOption } from "./limits.js";
import type { EncodedQuery, QueryOptions, QueryRunner } from "./queries.js";
import { Throttle } from "./throttle.js";
import type { Validation } from "./validation.js";

/** The most that each further watcher is charged for a result, because its tick has other work too. */
const MAX_MS_PER_WATCHER = 0.5;
/** Other work runs after queries have taken this long. */
const SLICE_MS = 10;
/** A query is slow once a run has taken this long. */
const SLOW_MS = 250;

/** Shared by the watchers of a subscription. */
export interface WatchResult {
  /** In CBOR. */
  readonly bytes: Uint8Array;
  /** It differs from the result with the number before. */
  readonly number: number;
}

interface Watcher {
  readonly onSlow: ((ms: number) => void) | undefined;
  last: WatchResult | undefined;
  /** The revision at which it asked for its next result. */
  revision: number;
  resolve(result: WatchResult | undefined): void;
  reject(error: unknown): void;
}

interface Subscription extends EncodedQuery {
  readonly id: string;
  /** For the result. It is set once a remote caller watches. */
  reservation: Reservation | undefined;
  readonly watchers: Set<Watcher>;
  readonly waiting: Set<Watcher>;
  result: WatchResult | undefined;
  /** The result is at least as new as this revision. */
  revision: number;
  isRunning: boolean;
  /** The longest run, if the query is slow; otherwise 0. */
  slowMs: number;
}

export class Watches {
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #throttle: Throttle;
  /** Counts the changes of the state. */
  #revision = 0;
  /** The watchers that got a result in this tick. */
  #delivered = 0;
  #isScheduled = false;
  #cancel: (() => void) | undefined;
  #isClosed = false;

  constructor(
    private readonly queries: QueryRunner,
    private readonly validation: Validation,
    private readonly runtime: MemberRuntime,
  ) {
    this.#throttle = new Throttle(runtime);
  }

  /** The number of watchers. */
  get size(): number {
    return [...this.#subscriptions.values()].reduce((sum, { watchers }) => sum + watchers.size, 0);
  }

  /** Each watcher gets its own copy of a result. */
  async *values(name: string, input: unknown, options?: QueryOptions & CallerOption): AsyncGenerator<unknown, void> {
    for await (const { bytes } of this.results(name, input, options)) yield decodeData(bytes);
  }

  /**
   * Ends when the signal is aborted or the replica stops. The time limit and the consistency apply to the start.
   * @param budget pays for the latest result. Without room, the live query fails with an OverloadedError
   * @param onSlow called with the longest run of a slow query, and again when that grows
   */
  async *results(
    name: string,
    given: unknown,
    options?: QueryOptions & CallerOption,
    budget?: MemoryBudget,
    onSlow?: (ms: number) => void,
  ): AsyncGenerator<WatchResult, void> {
    const signal = options?.signal;
    const hasEnded = () => this.#isClosed || signal?.aborted === true;
    const wasClosed = this.#isClosed;
    const query = await this.#begin(name, given, options).catch((error: unknown) => {
      if (wasClosed || !hasEnded()) throw error;
    });
    if (query === undefined || hasEnded()) return;
    const watcher: Watcher = { onSlow, last: undefined, revision: 0, resolve() {}, reject() {} };
    const subscription = this.#subscribe(query, watcher);
    if (budget !== undefined) subscription.reservation ??= new Reservation(budget, true);
    const leave = () => this.#leave(subscription, watcher);
    if (signal !== undefined) allowManyListeners(signal);
    signal?.addEventListener("abort", leave);
    try {
      while (!hasEnded()) {
        watcher.last = await this.#next(subscription, watcher);
        if (watcher.last !== undefined) yield watcher.last;
      }
    } finally {
      signal?.removeEventListener("abort", leave);
      leave();
    }
  }

  changed(): void {
    this.#revision++;
    if (this.#subscriptions.size > 0) this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
    for (const each of this.#subscriptions.values()) for (const watcher of each.watchers) this.#leave(each, watcher);
  }

  /** Resolves with the checked query when the state is up to date. */
  #begin(name: string, given: unknown, options: QueryOptions | undefined): Promise<EncodedQuery> {
    const confirm = async (input: unknown, limits: QueryOptions | undefined, _?: unknown, caller?: Uint8Array) => {
      checkData(input, `query "${name}"`, "input");
      const query = { name, input: encodeData(input), caller };
      await this.queries.functionOf(name, "confirm")(undefined, limits);
      return query;
    };
    return this.validation.wrap("query", name, confirm)(given, options) as Promise<EncodedQuery>;
  }

  #subscribe(query: EncodedQuery, watcher: Watcher): Subscription {
    const { high, low } = hashOf([query.input, query.caller]);
    let id = `${low} ${high} ${query.name}`;
    // Inputs come from outside, and the hash is easy to forge.
    while (!isSameCall(this.#subscriptions.get(id) ?? query, query)) id = `+${id}`;
    const subscription = this.#subscriptions.get(id) ?? {
      ...query,
      id,
      reservation: undefined,
      watchers: new Set(),
      waiting: new Set(),
      result: undefined,
      revision: -1,
      isRunning: false,
      slowMs: 0,
    };
    this.#subscriptions.set(id, subscription);
    subscription.watchers.add(watcher);
    if (subscription.slowMs > 0) watcher.onSlow?.(subscription.slowMs);
    return subscription;
  }

  #leave({ id, reservation, waiting, watchers }: Subscription, watcher: Watcher): void {
    waiting.delete(watcher);
    if (watchers.delete(watcher) && watchers.size === 0) {
      this.#subscriptions.delete(id);
      reservation?.release();
    }
    watcher.resolve(undefined);
  }

  #next(subscription: Subscription, watcher: Watcher): Promise<WatchResult | undefined> {
    return new Promise((resolve, reject) => {
      watcher.revision = this.#revision;
      watcher.resolve = resolve;
      watcher.reject = reject;
      subscription.waiting.add(watcher);
      if (this.#isStale(subscription)) this.#schedule();
      else offer(subscription, watcher);
    });
  }

  #isStale({ isRunning, revision, waiting }: Subscription): boolean {
    return revision < this.#revision && waiting.size > 0 && !isRunning;
  }

  #schedule(minDelay = 0): void {
    if (this.#isScheduled || this.#isClosed) return;
    this.#isScheduled = true;
    const delay = Math.max(minDelay, this.#throttle.delay);
    if (delay === 0) queueMicrotask(() => this.#refreshStale());
    else this.#cancel = this.runtime.after(delay, () => this.#refreshStale());
  }

  #refreshStale(): void {
    this.#isScheduled = false;
    const begun = this.runtime.now();
    const stale = [...this.#subscriptions.values()].filter((each) => this.#isStale(each));
    stale.sort((one, other) => one.revision - other.revision);
    this.#throttle.charge(this.runtime.now() - begun);
    for (const subscription of stale) {
      void this.#refresh(subscription);
      if (this.runtime.now() - begun < SLICE_MS) continue;
      this.#schedule(1);
      return;
    }
  }

  /** Watchers copy a result, or write it to their sockets, during the rest of the tick. */
  #chargeDelivery(watchers: number): void {
    const isMeasuring = this.#delivered > 0;
    this.#delivered += watchers;
    if (isMeasuring) return;
    const begun = this.runtime.now();
    this.runtime.nextTurn(() => {
      this.#throttle.charge(Math.min(this.runtime.now() - begun, (this.#delivered - 1) * MAX_MS_PER_WATCHER));
      this.#delivered = 0;
    });
  }

  async #refresh(subscription: Subscription): Promise<void> {
    const { result, waiting } = subscription;
    const revision = this.#revision;
    subscription.isRunning = true;
    try {
      const { bytes, ms } = await this.queries.refresh(subscription);
      recordRun(subscription, ms);
      charge(subscription, bytes);
      const [begun, count] = [this.runtime.now(), waiting.size];
      if (result === undefined || !equalBytes(result.bytes, bytes))
        subscription.result = { bytes, number: (result?.number ?? 0) + 1 };
      subscription.revision = revision;
      for (const watcher of waiting) offer(subscription, watcher);
      this.#throttle.charge(ms + this.runtime.now() - begun);
      if (waiting.size < count) this.#chargeDelivery(count - waiting.size);
    } catch (error) {
      for (const watcher of waiting) if (watcher.revision <= revision && waiting.delete(watcher)) watcher.reject(error);
    }
    subscription.isRunning = false;
    if (this.#isStale(subscription)) this.#schedule();
  }
}

function isSameCall(one: EncodedQuery, other: EncodedQuery): boolean {
  const hasSameCaller = one.caller && other.caller ? equalBytes(one.caller, other.caller) : one.caller === other.caller;
  return hasSameCaller && equalBytes(one.input, other.input);
}

function recordRun(subscription: Subscription, ms: number): void {
  if (ms < SLOW_MS || ms <= subscription.slowMs) return;
  subscription.slowMs = ms;
  for (const watcher of subscription.watchers) watcher.onSlow?.(ms);
}

/** @throws {OverloadedError} */
function charge({ name, reservation, watchers }: Subscription, { length }: Uint8Array): void {
  if (length <= FREE_BYTES || watchers.size === 0) reservation?.release();
  else if (reservation?.resize(length) === false) throw noRoomError(`live query "${name}"`);
}

/** Gives a waiting watcher the result, if that is recent enough and differs from its last one. */
function offer({ result, revision, waiting }: Subscription, watcher: Watcher): void {
  const { last } = watcher;
  if (result === undefined || result === last || revision < watcher.revision) return;
  if (last !== undefined && last.number + 1 < result.number && equalBytes(last.bytes, result.bytes))
    watcher.last = result;
  else {
    waiting.delete(watcher);
    watcher.resolve(result);
  }
}
