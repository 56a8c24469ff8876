/**
 * A client's requests to the members. It stays with one member until that fails, and then takes the next.
 *
 * A member that runs a slow query is as silent as a dead one. So a member sends the head of its response before it starts a query, and after
 * the head, the request decides how long silence may last.
 */

import { concat } from "../../base/bytes.js";
import { sleep } from "../../base/runtime.js";
import { decodeData } from "../../machine/codec.js";
import type { MemberRuntime } from "../../member/runtime.js";
import { TIMEOUT_HEADER } from "../headers.js";
import { isUnknownName, NOT_FROM_REPLICA } from "./errors.js";
import {
  CBOR_SEQUENCE_TYPE,
  CBOR_TYPE,
  EVENT_STREAM_TYPE,
  type Failure,
  MAX_REQUEST_MS,
  type Reply,
} from "./protocol.js";

export const DEFAULT_ATTEMPT_TIMEOUT = 3500;
/** The part of an attempt's time that is left for the network. */
const GRACE_MS = 1500;
/** The part of a call's time for which a member that has started it may be silent. The rest is enough for another member. */
const BUSY_SHARE = 2 / 3;
const MIN_PAUSE_MS = 20;
const MAX_PAUSE_MS = 1000;
/** One URL may be that of a load balancer, with several members behind it. */
const MIN_MISSES = 5;
/** Node's codes for a request that has reached no server. */
const NOT_SENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN)$/;
const SILENT: Failure = { status: 503, error: "unreachable", message: "no response in time", definite: false };

export type Credentials = "omit" | "same-origin" | "include";

/** The part of `fetch` that the client uses. */
export type Fetch = (
  url: string,
  init: {
    method: string;
    headers: Record<string, string>;
    body: Uint8Array<ArrayBuffer>;
    signal: AbortSignal;
    credentials?: Credentials;
  },
) => Promise<FetchResponse>;

export interface FetchResponse {
  readonly status: number;
  readonly headers: { get(name: string): string | null };
  readonly body: { getReader(): { read(): Promise<{ readonly value?: Uint8Array | undefined }> } } | null;
}

export interface EndpointRequest {
  readonly path: string;
  readonly body: Uint8Array;
  readonly signal: AbortSignal;
  readonly accept?: string;
  /** The ms of silence that are allowed from now on. It is asked after the head of the response, and after each part. */
  readonly maxSilence?: () => number;
  /** Reads a response that is a stream of events. */
  readonly onEvents?: (chunks: AsyncIterable<Uint8Array>) => Promise<Reply>;
  /** Keeps the request open until its signal is aborted, although the attempt has failed by silence. It receives the reply. */
  readonly onLateReply?: (reply: Reply) => void;
}

export interface Endpoints {
  readonly urls: readonly string[];
  /** The position of the member that gets the next request. */
  current: number;
  readonly fetch: Fetch;
  /** The application's headers for one request. */
  readonly headers: () => Promise<Readonly<Record<string, string>>>;
  readonly attemptTimeout: number;
  readonly runtime: MemberRuntime;
}

/** The ms for which a member may be silent after it has started a call with this time limit. */
export function busyTimeoutOf({ attemptTimeout }: Endpoints, timeout: number): number {
  return Math.max(attemptTimeout, Number.isFinite(timeout) ? Math.ceil(BUSY_SHARE * timeout) : MAX_REQUEST_MS);
}

/** During a rolling deployment, only some members know a new name. So a name is unknown only if all of them say so in a row. */
export class NameSearch {
  #misses = 0;

  constructor(private readonly endpoints: Endpoints) {}

  /**
   * Takes each response to a call: a failure, or undefined for a result.
   * @returns whether another member may know the name that this one lacks
   */
  continuesAfter(failure: Failure | undefined): boolean {
    this.#misses = failure !== undefined && isUnknownName(failure) ? this.#misses + 1 : 0;
    return this.#misses > 0 && this.#misses < Math.max(this.endpoints.urls.length, MIN_MISSES);
  }
}

/** A series of attempts, one at a time. */
export class Attempts {
  #lastFailure = "no member has responded";
  /** The last refusal of a name. It explains more than the failure of a member that is down. */
  #lastMiss: string | undefined;
  #failures = 0;
  #timeouts = 0;
  #used = 0;
  /** The member for the next attempt, if it must not follow the client's other calls. */
  #next: number | undefined;
  /** The members with a request that waits for a late reply. */
  readonly #overdue = new Set<number>();

  constructor(private readonly endpoints: Endpoints) {}

  /** Why there is no result yet. */
  get obstacle(): string {
    const isOther = this.#lastMiss !== undefined && this.#lastMiss !== this.#lastFailure;
    return isOther ? `${this.#lastMiss}; ${this.#lastFailure}` : this.#lastFailure;
  }

