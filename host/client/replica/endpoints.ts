/** The members that a client knows, and one request to one of them. */

import { concat } from "../../base/bytes.js";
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
/** The fraction of a call's time limit for which its member may be silent. The rest is enough for another member. */
export const BUSY_SHARE = 2 / 3;
/**
 * The "unknown name" responses in a row that end a search. A URL may be a load balancer that picks members at
 * random. If one of three knows the name, one search in 25,000 misses it.
 */
const MAX_MISSES = 25;
/** A search that has used its share of the call's time limit ends after this many, so that the call gets its 404. */
const MIN_MISSES = 5;
const SEARCH_SHARE = 1 / 4;
/** Node's codes for a request that has reached no server. */
const NOT_SENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN)$/;
const REDIRECT_HINT = "the option fetch cannot follow a redirect on this Node: give connect the final URL";
/** A longer `Retry-After` is cut to this, which leaves a call further attempts within its default time limit. */
const MAX_RETRY_AFTER_MS = 10_000;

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

/** The part of a `Response` that the client uses. */
export interface FetchResponse {
  readonly status: number;
  readonly headers: { get(name: string): string | null };
  readonly body: {
    getReader(): { read(): Promise<{ readonly value?: Uint8Array | undefined }>; cancel?(): unknown };
  } | null;
}

export type RequestHeaders = Readonly<Record<string, string>>;

/** The HTTP request of one attempt. */
export interface EndpointRequest {
  readonly method?: string;
  readonly path: string;
  readonly body: Uint8Array;
  readonly accept?: string;
  /** Gets the application's headers. */
  readonly headers: () => Promise<RequestHeaders>;
  /** Reads a response that is a stream of events. */
  readonly onEvents?: (chunks: AsyncIterable<Uint8Array>) => Promise<Reply>;
}

/** The part of a browser's `document` that the client uses. */
export interface Page {
  readonly hidden: boolean;
  addEventListener(type: "visibilitychange", listener: () => void, options: { signal: AbortSignal }): void;
}

export interface Endpoints {
  readonly urls: readonly string[];
  /** The position in `urls` of the member that gets the next request. */
  current: number;
  readonly fetch: Fetch;
  /** Whether `fetch` is the application's own, whose pool may have a single connection. */
  readonly hasOwnFetch: boolean;
  /** The application's headers, for the present async context. */
  readonly headers: () => Promise<RequestHeaders>;
  /** Whether the headers come from a function, so that the login may change at any time. */
  readonly hasChangingLogin: boolean;
  /** Whether the headers may differ between the client's callers. */
  readonly hasManyLogins: boolean;
  readonly attemptTimeout: number;
  readonly runtime: MemberRuntime;
  /** The browser's `document`. Set only if live queries pause while the page is hidden. */
  readonly page: Page | undefined;
  /** Whether `fetch` may send a request twice by itself, as browsers do when a reused connection breaks. */
  readonly mayResend: boolean;
  /** The shortest time so far from a request to the head of its response. */
  quickestMs?: number;
  /** The number of responses whose head has arrived. */
  responses: number;
}

/** The ms for which a member may be silent after it has started a call with this time limit. */
export function busyTimeoutOf({ attemptTimeout }: Endpoints, timeout: number): number {
  return Math.max(attemptTimeout, Number.isFinite(timeout) ? Math.ceil(BUSY_SHARE * timeout) : MAX_REQUEST_MS);
}

/** Decides when a call's name is unknown: only if all members say so in a row, as some may run an older release. */
export class NameSearch {
  #misses = 0;
  #firstMissAt = 0;

  /** @param timeout the call's time limit, in ms */
  constructor(
    private readonly endpoints: Endpoints,
    private readonly timeout: number,
  ) {}

