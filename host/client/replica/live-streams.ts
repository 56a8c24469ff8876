/**
 * Carries a client's live queries in one stream, because a browser opens only six connections to a server. When the list changes, the stream's
 * request is replaced by one with the new list, and with the digests of the results that need not be sent again.
 * Behind a proxy that refuses this route, each live query continues in a stream of its own.
 *
 * On a slow link, old results pile up in sockets and proxies, where the member cannot skip them. So each event has the
 * member's time, and the client replaces a request that lags. Results that are old all the same count as disconnected.
 */

import { yieldTick } from "../../base/runtime.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import { RecentDelays } from "../../replica/calls/live/recent-delays.js";
import { eventsOf } from "../event-stream.js";
import { type AttemptRequest, Attempts } from "./attempts.js";
import { busyTimeoutOf, DEFAULT_ATTEMPT_TIMEOUT, type Endpoints, type NameSearch } from "./endpoints.js";
import { errorOf, isTransient, NOT_FROM_REPLICA } from "./errors.js";
import { type Login, sharedHeaders } from "./login.js";
import { LoginMonitor } from "./login-monitor.js";
import {
  FAILURE_EVENT,
  type Failure,
  HEARTBEAT_MS,
  MAX_BATCH_BYTES,
  MAX_STREAM_QUERIES,
  Path,
  RENEW_EVENT,
  type Reply,
  SLOW_EVENT,
  type StreamQuery,
  UNCHANGED_EVENT,
  WATCH_MANY_PATH,
} from "./protocol.js";
import { digestOf } from "./result-digest.js";

const ENDED: Failure = { status: 503, error: "unreachable", message: "the live query has ended", definite: true };
/**
 * How long a change of the list waits for the first results of the list before it. Without a wait, steady changes would let none arrive. The
 * wait ends only at an event or a heartbeat, because a silent member may be running a query.
 */
const SETTLE_MS = 1000;
/** A result that was on its way for longer than this makes the client drop the results behind it. */
const MAX_LAG_MS = 5000;
/** How long results count as fresh after the member has sent or confirmed them. */
const FRESH_MS = 10_000;

export interface LiveQuery {
  readonly name: string;
  readonly input: Uint8Array;
  readonly login: Login | undefined;
  readonly consistency: StreamQuery[2];
  readonly timeout: number;
  readonly search: NameSearch;
  /** The latest result, as CBOR in base64; undefined before the first. */
  readonly latest: string | undefined;
  /** The stream that carries the query; undefined once the query has ended. */
  stream: LiveStream | undefined;
  onResult(data: string): void;
  /** Tells the reader whether the latest result is up to date. If not, the query will resume. */
  report(isConnected: boolean): void;
  onError(error: unknown): void;
}

/** One request of a stream. */
interface StreamRequest {
  /** The live queries that the request asks for. The id of an event is a position in this list. */
  readonly queries: readonly LiveQuery[];
  /** The queries without a result or a failure in this request. */
  readonly unanswered: Set<LiveQuery>;
  /** The queries that have a result in this request, and have not failed since. */
  readonly served: Set<LiveQuery>;
  /** The queries that the request before had too. A change of the list waits for them, or it could hide a failure. */
  readonly repeated: ReadonlySet<LiveQuery>;
  readonly replaced: AbortController;
  /** The ms for which a member may be silent while it runs one of the queries. */
  readonly busyTimeout: number;
  /** The ms for which a member may be silent before the first results. */
  readonly firstSilence: number;
  /** Whether the request has had the time for its first results, so that it may be replaced. */
  isSettled: boolean;
  /** The silences to expect, because the member has announced slow queries, or a first result was slow. */
  readonly silences: RecentDelays;
  /** The time of the last event or heartbeat; before the first, that of the request. */
  lastEventAt: number;
  /** The pause after the first query that has failed and needs another request. */
  retry: Promise<void> | undefined;
}

export class LiveStreams {
  /** The streams that live queries share. Each login has its own, and more if it exceeds the limits of one request. */
  readonly #shared = new Set<LiveStream>();

  constructor(private readonly endpoints: Endpoints) {}