  /** Never rejects. */
  async send(request: EndpointRequest): Promise<Reply> {
    const { attemptTimeout, current, runtime, urls } = this.endpoints;
    const grace = Math.min(GRACE_MS, attemptTimeout >> 1);
    // The member's time doubles when all members have exceeded it, so that slow commands complete too.
    const doubled = (attemptTimeout - grace) * 2 ** Math.floor(this.#timeouts / urls.length);
    const limit = Math.min(doubled, MAX_REQUEST_MS);
    const begun = runtime.now();
    this.#used = this.#next ?? current;
    this.#next = undefined;
    const reply = await this.#attempt(this.#used, request, limit, Math.max(limit + grace, attemptTimeout));
    if (runtime.now() - begun > limit / 2) this.#timeouts++;
    return reply;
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
    if (endpoints.current === this.#used) endpoints.current = next;
    const pause = Math.min(MIN_PAUSE_MS * 2 ** Math.floor(this.#failures++ / urls.length), MAX_PAUSE_MS);
    return sleep(runtime, Math.ceil((pause * (1 + runtime.random())) / 2), signal);
  }

  /** @param headTimeout ms until the head of the response must arrive */
  #attempt(member: number, request: EndpointRequest, limit: number, headTimeout: number): Promise<Reply> {
    const { attemptTimeout, runtime } = this.endpoints;
    const { maxSilence = () => attemptTimeout, onLateReply, signal } = request;
    return new Promise((resolve) => {
      const connection = new AbortController();
      let state: "waiting" | "overdue" | "ended" = "waiting";
      const end = (reply: Reply) => {
        if (state === "overdue") {
          this.#overdue.delete(member);
          onLateReply?.(reply);
        }
        state = "ended";
        cancel();
        signal.removeEventListener("abort", abort);
        resolve(reply);
      };
      const abort = () => {
        end(SILENT);
        connection.abort(new Error(SILENT.message));
      };
      const onSilence = () => {
        if (onLateReply === undefined || this.#overdue.has(member)) return abort();
        state = "overdue";
        this.#overdue.add(member);
        resolve(SILENT);
      };
      const onProgress = () => {
        cancel();
        if (state === "waiting") cancel = runtime.after(maxSilence(), onSilence);
      };
      let cancel = runtime.after(headTimeout, onSilence);
      signal.addEventListener("abort", abort);
      void this.#fetch(member, request, limit, connection, onProgress).then(end);
    });
  }

  /** Never rejects. */
  async #fetch(
    member: number,
    { accept = CBOR_TYPE, body, onEvents, path }: EndpointRequest,
    limit: number,
    connection: AbortController,
    onProgress: () => void,
  ): Promise<Reply> {
    const { fetch, headers, urls } = this.endpoints;
    let isSent = false;
    try {
      const all = { ...(await headers()), accept, "content-type": CBOR_TYPE, [TIMEOUT_HEADER]: String(limit) };
      const { signal } = connection;
      signal.throwIfAborted();
      isSent = true;
      const init = { method: "POST", headers: all, body: body as Uint8Array<ArrayBuffer>, signal };
      const response = await fetch(urls[member] + path, init);
      const chunks = chunksOf(response, onProgress);
      const type = response.headers.get("content-type") ?? "";
      if (onEvents === undefined || !type.startsWith(EVENT_STREAM_TYPE))
        return await replyOf(response.status, type, chunks);
      return await onEvents(chunks).finally(() => connection.abort());
    } catch (error) {
      const { code = "", message } = Object((error as Error | undefined)?.cause ?? error) as {
        code?: string;
        message?: string;
      };
      const reason = isSent ? message || code : `the option headers has failed: ${message || String(error)}`;
      return { status: 503, error: "unreachable", message: reason, definite: !isSent || NOT_SENT.test(code) };
    }
  }
}

/** @param onProgress called before each wait for a part */
async function* chunksOf({ body }: FetchResponse, onProgress: () => void): AsyncGenerator<Uint8Array> {
  const reader = body?.getReader();
  for (;;) {
    onProgress();
    const chunk = (await reader?.read())?.value;
    if (chunk === undefined) return;
    yield chunk;
  }
}

async function replyOf(status: number, type: string, chunks: AsyncIterable<Uint8Array>): Promise<Reply> {
  const pieces: Uint8Array[] = [];
  for await (const chunk of chunks) pieces.push(chunk);
  const bytes = concat(pieces);
  if (type === CBOR_TYPE) return decodeData(bytes) as Reply;
  if (type === CBOR_SEQUENCE_TYPE) return decodeData(bytes.subarray(1)) as Reply;
  // The listener refuses in JSON, and a proxy in any form.
  const body: Partial<Failure> = type.startsWith("application/json")
    ? Object(JSON.parse(new TextDecoder().decode(bytes)))
    : {};
  const { definite, error, message } = body;
  if (typeof error === "string" && typeof definite === "boolean" && typeof message === "string")
    return { status, error, message, definite };
  return {
    status,
    error: NOT_FROM_REPLICA,
    message: `HTTP status ${status}, not from a replica${typeof message === "string" ? `: ${message}` : ""}`,
    definite: status >= 400 && status < 500,
  };
}
