/** The streams of live queries at one port or handler: their limits, their heartbeats and their lifetime. */

import { repeat } from "../base/runtime.js";
import { HEARTBEAT_MS } from "../client/replica/protocol.js";
import { HttpError } from "../http/http-error.js";
import type { HttpRequest } from "../http/message.js";
import { StoppedError } from "../node/errors.js";
import { NotAppliedError } from "../replica/calls/limits.js";
import type { WatchResult } from "../replica/calls/watches.js";
import type { CallContext } from "./call-context.js";
import type { CallTarget } from "./call-target.js";
import { EventStream } from "./event-stream.js";
import type { Notify } from "./notices.js";

export const MAX_LIVE_QUERIES = 16_384;
/** The heartbeats after which an unready member ends its streams. If cut off, it would show an old result for ever. */
const MAX_UNREADY_HEARTBEATS = 2;
/** The most extra heartbeats that an unready member keeps a slow stream: a slow query makes any member unready. */
const MAX_SLOW_HEARTBEATS = 12;
/** The least ms until a stream must be authorized again. Jitter is added, to spread the renewals. */
const RENEWAL_MS = 45_000;
const RENEWAL_JITTER_MS = 14_000;
/** The ms after which a stream is broken off, if its reader has still not taken the results from before its renewal. */
const MAX_LIFETIME_MS = 300_000;

/** Authorizes a live query, and subscribes to it until the signal is aborted. */
export type Subscribe = (
  signal: AbortSignal,
  onSlow?: (ms: number) => void,
) => Promise<AsyncGenerator<WatchResult, void>>;

export interface Subscriber {
  readonly name: string;
  readonly subscribe: Subscribe;
  /** The digest of the result that the client has already. */
  readonly digest: Uint8Array | undefined;
}

export class StreamLimitError extends HttpError {}

export interface LiveQueriesOptions {
  readonly target: Pick<CallTarget, "budget" | "isReady" | "runtime">;
  readonly notice: Notify;
  /** Whether streams end in time to be authorized again. */
  readonly renews: boolean;
  /**
   * Reserves the request's connection for a stream.
   * @returns a function that releases it; undefined if streams have taken their share of the connections
   */
  readonly pinConnection?: ((request: HttpRequest) => (() => void) | undefined) | undefined;
}

export class LiveQueries {
  readonly #streams = new Set<EventStream>();
  #count = 0;
  #isClosed = false;

  constructor(private readonly options: LiveQueriesOptions) {}

  /** Serves one live query. An error before the first result is thrown, so that it gets an HTTP status. */
  serveOne(context: CallContext, subscribe: Subscribe): Promise<void> {
    return this.#serve(context, 1, async (stream) => {
      const results = await subscribe(stream.signal);
      let next = await results.next();
      if (next.done === true) throw new StoppedError("this member is stopping");
      stream.open();
      try {
        for (; next.done !== true; next = await results.next()) await stream.sendResult(next.value);
      } catch (error) {
        await stream.sendFailure(error);
      }
    });
  }

  /** Serves several live queries in one stream. The failure of a query ends only that query. */
  serveMany(context: CallContext, queries: readonly Subscriber[]): Promise<void> {
    return this.#serve(context, queries.length, async (stream) => {
      stream.open();
      stream.heartbeat();
      await context.flush();
      const slow = new Set<number>();
      const follow = async ({ digest, name, subscribe }: Subscriber, id: number): Promise<void> => {
        let known = digest;
        const slowBefore = slow.size;
        const onSlow = (ms: number) => {
          stream.reportSlow(ms);
          slow.add(id);
          context.restartTimeLimit();
        };
        try {
          for await (const result of await subscribe(stream.signal, onSlow)) {
            await stream.sendResult(result, id, known);
            known = undefined;
          }
        } catch (error) {
          // A slow query has used up this one's time. At another member, it would do so again.
          if (error instanceof NotAppliedError && slow.size > slowBefore)
            return follow({ name, subscribe, digest: known }, id);
          await stream.sendFailure(error, id, name);
        }
      };
      if (!stream.signal.aborted) await Promise.all(queries.map(follow));
    });
  }

  /** Ends all streams, and refuses new ones. */
  close(): void {
    this.#isClosed = true;
    for (const stream of this.#streams) stream.end();
  }

  async #serve(context: CallContext, count: number, run: (stream: EventStream) => Promise<void>): Promise<void> {
    if (this.#isClosed) throw new StoppedError("this member is stopping");
    const release = this.#admit(context, count);
    const stream = new EventStream(context, this.options.target.budget, this.options.target.runtime);
    const cancel = this.#startTimers(stream);
    this.#streams.add(stream);
    try {
      await run(stream);
    } finally {
      this.#streams.delete(stream);
      cancel();
      release();
      stream.end();
    }
  }

  /**
   * Admits a stream of `count` live queries under the limits.
   * @returns a function that releases the stream's share of the limits
   * @throws {HttpError}
   */
  #admit(context: CallContext, count: number): () => void {
    const { pinConnection = () => () => {}, target } = this.options;
    if (this.#count + count > MAX_LIVE_QUERIES) throw this.#refusal(`there is room for ${MAX_LIVE_QUERIES}`);
    const unpin = pinConnection(context.request);
    if (unpin === undefined) throw this.#refusal("streams have taken their share of the connections");
    // The inputs are held for as long as the client likes, so they must leave room for those of other calls.
    const bytes = context.inputBytes + context.route.search.length;
    context.releaseInput();
    if (!target.budget.tryTake(bytes, true)) {
      unpin();
      throw this.#refusal("the memory for clients is used up");
    }
    this.#count += count;
    return () => {
      this.#count -= count;
      target.budget.give(bytes);
      unpin();
    };
  }

  #refusal(reason: string): HttpError {
    const message = `this member refuses further live queries: it serves ${this.#count}, and ${reason}`;
    this.options.notice({ kind: "live-queries-refused", message });
    return new StreamLimitError(503, "busy", message, true);
  }

  /** Starts a stream's timers for heartbeats and renewal. Returns a function that cancels them. */
  #startTimers(stream: EventStream): () => void {
    const { renews, target } = this.options;
    const { runtime } = target;
    let unready = 0;
    const cancelHeartbeat = repeat(runtime, HEARTBEAT_MS, () => {
      unready = target.isReady || !stream.isOpen ? 0 : unready + 1;
      const slowHeartbeats = Math.min(Math.floor(stream.maxDelay / HEARTBEAT_MS), MAX_SLOW_HEARTBEATS);
      if (unready >= MAX_UNREADY_HEARTBEATS + slowHeartbeats) stream.end();
      else stream.heartbeat();
    });
    if (!renews) return cancelHeartbeat;
    const lifetime = RENEWAL_MS + Math.floor(runtime.random() * RENEWAL_JITTER_MS);
    const cancelRenewal = runtime.after(lifetime, () => stream.renew());
    const cancelEnd = runtime.after(MAX_LIFETIME_MS, () => stream.end());
    return () => {
      cancelHeartbeat();
      cancelRenewal();
      cancelEnd();
    };
  }
}
