/**
 * A client's requests to the members. It stays with one member until that fails, and then takes the next.
 *
 * A member that runs a slow query is as silent as a dead one. So a member sends the head of its response before it starts a query, and after
 * the head, the request decides how long silence may last.
 */

import { sleep } from "../../base/runtime.js";
import { type EndpointRequest, type Endpoints, sendRequest } from "./endpoints.js";
import { isUnknownName } from "./errors.js";
import { type Failure, MAX_REQUEST_MS, type Reply } from "./protocol.js";

/** The part of an attempt's time that is left for the network. */
const GRACE_MS = 1500;
const MIN_PAUSE_MS = 20;
const MAX_PAUSE_MS = 1000;
/** The least number of doublings of a member's time limit after a slow schema or `authorize`. */
const SLOW_CHECK_DOUBLINGS = 2;
const SILENT: Failure = { status: 503, error: "unreachable", message: "no response in time", definite: false };

/** An open request. A silent one becomes overdue, and is awaited again if its member starts the query after all. */
interface Attempt {
  readonly member: number;
  state: "waiting" | "overdue" | "ended";
  isStarted: boolean;
  /** Resolves when the attempt leaves the state "waiting". */
  reply: Promise<Reply>;
  abort(): void;
}

/** A series of attempts. One is awaited at a time, and overdue ones may stay open. */
export class Attempts {
  #lastFailure = "no member has responded";
  /** The last error about an unknown command or query. It explains more than the failure of a member that is down. */
  #lastMiss: string | undefined;
  #failures = 0;
  #timeouts = 0;
  #used = 0;
  /** The member for the next attempt, if it must not follow the client's other calls. */
  #next: number | undefined;
  /** The minimum ms for which the member in `#next` may be silent. */
  #nextSilence = 0;
  /** The open attempts. At most one of them is in the state "waiting". */
  readonly #attempts = new Set<Attempt>();
  /** By member, the time at which its `Retry-After` ends. */
  readonly #retryAt: number[] = [];

  constructor(private readonly endpoints: Endpoints) {}

  /** Why there is no result yet. */
  get obstacle(): string {
    const isOther = this.#lastMiss !== undefined && this.#lastMiss !== this.#lastFailure;
    return isOther ? `${this.#lastMiss}; ${this.#lastFailure}` : this.#lastFailure;
  }

  /** Makes one attempt: sends the request to the next member in turn. Never rejects. */
  async send(request: EndpointRequest): Promise<Reply> {
    const { attemptTimeout, runtime, urls } = this.endpoints;
    const grace = Math.min(GRACE_MS, attemptTimeout >> 1);
    // The member's time doubles when all members have exceeded it, so that slow commands complete too.
    const doubled = (attemptTimeout - grace) * 2 ** Math.floor(this.#timeouts / urls.length);
    const limit = Math.min(doubled, MAX_REQUEST_MS);
    const begun = runtime.now();
    const headTimeout = Math.max(limit + grace, attemptTimeout, this.#nextSilence);
    const resumed = [...this.#attempts].find(({ state }) => state === "waiting");
    const attempt = resumed ?? this.#open(this.#next ?? this.#chooseMember(), request, limit, headTimeout);
    [this.#used, this.#next, this.#nextSilence] = [attempt.member, undefined, 0];
    const reply = await attempt.reply;
    if (runtime.now() - begun > limit / 2) this.#timeouts++;
    return reply;
  }

  /** Sends the next request to the same member, which may be busy for this many ms. */
  stay(silence: number): void {
    [this.#next, this.#nextSilence] = [this.#used, silence];
  }

  succeeded(): void {
    this.#failures = 0;
    this.#timeouts = 0;
    this.#lastMiss = undefined;
  }

  /** Moves on to the next member. Resolves when the next attempt may begin. */
  failed(failure: Failure, signal: AbortSignal): Promise<void> {
    const { endpoints } = this;
    const { runtime, urls } = endpoints;
    if (signal.aborted) return Promise.resolve();
    const next = (this.#used + 1) % urls.length;
    this.#lastFailure = `${urls[this.#used]}: ${failure.message}`;
    if (isUnknownName(failure)) [this.#lastMiss, this.#next] = [this.#lastFailure, next];
    // A slow check counts as a whole round of timeouts.
    if (failure.slow === true)
      this.#timeouts = Math.max(this.#timeouts + urls.length - 1, SLOW_CHECK_DOUBLINGS * urls.length);
    if (endpoints.current === this.#used) endpoints.current = next;
    const pause = Math.min(MIN_PAUSE_MS * 2 ** Math.floor(this.#failures++ / urls.length), MAX_PAUSE_MS);
    const waits = this.#waits();
    const wait = this.#next === undefined ? Math.min(...waits) : (waits[this.#next] ?? 0);
    return sleep(runtime, Math.ceil(wait + (pause * (1 + runtime.random())) / 2), signal);
  }

  /** By member, the ms that are left of its `Retry-After`. */
  #waits(): number[] {
    const now = this.endpoints.runtime.now();
    return this.endpoints.urls.map((_, member) => Math.max(0, (this.#retryAt[member] ?? now) - now));
  }

  /** Moves the client past members that have asked for a pause, so that they do not delay a failover. */
  #chooseMember(): number {
    const { endpoints } = this;
    const waits = this.#waits();
    endpoints.current = [...waits, ...waits].indexOf(Math.min(...waits), endpoints.current) % waits.length;
    return endpoints.current;
  }

  /** Sends a request to a member. `headTimeout` is the ms within which the head of the response must arrive. */
  #open(member: number, request: EndpointRequest, limit: number, headTimeout: number): Attempt {
    const { attemptTimeout, runtime } = this.endpoints;
    const { maxSilence = () => attemptTimeout, onReply, signal } = request;
    const connection = new AbortController();
    let resolve: (reply: Reply) => void;
    const nextReply = () => new Promise<Reply>((settle) => (resolve = settle));
    const end = (reply: Reply) => {
      if (attempt.state === "ended") return;
      this.#attempts.delete(attempt);
      attempt.state = "ended";
      cancel();
      signal.removeEventListener("abort", abort);
      resolve(reply);
      onReply?.(reply);
    };
    const abort = () => {
      end(SILENT);
      connection.abort(new Error(SILENT.message));
    };
    const onSilence = () => {
      const isSecond = [...this.#attempts].some((other) => other !== attempt && other.member === member);
      if (onReply === undefined || isSecond) return abort();
      attempt.state = "overdue";
      resolve(SILENT);
    };
    const onStart = () => {
      if (attempt.state === "ended") return;
      if (attempt.state === "overdue") [attempt.state, attempt.reply] = ["waiting", nextReply()];
      attempt.isStarted = true;
      // A member does not start a query whose caller has left.
      for (const other of this.#attempts) if (!other.isStarted) other.abort();
    };
    const onProgress = () => {
      cancel();
      if (attempt.state === "waiting") cancel = runtime.after(maxSilence(), onSilence);
    };
    const onRetryAfter = (ms: number) => {
      this.#retryAt[member] = runtime.now() + ms;
    };
    const attempt: Attempt = { member, state: "waiting", isStarted: false, reply: nextReply(), abort };
    let cancel = runtime.after(headTimeout, onSilence);
    this.#attempts.add(attempt);
    signal.addEventListener("abort", abort);
    const listener = { onProgress, onRetryAfter, onStart };
    void sendRequest(this.endpoints, member, request, limit, connection, listener).then(end);
    return attempt;
  }
}
