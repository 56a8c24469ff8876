/**
 * A client's requests to the members. It stays with one member until that fails, and then takes the next.
 *
 * A member that runs a slow query is as silent as a dead one. So a member sends the head of its response before it starts a query, and after
 * the head, the request decides how long silence may last.
 *
 * Nor can the client tell an outage from a cluster that needs more time. So the members' time limit grows, but the
 * client's wait does not: a silent attempt stays open for its late reply, while further attempts go on at their usual
 * pace and notice the end of an outage.
 */

import { invariant } from "../../base/invariant.js";
import { sleep } from "../../base/runtime.js";
import { SMALL_BODY_BYTES, uploadTimeOf } from "../uploads.js";
import { BUSY_SHARE, type EndpointRequest, type Endpoints, sendRequest } from "./endpoints.js";
import { isTransient, isUnknownName } from "./errors.js";
import { type Failure, MAX_REQUEST_MS, type Reply } from "./protocol.js";
import { monitorUpload } from "./upload-monitor.js";

/** The part of an attempt's time that is left for the network. */
const GRACE_MS = 1500;
const MIN_PAUSE_MS = 20;
const MAX_PAUSE_MS = 1000;
/** The pause after an unknown name. It does not grow, so that a misspelt name fails quickly. */
const MISS_PAUSE_MS = 10;
/** The least number of doublings of a member's time limit after a slow schema or `authorize`. */
const SLOW_CHECK_DOUBLINGS = 2;
/** Under a shorter time limit than this, in ms, a silent attempt is likely to be slow, and keeps its connection. */
const MIN_YIELD_TIMEOUT = 30_000;
const SILENT: Failure = { status: 503, error: "unreachable", message: "no response in time", definite: false };

export interface AttemptRequest extends EndpointRequest {
  readonly signal: AbortSignal;
  /** The longest time limit of the request's calls. An upload leaves a part of it for another attempt. */
  readonly timeout: number;
  /** Returns the ms of silence allowed from now on. Called after the head of the response, and after each part. */
  readonly maxSilence?: () => number;
  /** Called once for each attempt, when it ends. For an overdue attempt, that is after `send` has resolved. */
  readonly onReply?: (reply: Reply) => void;
}

/**
 * An open request. A member *starts* a query or a stream by sending the head of its response. A command has no start.
 * A reply, a failure or an abort leads from each state to "ended".
 *
 *   sent ────── silence ──> overdue
 *    │ start                   │ start
 *   started <──────────────────┘
 *    └───────── silence ──> stalled
 */
interface Attempt {
  readonly member: number;
  state: "sent" | "overdue" | "started" | "stalled" | "ended";
  /** The time from which no reply is expected any more, unless the member has started the query. */
  lostAt: number;
  /** Resolves when the attempt is no longer awaited. */
  reply: Promise<Reply>;
  abort(): void;
}

const isAwaited = ({ state }: Attempt) => state === "sent" || state === "started";
const isStarted = ({ state }: Attempt) => state === "started" || state === "stalled";

/** A series of attempts. One is awaited at a time, and overdue ones may stay open. */
export class Attempts {
  #lastFailure = "no member has responded";
  /** The last error about an unknown command or query. It explains more than the failure of a member that is down. */
  #lastMiss: string | undefined;
  #failures = 0;
  #timeouts = 0;
  /**
   * How the next attempt differs, after the last failure:
   * - "patient": a schema or `authorize` was slow, so a longer silence is expected.
   * - "unprobed": an upload goes without probes and extra time. Probes take turns at a round-robin load balancer too,
   *   so they can steer every upload to the same hung member.
   */
  #mode: "usual" | "patient" | "unprobed" = "usual";
  #used = 0;
  /** The member for the next attempt, if it must not follow the client's other calls. */
  #next: number | undefined;
  /** The minimum ms for which the next attempt may be silent. */
  #nextSilence = 0;
  /** The open attempts. At most one of them is awaited, and each member has at most one other. */
  readonly #attempts = new Set<Attempt>();
  /** By member, the time at which its `Retry-After` ends. */
  readonly #retryAt: number[] = [];
  readonly #grace: number;
  /** A member's time limit before it has grown. */
  readonly #firstLimit: number;

  constructor(private readonly endpoints: Endpoints) {
    this.#grace = Math.min(GRACE_MS, endpoints.attemptTimeout >> 1);
    this.#firstLimit = endpoints.attemptTimeout - this.#grace;
  }

