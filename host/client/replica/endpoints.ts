/** A client's requests to the members. It stays with one member until that fails, and then takes the next. */

import { concat } from "../../base/bytes.js";
import { sleep } from "../../base/runtime.js";
import { decodeData } from "../../machine/codec.js";
import type { MemberRuntime } from "../../member/runtime.js";
import { TIMEOUT_HEADER } from "../headers.js";
import { CBOR_TYPE, EVENT_STREAM_TYPE, type Failure, MAX_REQUEST_MS, type Reply } from "./protocol.js";

/** A member's time for a request. It doubles when all members have exceeded it, so that slow calls complete too. */
const FIRST_LIMIT_MS = 2000;
/** The client waits this much longer, and as long between two parts of a response. */
const GRACE_MS = 1500;
const MIN_PAUSE_MS = 20;
const MAX_PAUSE_MS = 1000;
/** Node's codes for a request that has reached no server. */
const NOT_SENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN)$/;

/** The part of `fetch` that the client uses. */
export type Fetch = (
  url: string,
  init: { method: string; headers: Record<string, string>; body: Uint8Array<ArrayBuffer>; signal: AbortSignal },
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
  /** Reads a response that is a stream of events. */
  readonly onEvents?: (chunks: AsyncIterable<Uint8Array>) => Promise<Reply>;
}

export interface Endpoints {
  readonly urls: readonly string[];
  /** The position of the member that gets the next request. */
  current: number;
  readonly fetch: Fetch;
  readonly headers: Readonly<Record<string, string>>;
  readonly runtime: MemberRuntime;
}

/** A series of attempts, one at a time. */
export class Attempts {
  /** Why the last one failed. */
  obstacle = "no member has responded";
  #failures = 0;
  #timeouts = 0;
  #used = 0;

  constructor(private readonly endpoints: Endpoints) {}

  /** Never rejects. */
  async send({ body, onEvents, path, signal }: EndpointRequest): Promise<Reply> {
    const { current, fetch, headers, runtime, urls } = this.endpoints;
    const limit = Math.min(FIRST_LIMIT_MS * 2 ** Math.floor(this.#timeouts / urls.length), MAX_REQUEST_MS);
    const [attempt, begun] = [new AbortController(), runtime.now()];
    const abort = () => attempt.abort(new Error("no response in time"));
    let cancel = runtime.after(limit + GRACE_MS, abort);
    this.#used = current;
    signal.addEventListener("abort", abort);
    try {
      const response = await fetch(urls[current] + path, {
        method: "POST",
        headers: { ...headers, "content-type": CBOR_TYPE, [TIMEOUT_HEADER]: String(limit) },
        body: body as Uint8Array<ArrayBuffer>,
        signal: attempt.signal,
      });
      const chunks = chunksOf(response, () => {
        cancel();
        cancel = runtime.after(FIRST_LIMIT_MS + GRACE_MS, abort);
      });
      const type = response.headers.get("content-type") ?? "";
      if (onEvents !== undefined && type.startsWith(EVENT_STREAM_TYPE)) return await onEvents(chunks).finally(abort);
      return await replyOf(response.status, type, chunks);
    } catch (error) {
      const { code = "", message } = Object((error as Error | undefined)?.cause ?? error) as {
        code?: string;
        message?: string;
      };
      return { status: 503, error: "unreachable", message: message || code, definite: NOT_SENT.test(code) };
    } finally {
      cancel();
      signal.removeEventListener("abort", abort);
      if (runtime.now() - begun > limit / 2) this.#timeouts++;
    }
  }

  succeeded(): void {
    this.#failures = 0;
    this.#timeouts = 0;
  }

  /** Moves on to the next member. Resolves when the next attempt may begin. */
  failed({ message }: Failure, signal: AbortSignal): Promise<void> {
    const { endpoints } = this;
    const { runtime, urls } = endpoints;
    if (signal.aborted) return Promise.resolve();
    this.obstacle = `${urls[this.#used]}: ${message}`;
    if (endpoints.current === this.#used) endpoints.current = (this.#used + 1) % urls.length;
    const pause = Math.min(MIN_PAUSE_MS * 2 ** Math.floor(this.#failures++ / urls.length), MAX_PAUSE_MS);
    return sleep(runtime, Math.ceil((pause * (1 + runtime.random())) / 2), signal);
  }
}

async function* chunksOf({ body }: FetchResponse, onChunk: () => void): AsyncGenerator<Uint8Array> {
  const reader = body?.getReader();
  for (let next = await reader?.read(); next?.value !== undefined; next = await reader?.read()) {
    onChunk();
    yield next.value;
  }
}

async function replyOf(status: number, type: string, chunks: AsyncIterable<Uint8Array>): Promise<Reply> {
  const pieces: Uint8Array[] = [];
  for await (const chunk of chunks) pieces.push(chunk);
  if (type === CBOR_TYPE) return decodeData(concat(pieces)) as Reply;
  // The listener refuses in JSON, and a proxy in any form.
  const body: Partial<Failure> = type.startsWith("application/json")
    ? Object(JSON.parse(new TextDecoder().decode(concat(pieces))))
    : {};
  const {
    definite = status >= 400 && status < 500,
    error = "unexpected",
    message = `HTTP status ${status}, not from a replica`,
  } = body;
  return { status, error, message, definite };
}
