/** A client's queries and live queries. They change nothing, so they are simply sent again to the next member. */

import { isError } from "../../base/realms.js";
import { StoppedError } from "../../node/errors.js";
import { type CallLimits, NotAppliedError } from "../../replica/calls/limits.js";
import { interruptible } from "../../replica/calls/live/interruptible.js";
import type { QueryOptions } from "../../replica/calls/queries.js";
import { Attempts } from "./attempts.js";
import { busyTimeoutOf, type Endpoints, NameSearch } from "./endpoints.js";
import { errorOf, isTransient } from "./errors.js";
import { decodeEvent, type LiveQuery, type LiveStream, LiveStreams, queryPathOf } from "./live-streams.js";
import { currentLogin, type Login } from "./login.js";
import { CBOR_SEQUENCE_TYPE, CBOR_TYPE, Path, type Reply } from "./protocol.js";

/** The options of one live query of a client. */
export interface WatchOptions extends QueryOptions {
  /** Called with true when the results are up to date, and with false when the member is lost or the results lag. */
  readonly onConnection?: ((isConnected: boolean) => void) | undefined;
}

export class QuerySender {
  /** For each running call, a function that ends it with an error. */
  readonly #running = new Set<(error: Error) => void>();
  readonly #streams: LiveStreams;

  /**
   * @param timeout the default time limit of calls, in ms
   * @param signal aborted when the client is closed
   */
  constructor(
    private readonly endpoints: Endpoints,
    private readonly limits: CallLimits,
    private readonly timeout: number,
    private readonly signal: AbortSignal,
  ) {
    this.#streams = new LiveStreams(endpoints);
    signal.addEventListener("abort", () => {
      for (const end of this.#running) end(new StoppedError("the client is closed"));
    });
  }

  async query(name: string, body: Uint8Array, options: QueryOptions | undefined): Promise<unknown> {
    const { endpoints } = this;
    const [call, attempts] = [new AbortController(), new Attempts(endpoints)];
    const { signal } = call;
    const end = (reason: Error | Reply) => call.abort(reason);
    const release = this.#admit(name, body, options, end, () => attempts.obstacle);
    const timeout = options?.timeout ?? this.timeout;
    const search = new NameSearch(endpoints, timeout);
    const request = {
      path: queryPathOf(Path.QUERY, name, options?.consistency),
      body,
      headers: endpoints.headers,
      signal,
      timeout,
      accept: `${CBOR_SEQUENCE_TYPE}, ${CBOR_TYPE}`,
      maxSilence: () => busyTimeoutOf(endpoints, timeout),
      onReply: (reply: Reply) => void (("result" in reply || reply.thrown !== undefined) && end(reply)),
    };
    this.#running.add(end);
    while (!signal.aborted) {
      const reply = await attempts.send(request);
      if ("result" in reply || !(search.continuesAfter(reply) || isTransient(reply))) end(reply);
      else await attempts.failed(reply, signal);
    }
    this.#running.delete(end);
    release();
    const outcome = signal.reason as Error | Reply;
    if (isError(outcome)) throw outcome;
    if ("result" in outcome) return outcome.result;
    throw errorOf({ ...outcome, definite: true });
  }

  watch(name: string, input: Uint8Array, options: WatchOptions | undefined): AsyncGenerator<unknown, void> {
    // The generator's body runs only at the first `next()`, perhaps in another context.
    const login = currentLogin(this.endpoints);
    return interruptible(({ signal }) => this.#watch(name, input, login, options, signal));
  }

  async *#watch(
    name: string,
    input: Uint8Array,
    login: Login | undefined,
    options: WatchOptions | undefined,
    left: AbortSignal,
  ) {
    const hasEnded = () => this.signal.aborted || left.aborted || options?.signal?.aborted === true;
    if (hasEnded()) return;
    const timeout = options?.timeout ?? this.timeout;
    const watcher = new Watcher(name, input, login, timeout, options, new NameSearch(this.endpoints, timeout));
    const expire = (error: Error) => watcher.onError(error);
    const obstacle = () => watcher.stream?.attempts.obstacle ?? "";
    watcher.release = this.#admit(name, input, { timeout: options?.timeout }, expire, obstacle);
    const end = () => watcher.end();
    this.#running.add(end);
    options?.signal?.addEventListener("abort", end);
    left.addEventListener("abort", end);
    try {
      if (login !== undefined) await Promise.race([login.identify(), watcher.change()]);
      if (!hasEnded() && watcher.failure === undefined) this.#streams.add(watcher);
      for (let yielded: string | undefined; !hasEnded(); ) {
        if (watcher.latest !== undefined && watcher.latest !== yielded) {
          yielded = watcher.latest;
          yield decodeEvent(yielded);
        } else if (watcher.failure !== undefined) throw watcher.failure.error;
        else await watcher.change();
      }
    } finally {
      options?.signal?.removeEventListener("abort", end);
      this.#running.delete(end);
      end();
    }
  }

  /** Admits a call under the client's limits. Returns a function that releases them. */
  #admit(
    name: string,
    body: Uint8Array,
    options: QueryOptions | undefined,
    expire: (error: Error) => void,
    obstacle: () => string,
  ): () => void {
    const admission = this.limits.admit(options, body.length, (reason, cause) =>
      expire(new NotAppliedError(`${reason}, and query "${name}" has no result (${obstacle()})`, cause)),
    );
    return () => this.limits.release(admission);
  }
}

/** The state of a live query between its stream and its reader. It keeps only the latest result. */
class Watcher implements LiveQuery {
  readonly consistency: LiveQuery["consistency"];
  latest: string | undefined;
  stream: LiveStream | undefined;
  failure: { readonly error: unknown } | undefined;
  /** Releases the call's time limit and its place among the pending calls, which hold until the first result. */
  release: (() => void) | undefined;
  #isConnected = false;
  #wake: (() => void) | undefined;

  constructor(
    readonly name: string,
    readonly input: Uint8Array,
    readonly login: Login | undefined,
    readonly timeout: number,
    private readonly options: WatchOptions | undefined,
    readonly search: NameSearch,
  ) {
    this.consistency = options?.consistency ?? "linearizable";
  }

  /** Resolves at the next result, or at the end. */
  change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  onResult(data: string): void {
    this.latest = data;
    this.#notify();
  }

  onError(error: unknown): void {
    this.failure = { error };
    this.report(false);
    this.end();
  }

  end(): void {
    this.stream?.delete(this);
    this.#notify();
  }

  #notify(): void {
    this.release?.();
    this.release = undefined;
    this.#wake?.();
  }

  report(isConnected: boolean): void {
    // An error of the listener must not pass for one of the connection.
    if (isConnected !== this.#isConnected) queueMicrotask(() => this.options?.onConnection?.(isConnected));
    this.#isConnected = isConnected;
  }
}