  add(query: LiveQuery): void {
    const stream = [...this.#shared].find((each) => each.accepts(query)) ?? new LiveStream(this.endpoints, this);
    this.#shared.add(stream);
    stream.add(query);
  }

  onEmpty(stream: LiveStream): void {
    this.#shared.delete(stream);
  }
}

export class LiveStream {
  readonly attempts: Attempts;
  readonly #login: LoginMonitor;
  readonly #queries = new Set<LiveQuery>();
  /** Aborted when the last query has left. The stream is not used again. */
  readonly #emptied = new AbortController();
  #bytes = 0;
  #request: StreamRequest | undefined;
  /** If the request is replaced for its lag, its allowed silence. Its queries have just run, so they need no more. */
  #silenceAfterLag: number | undefined;
  #lastQueries: readonly LiveQuery[] = [];
  /** Whether the results are too old to count as connected. */
  #isStale = false;
  #cancelExpiry: (() => void) | undefined;
  /** Whether the request has an old list of queries, or one of its queries is due for another attempt. */
  #isOutdated = false;
  /** Ends the stream's pause for a hidden page. */
  #resume: (() => void) | undefined;

  /** @param pool has the shared streams. Without it, this is the stream of a single query */
  constructor(
    private readonly endpoints: Endpoints,
    private readonly pool?: LiveStreams,
  ) {
    this.attempts = new Attempts(endpoints);
    this.#login = new LoginMonitor(endpoints);
    endpoints.page?.addEventListener("visibilitychange", () => this.#pauseOrResume(), { signal: this.#emptied.signal });
    void this.#run();
  }

  accepts(query: LiveQuery): boolean {
    const hasRoom = this.#queries.size < MAX_STREAM_QUERIES && this.#bytes + query.input.length <= MAX_BATCH_BYTES;
    return hasRoom && this.#hasLoginOf(query);
  }

  #hasLoginOf({ login }: LiveQuery): boolean {
    const [first] = this.#queries;
    return login?.id === first?.login?.id;
  }

  add(query: LiveQuery): void {
    query.stream = this;
    this.#queries.add(query);
    this.#bytes += query.input.length;
    this.#outdate();
  }

  delete(query: LiveQuery): void {
    this.#remove(query);
    this.#request?.unanswered.delete(query);
    this.#outdate();
  }

  #remove(query: LiveQuery): void {
    query.stream = undefined;
    this.#request?.served.delete(query);
    this.#queries.delete(query);
    this.#bytes -= query.input.length;
    if (this.#queries.size > 0) return;
    this.pool?.onEmpty(this);
    this.#emptied.abort();
    this.#request?.replaced.abort();
    this.attempts.abort();
    this.#cancelExpiry?.();
  }

  #outdate(): void {
    this.#isOutdated = true;
    if (this.#request?.isSettled === true) this.#request.replaced.abort();
    this.#resume?.();
  }

  /** Whether to pause because the page is hidden. It still gets first results, because they have a time limit. */
  #mustPause(): boolean {
    return this.endpoints.page?.hidden === true && [...this.#queries].every(({ latest }) => latest !== undefined);
  }

  #pauseOrResume(): void {
    if (this.#mustPause()) this.#request?.replaced.abort();
    else this.#resume?.();
  }