  /**
   * Takes each response to a call: a failure, or undefined for a result.
   * @returns whether another member may know the name that this one lacks
   */
  continuesAfter(failure: Failure | undefined): boolean {
    const { runtime, urls } = this.endpoints;
    const minMisses = Math.max(urls.length, MIN_MISSES);
    if (failure === undefined || !isUnknownName(failure)) {
      // The search itself may exceed a rate limit, so it must not start over for that. nginx responds with 503.
      const isThrottled = failure?.status === 429 || (failure?.status === 503 && failure.error === NOT_FROM_REPLICA);
      if (!isThrottled || this.#misses < minMisses) this.#misses = 0;
      return false;
    }
    if (this.#misses++ === 0) this.#firstMissAt = runtime.now();
    const hasTime = runtime.now() - this.#firstMissAt < SEARCH_SHARE * this.timeout;
    return this.#misses < minMisses || (hasTime && this.#misses < MAX_MISSES);
  }
}

export interface RequestListener {
  /** Called when the member has started the query or the stream. */
  onStart(): void;
  /** Called when the head or a part of the response has arrived. */
  onProgress(): void;
  /** Called when an error response asks for this pause before the next request to its URL. */
  onRetryAfter(ms: number): void;
}

/**
 * Whether `fetch` has got status 307 or 308, and could not send the body again. On Node 20 and 22, the first request
 * uses up a Uint8Array, but not a Blob. The error has no code.
 */
function isFailedRedirect(error: unknown): boolean {
  return /^TypeError: .*detached ArrayBuffer/.test(String(Object(error).cause));
}

/** Calls the current global `fetch`. It gets a Blob only once it has needed one, since a test's mock expects bytes. */
export function globalFetch(): Fetch {
  let fetchThatNeedsBlobs: unknown;
  return async (url, init) => {
    try {
      if (fetch !== fetchThatNeedsBlobs) return await fetch(url, init);
    } catch (error) {
      if (!isFailedRedirect(error)) throw error;
      fetchThatNeedsBlobs = fetch;
    }
    return fetch(url, { ...init, body: new Blob([init.body]) });
  };
}

/** Sends one request to one member, and resolves with its reply or failure. Never rejects. */
export async function sendRequest(
  endpoints: Endpoints,
  member: number,
  { accept = CBOR_TYPE, body, headers, method = "POST", onEvents, path }: EndpointRequest,
  limit: number,
  connection: AbortController,
  listener?: RequestListener,
): Promise<Reply> {
  const { fetch, runtime, urls } = endpoints;
  const begun = runtime.now();
  let isSent = false;
  try {
    const all = { ...(await headers()), accept, "content-type": CBOR_TYPE, [TIMEOUT_HEADER]: String(limit) };
    const { signal } = connection;
    signal.throwIfAborted();
    isSent = true;
    const init = { method, headers: all, body: body as Uint8Array<ArrayBuffer>, signal };
    const response = await fetch(urls[member] + path, init);
    endpoints.quickestMs = Math.min(runtime.now() - begun, endpoints.quickestMs ?? Number.POSITIVE_INFINITY);
    endpoints.responses++;
    const reader = response.body?.getReader();
    // A wrapper of `fetch` may lose the signal: Node's `Request` follows it only until the request is collected.
    const cancel = () => void Promise.resolve(reader?.cancel?.()).catch(() => undefined);
    if (signal.aborted) cancel();
    else signal.addEventListener("abort", cancel);
    const chunks = chunksOf(async () => (await reader?.read())?.value, listener);
    const type = response.headers.get("content-type") ?? "";
    const isStream = onEvents !== undefined && type.startsWith(EVENT_STREAM_TYPE);
    if (isStream || type === CBOR_SEQUENCE_TYPE) listener?.onStart();
    if (isStream) return await onEvents(chunks).finally(() => connection.abort());
    const reply = await replyOf(response.status, type, chunks);
    if ("error" in reply) listener?.onRetryAfter(retryAfterOf(response, reply, runtime.timeOfDay()));
    return reply;
  } catch (error) {
    if (isFailedRedirect(error)) return { status: 503, error: "unreachable", message: REDIRECT_HINT, definite: true };
    const { code = "", message } = Object((error as Error | undefined)?.cause ?? error) as {
      code?: string;
      message?: string;
    };
    const reason = isSent ? message || code : `the option headers has failed: ${message || String(error)}`;
    return { status: 503, error: "unreachable", message: reason, definite: !isSent || NOT_SENT.test(code) };
  }
}

/** The pause that a response's `Retry-After` asks for, in ms; 0 if the header is missing or malformed. */
function retryAfterOf({ headers }: FetchResponse, { error, status }: Failure, timeOfDay: number): number {
  const value = headers.get("retry-after") ?? "";
  // Every 503 of a member has this value. Waiting would slow a failover, above all behind a load balancer.
  if (status === 503 && error !== NOT_FROM_REPLICA && value === "1") return 0;
  // A date is by the server's clock, which may differ from the client's.
  const sentAt = Date.parse(headers.get("date") ?? "") || timeOfDay;
  const ms = /^[\d.]+$/.test(value) ? 1000 * Number(value) : Date.parse(value) - sentAt;
  return ms > 0 ? Math.min(ms, MAX_RETRY_AFTER_MS) : 0;
}

/** Yields the chunks of a response's body. It calls `onProgress` before each wait for a chunk. */
async function* chunksOf(read: () => Promise<Uint8Array | undefined>, listener?: RequestListener) {
  for (;;) {
    listener?.onProgress();
    const chunk = await read();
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
  const body = type.startsWith("application/json") ? parseFailure(bytes) : {};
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

/** Parses the body of an error. An empty or malformed body gives `{}`, so that it does not hide the HTTP status. */
function parseFailure(json: Uint8Array): Partial<Failure> {
  try {
    return Object(JSON.parse(new TextDecoder().decode(json)));
  } catch {
    return {};
  }
}
