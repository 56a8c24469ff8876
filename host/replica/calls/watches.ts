/**
 * Live queries. Watchers with the same query, input and caller share a subscription, which is in one of these states until its last watcher leaves:
 *
 *   fresh     its result is current. A command that shares a tag with it makes it stale
 *   stale     it is queued as soon as a watcher waits. A command of its own caller makes it urgent
 *   urgent    like stale, but it goes ahead of the others
 *   running   its result makes it fresh, and an error makes it stale
 *
 * Watchers get only fresh results, so a reader sees the effect of its own commands. The work for a command is proportional to the number of
 * subscriptions whose state it changes.
 */

import { equalBytes } from "../../base/bytes.js";
import { expectObject } from "../../base/checks.js";
import { invariant } from "../../base/invariant.js";
import { type MemoryBudget, Reservation } from "../../base/memory-budget.js";
import { allowManyListeners } from "../../base/system.js";
import { checkData, decodeData, encodeData } from "../../machine/codec.js";
import { hashOf } from "../../machine/equality.js";
import type { MaybePromise } from "../../machine/machine.js";
import { type CallTags, tagsOf } from "../../machine/tags.js";
import type { Notices } from "../notices.js";
import type { Entry } from "../state/entry.js";
import type { ChangeListener } from "../state/interpreter.js";
import { decodeOutcome, type KeptResponse } from "../state/outcome.js";
import { type CallerOption, checkSignal } from "./limits.js";
import { interruptible } from "./live/interruptible.js";
import { LagMonitor } from "./live/lag-monitor.js";
import { RefreshQueue } from "./live/refresh-queue.js";
import { Subscription, type Watcher, type WatchResult } from "./live/subscription.js";
import { TagIndex } from "./live/tag-index.js";
import type { EncodedQuery, EncodedResult, QueriesOptions, QueryOptions, QueryRunner } from "./queries.js";
import type { Validation } from "./validation.js";

export type { WatchResult };

export interface WatchesOptions extends Pick<QueriesOptions, "handlers" | "interpreter" | "queue" | "runtime"> {
  readonly queries: QueryRunner;
  readonly validation: Validation;
  readonly notices: Notices;
}

export class Watches implements ChangeListener {
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #freshByTag = new TagIndex<Subscription>();
  /** The subscriptions by caller. It has all stale ones; fresh ones stay until they are found, which saves work. */
  readonly #byCaller = new TagIndex<Subscription>();
  readonly #refreshes: RefreshQueue<Subscription>;
  readonly #lag: LagMonitor;
  #size = 0;
  #isClosed = false;

  constructor(private readonly options: WatchesOptions) {
    const { notices, queue, runtime } = options;
    this.#refreshes = new RefreshQueue({ queue, runtime, refresh: (each, lag) => this.#refresh(each, lag) });
    this.#lag = new LagMonitor(runtime, notices);
  }

  /** The number of watchers. */
  get size(): number {
    return this.#size;
  }

  /** Yields the results of a live query as values. Each watcher gets its own copy. */
  values(name: string, input: unknown, options?: QueryOptions & CallerOption): AsyncGenerator<unknown, void> {
    return interruptible((left) => this.#values(left, name, input, options));
  }

  async *#values(left: AbortController, name: string, input: unknown, options: QueryOptions & CallerOption = {}) {
    expectObject(`query "${name}" takes one input and then options, but its second argument`, options);
    const { caller, consistency, signal, timeout } = options;
    const leave = () => left.abort(signal?.reason);
    checkSignal(signal);
    if (signal !== undefined) allowManyListeners(signal);
    if (signal?.aborted === true) leave();
    signal?.addEventListener("abort", leave);
    try {
      const inherited = { consistency, timeout, ...(caller !== undefined && { caller }) };
      const results = this.results(name, input, { ...options, ...inherited, signal: left.signal });
      for await (const { bytes } of results) yield decodeData(bytes);
    } finally {
      signal?.removeEventListener("abort", leave);
    }
  }