  /** Pauses the stream's queries. Resolves when the page is shown, or the list of queries changes. */
  #pause(): Promise<void> {
    for (const query of this.#queries) query.report(false);
    return new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  #settle(request: StreamRequest): void {
    request.isSettled = true;
    if (this.#isOutdated) request.replaced.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#emptied;
    for (;;) {
      // The changes of one tick share a request.
      await yieldTick(this.endpoints.runtime);
      if (signal.aborted) return;
      await (this.#mustPause() ? this.#pause() : this.#send(signal));
    }
  }

  /** Sends the stream's request. Resolves when it has ended, and the next one may begin. */
  async #send(signal: AbortSignal): Promise<void> {
    for (const query of [...this.#queries].filter((each) => !this.#hasLoginOf(each))) {
      this.#remove(query);
      this.pool?.add(query);
    }
    const queries = [...this.#queries];
    const busyTimeout = Math.max(...queries.map(({ timeout }) => busyTimeoutOf(this.endpoints, timeout)));
    const hasNewQuery = queries.some(({ latest }) => latest === undefined);
    const request: StreamRequest = {
      queries,
      unanswered: new Set(this.#queries),
      served: new Set(),
      repeated: new Set(this.#lastQueries),
      replaced: new AbortController(),
      busyTimeout,
      firstSilence: hasNewQuery ? busyTimeout : (this.#silenceAfterLag ?? busyTimeout),
      isSettled: false,
      silences: new RecentDelays(this.endpoints.runtime),
      lastEventAt: this.endpoints.runtime.now(),
      retry: undefined,
    };
    this.#lastQueries = queries;
    this.#silenceAfterLag = undefined;
    [this.#request, this.#isOutdated] = [request, false];
    const reply = await this.attempts.send(this.#attemptRequestOf(request));
    this.#request = undefined;
    if (request.replaced.signal.aborted) {
      const left = request.lastEventAt + request.silences.longest - this.endpoints.runtime.now();
      if (left > this.endpoints.attemptTimeout && request.retry === undefined) this.attempts.stay(Math.ceil(left));
      return;
    }
    const failure = "result" in reply ? ENDED : reply;
    const isLoggedOut = this.#login.hasExpiredAfter(failure);
    for (const query of request.queries) {
      if (query.stream !== this) continue;
      if (isLoggedOut) this.#fail(query, failure);
      else this.#onRequestFailure(query, failure);
    }
    await (request.retry ?? this.attempts.failed(failure, signal));
  }

  /** The ms for which a member may be silent after the first results. The default leaves room for the heartbeats. */
  #maxSilenceOf({ silences }: StreamRequest): number {
    return Math.max(DEFAULT_ATTEMPT_TIMEOUT, this.endpoints.attemptTimeout, silences.longest);
  }

  #attemptRequestOf(request: StreamRequest): AttemptRequest {
    const queries = request.queries.map(streamQueryOf);
    const [[name, input, consistency]] = queries as [StreamQuery];
    const isShared = this.pool !== undefined;
    return {
      path: isShared ? WATCH_MANY_PATH : queryPathOf(Path.WATCH, name, consistency),
      body: isShared ? encodeData({ queries }) : input,
      headers: () => sharedHeaders(this.endpoints, request.queries),
      signal: request.replaced.signal,
      timeout: Math.max(...request.queries.map(({ timeout }) => timeout)),
      maxSilence: () => (request.unanswered.size > 0 ? request.firstSilence : this.#maxSilenceOf(request)),
      onEvents: async (chunks) => (request === this.#request ? this.#read(request, chunks) : ENDED),
    };
  }

  async #read(request: StreamRequest, chunks: AsyncIterable<Uint8Array>): Promise<Reply> {
    const { runtime } = this.endpoints;
    const settledAt = runtime.now() + SETTLE_MS;
    // The difference between the two clocks, as the quickest event has shown it.
    let offset = Number.POSITIVE_INFINITY;
    this.#login.reset();
    for await (const { comment, data, event, id = 0 } of eventsOf(this.#timed(request, chunks))) {
      if (event === RENEW_EVENT) request.replaced.abort();
      // Results that arrive after those of the next request would be older.
      if (request !== this.#request || request.replaced.signal.aborted) break;
      request.lastEventAt = runtime.now();
      if (event === SLOW_EVENT) {
        request.silences.record(Math.min(HEARTBEAT_MS + (decodeEvent(data) as number), request.busyTimeout));
        continue;
      }
      // The stream of a single query has no times.
      const delay = request.lastEventAt - Number(comment);
      if (delay < offset) offset = delay;
      const lag = Number.isNaN(delay) ? 0 : delay - offset;
      const query = request.queries[Number(id)];
      const payload = event === UNCHANGED_EVENT ? query?.latest : data;
      const isAnswer = payload && query?.stream === this;
      if (isAnswer) request.unanswered.delete(query);
      const unanswered = [...request.unanswered];
      if (unanswered.every(({ latest }) => latest === undefined)) this.#confirm(request, lag);
      if (isAnswer) this.#onEvent(request, query, event, payload);
      this.#pauseOrResume();
      // A heartbeat counts too: clocks that drift apart look like a lag, and only a new request compares them again.
      if (lag > MAX_LAG_MS && unanswered.length === 0) {
        this.#silenceAfterLag = this.#maxSilenceOf(request);
        this.#outdate();
      }
      const canWait = (each: LiveQuery) => request.lastEventAt >= settledAt && !request.repeated.has(each);
      if (unanswered.every(canWait)) this.#settle(request);
    }
    return ENDED;
  }

  /** Passes a response's chunks on. A query that has silenced its member before its first result will do so again. */
  async *#timed(request: StreamRequest, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let last = request.lastEventAt;
    for await (const chunk of chunks) {
      const now = this.endpoints.runtime.now();
      if (request.unanswered.size > 0) request.silences.record(Math.ceil(2 * (now - last)));
      last = now;
      yield chunk;
    }
  }

  /** Records that the results were up to date `lag` ms ago. */
  #confirm(request: StreamRequest, lag: number): void {
    const left = Math.ceil(Math.max(FRESH_MS, this.#maxSilenceOf(request)) - lag);
    this.#cancelExpiry?.();
    this.#setStale(left <= 0);
    if (left > 0) this.#cancelExpiry = this.endpoints.runtime.after(left, () => this.#setStale(true));
  }

  #setStale(isStale: boolean): void {
    if (isStale === this.#isStale) return;
    this.#isStale = isStale;
    for (const query of this.#queries) query.report(!isStale && this.#request?.served.has(query) === true);
  }

  #onEvent(request: StreamRequest, query: LiveQuery, event: string, data: string): void {
    if (event === FAILURE_EVENT) {
      request.served.delete(query);
      const failure = decodeEvent(data) as Failure;
      if (!this.#onFailure(query, failure)) return;
      // The other queries go on during the pause.
      request.retry ??= this.attempts.failed(failure, this.#emptied.signal).then(() => {
        if (request === this.#request) this.#outdate();
      });
    } else {
      query.search.continuesAfter(undefined);
      request.served.add(query);
      query.report(!this.#isStale);
      query.onResult(data);
      if (request.unanswered.size === 0 && request.retry === undefined) this.attempts.succeeded();
    }
  }

  #onRequestFailure(query: LiveQuery, failure: Failure): void {
    // A proxy may let only the paths of single queries pass.
    if (this.pool !== undefined && failure.error === NOT_FROM_REPLICA && !isRetried(query, failure)) {
      this.#remove(query);
      new LiveStream(this.endpoints).add(query);
    } else if (failure === ENDED) query.report(false);
    else this.#onFailure(query, failure);
  }

  /** Handles the failure of a live query. Returns whether the query is tried again. */
  #onFailure(query: LiveQuery, failure: Failure): boolean {
    if (query.search.continuesAfter(failure) || isRetried(query, failure)) {
      query.report(false);
      return true;
    }
    this.#fail(query, failure);
    return false;
  }

  #fail(query: LiveQuery, failure: Failure): void {
    this.#remove(query);
    query.onError(errorOf({ ...failure, definite: true }));
  }
}

/** A live query as a request lists it. A resumed one is linearizable, so that its results never go back in time. */
function streamQueryOf({ consistency, input, latest, name }: LiveQuery): StreamQuery {
  return latest === undefined ? [name, input, consistency] : [name, input, "linearizable", digestOf(bytesOf(latest))];
}

/** Whether a failed live query is tried again. After a result, the URL is right, so a proxy's error is temporary. */
function isRetried({ latest }: LiveQuery, failure: Failure): boolean {
  return isTransient(failure) || (latest !== undefined && failure.error === NOT_FROM_REPLICA);
}

export function queryPathOf(prefix: string, name: string, consistency: StreamQuery[2] | undefined): string {
  return prefix + encodeURIComponent(name) + (consistency === "local" ? "?consistency=local" : "");
}

export function decodeEvent(base64: string): unknown {
  return decodeData(bytesOf(base64));
}

function bytesOf(base64: string): Uint8Array {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}
