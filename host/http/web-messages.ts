/** The `Request` and `Response` of the Fetch standard in the form that handlers use, and back. */

import { SMALL_BYTES } from "../base/memory-budget.js";
import { TIME_SLICER } from "../base/time-slicer.js";
import { type ClientResources, Outbox, type Sink } from "./backpressure.js";
import { badRequest, bodyConsumed, cutShort } from "./http-error.js";
import type { BodyReader, HttpRequest, HttpResponse } from "./message.js";

/** Unread bytes above which a writer waits, as in a stream of Node. */
const HIGH_WATER_BYTES = 16 << 10;
const ABSOLUTE_URL = /^[^/]*\/\/([^/?#]*)([^#]*)/;
const encoder = new TextEncoder();

interface FromWeb extends HttpRequest {
  readonly original?: Request;
}

export function fromWebRequest(original: Request): FromWeb {
  const [, host, url = ""] = ABSOLUTE_URL.exec(original.url) ?? [];
  const headers: Record<string, string | undefined> = { host };
  original.headers.forEach((value, name) => {
    headers[name] = value;
  });
  const { method } = original;
  const hasBody = method !== "GET" && method !== "HEAD" && headers["content-length"] !== "0";
  return { method, url, headers, socket: undefined, body: hasBody ? readerOf(original) : undefined, original };
}

/**
 * Makes the Fetch `Request` that an application's code gets. Unless it came as a `Request`, it has no body.
 * @throws {HttpError} if its host or a header is not valid
 */
export function toWebRequest(request: FromWeb, withCookies: boolean): Request {
  const { headers, method, original, socket, url } = request;
  if (original !== undefined && withCookies) return original;
  const scheme = socket !== undefined && "encrypted" in socket ? "https" : "http";
  try {
    // The host comes from the client, and must not bring a path of its own.
    const origin = new URL(`${scheme}://${headers.host ?? "localhost"}`).origin;
    const copy = new Request(original?.url ?? origin + url, { method });
    // This is cheaper than the constructor's conversion of a list.
    for (const [name, value] of Object.entries(headers))
      if (!name.startsWith(":") && (withCookies || name !== "cookie")) copy.headers.append(name, String(value));
    return copy;
  } catch {
    throw badRequest("the request's host or one of its headers is not valid");
  }
}

function readerOf(request: Request): BodyReader {
  let reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  return {
    async read() {
      if (reader === undefined && (request.bodyUsed || request.body?.locked === true)) throw bodyConsumed();
      reader ??= request.body?.getReader();
      try {
        return (await reader?.read())?.value;
      } catch {
        throw cutShort();
      }
    },
    // The server drops the rest itself. If the stream were cancelled, it might close the connection before the response.
    discard: async () => reader?.releaseLock(),
  };
}

/** A response that becomes a Fetch `Response`. Unless short and written at once, it is a stream, charged until read. */
export class WebResponse extends Outbox implements HttpResponse {
  readonly slicer = TIME_SLICER;
  readonly #body: BodySink;
  readonly #isHead: boolean;
  /** Hands the `Response` to the server; undefined once it has been called. */
  #resolve: ((response: Response) => void) | undefined;
  #head: ResponseInit | undefined;

  /** @param resolve gets the response when it begins */
  constructor(request: Request, resolve: (response: Response) => void, resources: ClientResources) {
    const body = new BodySink((stream) => this.#respond(stream));
    super(body, resources);
    this.#body = body;
    this.#isHead = request.method === "HEAD";
    this.#resolve = resolve;
    // Some servers would log an error of the stream, although nobody reads it any more.
    const leave = () => {
      this.#abandon();
      body.finish();
    };
    if (request.signal.aborted) leave();
    request.signal.addEventListener("abort", leave);
    body.once("close", () => request.signal.removeEventListener("abort", leave));
  }

  get closed(): boolean {
    return this.#body.destroyed;
  }

  get headersSent(): boolean {
    return this.#head !== undefined;
  }

  once(event: "close", listener: () => void): void {
    this.#body.once(event, listener);
  }

  writeHead(status: number, { connection: _, ...headers }: Readonly<Record<string, string>> = {}): void {
    this.#head = { status, headers };
  }

  override end(chunk: Uint8Array | string = ""): void {
    if (this.#body.isStreaming || chunk.length > SMALL_BYTES) super.end(chunk);
    else {
      this.#respond(chunk);
      this.#body.destroy();
    }
  }

  destroy(): void {
    this.#abandon();
    this.#body.destroy();
  }

  /** Gives up the response. The server still needs one, so it gets a 503 if it has none yet. */
  #abandon(): void {
    this.#respond(null, { status: 503 });
  }

  #respond(body: Uint8Array | string | ReadableStream | null, head = this.#head): void {
    this.#resolve?.(new Response(this.#isHead ? null : (body as ConstructorParameters<typeof Response>[0]), head));
    this.#resolve = undefined;
  }
}

/** A `ReadableStream` that is written like a stream of Node. A chunk counts as sent when the reader asks for the next one. */
class BodySink implements Sink {
  writableLength = 0;
  destroyed = false;
  readonly #listeners = { close: new Set<() => void>(), drain: new Set<() => void>() };
  #controller: ReadableStreamDefaultController<Uint8Array> | undefined;
  #onFlushed: (() => void) | undefined;
  #isEnding = false;

  /** @param onStream called at the first write */
  constructor(private readonly onStream: (stream: ReadableStream) => void) {}

  get isStreaming(): boolean {
    return this.#controller !== undefined;
  }

  on(event: "close" | "drain", listener: () => void): void {
    this.#listeners[event].add(listener);
  }

  /** Like `on`, because the sink closes only once. */
  once(event: "close", listener: () => void): void {
    this.on(event, listener);
  }

  off(event: "close" | "drain", listener: () => void): void {
    this.#listeners[event].delete(listener);
  }

  write(chunk: Uint8Array | string, onFlushed?: () => void): boolean {
    if (this.destroyed || chunk.length === 0) return true;
    const bytes = typeof chunk === "string" ? encoder.encode(chunk) : chunk;
    if (this.#controller === undefined) this.onStream(this.#createStream());
    this.writableLength += bytes.length;
    this.#onFlushed = onFlushed ?? this.#onFlushed;
    this.#controller?.enqueue(bytes);
    return this.writableLength < HIGH_WATER_BYTES;
  }

  end(chunk: Uint8Array | string | undefined, onFlushed?: () => void): void {
    this.write(chunk ?? "", onFlushed);
    this.#isEnding = true;
    if (this.writableLength <= SMALL_BYTES) this.finish();
  }

  /** Ends the stream after the chunks that it has. */
  finish(): void {
    if (!this.destroyed) this.#controller?.close();
    this.#close();
  }

  destroy(): void {
    if (!this.destroyed) this.#controller?.error(new Error("the response was broken off"));
    this.#close();
  }

  #createStream(): ReadableStream<Uint8Array> {
    return new ReadableStream(
      {
        start: (controller) => {
          this.#controller = controller as ReadableStreamDefaultController<Uint8Array>;
        },
        pull: () => this.#drain(),
        cancel: () => this.#close(),
      },
      // So `pull` is called only when the reader has taken every chunk, and waits for more.
      { highWaterMark: 0 },
    );
  }

  #drain(): void {
    this.writableLength = 0;
    this.#onFlushed?.();
    this.#onFlushed = undefined;
    if (this.#isEnding) this.finish();
    else for (const listener of [...this.#listeners.drain]) listener();
  }

  #close(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    for (const listener of [...this.#listeners.close]) listener();
  }
}