  /** Why there is no result yet. */
  get obstacle(): string {
    const isOther = this.#lastMiss !== undefined && this.#lastMiss !== this.#lastFailure;
    return isOther ? `${this.#lastMiss}; ${this.#lastFailure}` : this.#lastFailure;
  }

  /** Makes one attempt: sends the request to the next member in turn. Never rejects. */
  async send(request: AttemptRequest): Promise<Reply> {
    const { runtime } = this.endpoints;
    const begun = runtime.now();
    for (const each of this.#attempts) if (!isStarted(each) && begun >= each.lostAt) each.abort();
    const resumed = [...this.#attempts].find(isAwaited);
    const attempt = resumed ?? this.#open(this.#next ?? this.#chooseMember(), request);
    [this.#used, this.#next, this.#nextSilence] = [attempt.member, undefined, 0];
    const reply = await attempt.reply;
    if (runtime.now() - begun > this.#firstLimit / 2) this.#timeouts++;
    return reply;
  }

  /** Sends the next request to the same member, which may be busy for this many ms. */
  stay(silence: number): void {
    [this.#next, this.#nextSilence] = [this.#used, silence];
  }

  succeeded(): void {
    this.#failures = 0;
    this.#timeouts = 0;
    this.#mode = "usual";
    this.#nextSilence = 0;
    this.#lastMiss = undefined;
  }

  /** Ends the open attempts, whose replies are no longer needed. */
  abort(): void {
    for (const attempt of this.#attempts) attempt.abort();
  }

  /** Moves on to the next member. Resolves when the next attempt may begin. */
  failed(failure: Failure, signal: AbortSignal): Promise<void> {
    const { endpoints } = this;
    const { runtime, urls } = endpoints;
    if (signal.aborted) return Promise.resolve();
    const next = (this.#used + 1) % urls.length;
    this.#lastFailure = `${urls[this.#used]}: ${failure.message}`;
    if (isUnknownName(failure)) [this.#lastMiss, this.#next] = [this.#lastFailure, next];
    if (failure.slow === true) {
      this.#mode = "patient";
      // A slow check counts as a whole round of timeouts.
      this.#timeouts = Math.max(this.#timeouts + urls.length - 1, SLOW_CHECK_DOUBLINGS * urls.length);
    } else if (this.#mode === "patient") this.#mode = "usual";
    if (endpoints.current === this.#used) endpoints.current = next;
    const pause = isUnknownName(failure)
      ? MISS_PAUSE_MS
      : Math.min(MIN_PAUSE_MS * 2 ** Math.floor(this.#failures++ / urls.length), MAX_PAUSE_MS);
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

  #hasOverdue(member: number): boolean {
    return [...this.#attempts].some((each) => each.member === member && !isAwaited(each));
  }

  /** A member's time limit. It doubles when all members have exceeded it, so that slow commands complete too. */
  get #grownLimit(): number {
    return this.#firstLimit * 2 ** Math.floor(this.#timeouts / this.endpoints.urls.length);
  }

  #limitOf(member: number, silence: number): number {
    // A second attempt at a member does not stay open, so the member must respond while the client waits.
    const awaited = this.#hasOverdue(member) ? silence - this.#grace : this.#grownLimit;
    return Math.min(this.#grownLimit, awaited, MAX_REQUEST_MS);
  }

  /** With one URL, an upload keeps its extra time only while it slows the probes. Otherwise, it is sent again. */
  #monitorUpload(member: number, request: AttemptRequest, silence: number, onSilence: () => void): () => void {
    const mayBeBalanced = this.endpoints.urls.length === 1;
    // Some slow links have no queue, and so look idle. Their uploads complete because this limit grows.
    const idle = mayBeBalanced ? Math.max(silence, this.#grownLimit + this.#grace) : Number.POSITIVE_INFINITY;
    return monitorUpload(this.endpoints, member, request, { silence, idle }, () => {
      if (mayBeBalanced) this.#mode = "unprobed";
      onSilence();
    });
  }

  /**
   * An application's own `fetch` may have a single connection, so that a silent attempt blocks its retries. That looks
   * just like a slow response. So the attempt is closed only if nothing has arrived when its calls are about to fail.
   * That loses a response which was about to begin, so it is done only if a retry can finish in the time that is left:
   * the body is small, and an earlier response was quick.
   * @returns a function that cancels this
   */
  #yieldAtLast({ body, onEvents, timeout }: AttemptRequest, attempt: Attempt): (() => void) | undefined {
    const { hasOwnFetch, quickestMs = GRACE_MS, responses, runtime, urls } = this.endpoints;
    const mayBlockRetries = hasOwnFetch && urls.length === 1 && onEvents === undefined;
    const isRetryQuick = quickestMs < GRACE_MS && body.length <= SMALL_BODY_BYTES;
    if (!mayBlockRetries || !isRetryQuick || timeout < MIN_YIELD_TIMEOUT || timeout > MAX_REQUEST_MS) return undefined;
    return runtime.after(timeout - GRACE_MS, () => {
      if (attempt.state === "overdue" && this.endpoints.responses === responses) attempt.abort();
    });
  }

  /** Sends a request to a member. */
  #open(member: number, request: AttemptRequest): Attempt {
    const { attemptTimeout, runtime } = this.endpoints;
    const { maxSilence = () => attemptTimeout, onEvents, onReply, signal } = request;
    const begun = runtime.now();
    const checkTime = this.#mode === "patient" ? this.#firstLimit * 2 ** SLOW_CHECK_DOUBLINGS + this.#grace : 0;
    const silence = Math.max(attemptTimeout, checkTime, this.#nextSilence);
    const uploadTime = this.#mode === "unprobed" ? 0 : extraTimeOf(request, silence);
    if (this.#mode === "unprobed") this.#mode = "usual";
    const limit = this.#limitOf(member, silence);
    const connection = new AbortController();
    let resolve: (reply: Reply) => void;
    const nextReply = () => new Promise<Reply>((settle) => (resolve = settle));
    // A late stream or refusal has to be asked for again. It shows that the member is alive, and how long it needs.
    const allowMoreTime = () => {
      this.#next = member;
      this.#nextSilence = Math.min(Math.ceil(2 * (runtime.now() - begun)), MAX_REQUEST_MS);
    };
    const cancel = () => {
      cancelTimer();
      stopProbes?.();
    };
    const end = (reply: Reply) => {
      if (attempt.state === "ended") return;
      if (!isAwaited(attempt) && "error" in reply && !isTransient(reply)) allowMoreTime();
      this.#attempts.delete(attempt);
      attempt.state = "ended";
      cancel();
      cancelYield?.();
      signal.removeEventListener("abort", abort);
      resolve(reply);
      onReply?.(reply);
    };
    const abort = () => {
      end(SILENT);
      connection.abort(new Error(SILENT.message));
    };
    const onSilence = () => {
      invariant(isAwaited(attempt), "only an awaited attempt has a timer");
      const isOpenStream = isStarted(attempt) && onEvents !== undefined;
      if (isOpenStream || this.#hasOverdue(member)) return abort();
      cancel();
      attempt.state = isStarted(attempt) ? "stalled" : "overdue";
      resolve(SILENT);
    };
    const onStart = () => {
      if (attempt.state === "ended") return;
      invariant(!isStarted(attempt), "an attempt starts at most once");
      if (attempt.state === "overdue") {
        attempt.reply = nextReply();
        allowMoreTime();
      }
      attempt.state = "started";
      // A member does not start a query whose caller has left.
      for (const other of this.#attempts) if (!isStarted(other)) other.abort();
    };
    const onProgress = () => {
      cancel();
      attempt.lostAt = runtime.now() + MAX_REQUEST_MS;
      if (isAwaited(attempt)) cancelTimer = runtime.after(maxSilence(), onSilence);
    };
    const onRetryAfter = (ms: number) => {
      this.#retryAt[member] = runtime.now() + ms;
    };
    const lostAt = begun + uploadTime + MAX_REQUEST_MS + this.#grace;
    const attempt: Attempt = { member, state: "sent", lostAt, reply: nextReply(), abort };
    let cancelTimer = runtime.after(silence + uploadTime, onSilence);
    const cancelYield = this.#yieldAtLast(request, attempt);
    const stopProbes = uploadTime > 0 ? this.#monitorUpload(member, request, silence, onSilence) : undefined;
    this.#attempts.add(attempt);
    signal.addEventListener("abort", abort);
    const listener = { onProgress, onRetryAfter, onStart };
    void sendRequest(this.endpoints, member, request, limit, connection, listener).then(end);
    return attempt;
  }
}

/** An upload's extra ms. Behind a load balancer, probes may reach another member, so time is kept for a retry. */
function extraTimeOf({ body, timeout }: AttemptRequest, silence: number): number {
  return Math.min(uploadTimeOf(body.length), Math.max(0, Math.ceil(BUSY_SHARE * timeout) - silence));
}