  /**
   * Yields a live query's results until the signal is aborted or the replica stops. The time limit and the consistency
   * apply to the start.
   * @param budget pays for the latest result. Without room, the live query fails with an OverloadedError
   * @param onSlow called with the ms of each slow run, and at the start if there was one recently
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
    const watcher: Watcher = { onSlow, last: undefined, resolve() {}, reject() {} };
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

  applied({ body, caller, name }: Entry, response: KeptResponse): void {
    if (!this.#freshByTag.isEmpty) this.#invalidate(this.#tagsOf({ name, input: body, caller }, response));
    if (caller === undefined || this.#byCaller.isEmpty) return;
    for (const subscription of this.#byCaller.take([callerKeyOf(caller)])) {
      if (subscription.state !== "stale") continue;
      subscription.state = "urgent";
      this.#enqueue(subscription);
    }
  }

  replaced(): void {
    this.#invalidate("everything");
  }

  close(): void {
    this.#isClosed = true;
    this.#refreshes.close();
    for (const each of this.#subscriptions.values()) for (const watcher of each.watchers) this.#leave(each, watcher);
  }

  /** Resolves with the checked query when the state is up to date. */
  #begin(name: string, given: unknown, options: QueryOptions | undefined): Promise<EncodedQuery> {
    const confirm = async (input: unknown, limits: QueryOptions | undefined, _?: unknown, caller?: Uint8Array) => {
      checkData(input, `query "${name}"`, "input");
      const query = { name, input: encodeData(input), caller };
      await this.options.queries.functionOf(name, "confirm")(undefined, limits);
      return query;
    };
    return this.options.validation.wrap("query", name, confirm)(given, options) as Promise<EncodedQuery>;
  }

  #subscribe(query: EncodedQuery, watcher: Watcher): Subscription {
    const { high, low } = hashOf([query.input, query.caller]);
    let id = `${low} ${high} ${query.name}`;
    // Inputs come from outside, and the hash is easy to forge.
    while (!isSameCall(this.#subscriptions.get(id)?.query ?? query, query)) id = `+${id}`;
    const subscription =
      this.#subscriptions.get(id) ?? new Subscription(id, query, query.caller && callerKeyOf(query.caller));
    this.#subscriptions.set(id, subscription);
    if (subscription.watchers.size === 0) this.#markStale(subscription);
    this.#size++;
    subscription.add(watcher);
    return subscription;
  }

  #leave(subscription: Subscription, watcher: Watcher): void {
    const { id, reservation, waiting, watchers } = subscription;
    if (!watchers.delete(watcher)) return;
    this.#size--;
    waiting.delete(watcher);
    watcher.resolve(undefined);
    if (waiting.size === 0) this.#refreshes.delete(subscription);
    if (watchers.size > 0) return;
    subscription.state = "ended";
    this.#subscriptions.delete(id);
    this.#freshByTag.delete(subscription);
    this.#byCaller.delete(subscription);
    reservation?.release();
  }

  #next(subscription: Subscription, watcher: Watcher): Promise<WatchResult | undefined> {
    return new Promise((resolve, reject) => {
      watcher.resolve = resolve;
      watcher.reject = reject;
      subscription.waiting.add(watcher);
      if (subscription.state === "fresh") subscription.offer(watcher);
      else if (subscription.state !== "running") this.#enqueue(subscription, watcher.last === undefined);
    });
  }

  #invalidate(tags: CallTags): void {
    for (const subscription of this.#freshByTag.take(tags)) this.#markStale(subscription);
  }

  #markStale(subscription: Subscription): void {
    subscription.state = "stale";
    if (subscription.callerKey !== undefined) this.#byCaller.add(subscription, [subscription.callerKey]);
    this.#enqueue(subscription);
  }

  #enqueue(subscription: Subscription, isFirstResult = false): void {
    if (subscription.waiting.size === 0) return;
    this.#refreshes.add(subscription, "all");
    if (isFirstResult) this.#refreshes.add(subscription, "first");
    if (subscription.state === "urgent") this.#refreshes.add(subscription, "own");
  }

  #refresh(subscription: Subscription, lag: number | undefined): MaybePromise<void> {
    invariant(subscription.state === "stale" || subscription.state === "urgent", "only stale live queries are queued");
    if (lag !== undefined && subscription.hasResult) this.#lag.waited(lag);
    subscription.state = "running";
    return this.options.queries.refresh(
      subscription.query,
      (result) => this.#succeed(subscription, result),
      (error) => this.#fail(subscription, error),
    );
  }

  #succeed(subscription: Subscription, { bytes, ms }: EncodedResult): void {
    const { interpreter, runtime } = this.options;
    const { machine } = interpreter.versions;
    this.#lag.ran(subscription.query.name, ms);
    subscription.recordRun(ms, runtime);
    if (subscription.state === "ended") return;
    try {
      this.#refreshes.countDeliveries(subscription.publish(bytes));
    } catch (error) {
      this.#fail(subscription, error);
      return;
    }
    if (subscription.taggedBy !== machine) subscription.tags = this.#tagsOf(subscription.query);
    subscription.taggedBy = machine;
    subscription.state = "fresh";
    this.#freshByTag.add(subscription, subscription.tags);
  }

  #fail(subscription: Subscription, error: unknown): void {
    subscription.reject(error);
    if (subscription.state !== "ended") this.#markStale(subscription);
  }

  /** The tags of a call. `response` is its outcome, if the call is a command. */
  #tagsOf({ caller, input, name }: EncodedQuery, response?: KeptResponse): CallTags {
    const { handlers, interpreter } = this.options;
    const { isAtomic, machine: code } = interpreter.versions;
    if (code.tags === undefined) return "everything";
    const machine = { tags: code.tags, isAtomic };
    const call = { name, input: decodeData(input), caller: caller && decodeData(caller) };
    const onError = (error: unknown) => handlers.tagsFailed(name, error);
    return tagsOf(machine, response === undefined ? call : { ...call, outcome: decodeOutcome(response) }, onError);
  }
}

/** A hash of a caller that ignores the order of its fields. A collision only lets a query run earlier. */
function callerKeyOf(caller: Uint8Array): string {
  const { high, low } = hashOf(decodeData(caller));
  return `${low} ${high}`;
}

function isSameCall(one: EncodedQuery, other: EncodedQuery): boolean {
  const hasSameCaller = one.caller && other.caller ? equalBytes(one.caller, other.caller) : one.caller === other.caller;
  return hasSameCaller && equalBytes(one.input, other.input);
}
