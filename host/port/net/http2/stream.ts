/** A stream of `node:http2` as a request and its response, with limits on the memory that either direction holds. */

import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import { type MemoryBudget, Reservation } from "../../../base/memory-budget.js";
import { TIME_SLICER } from "../../../base/time-slicer.js";
import { type ClientResources, Outbox } from "../../../http/backpressure.js";
import { cutShort, type HttpError, noRoom, tooSlow } from "../../../http/http-error.js";
import type { BodyReader, HttpRequest, HttpResponse } from "../../../http/message.js";
import { LINGER_MS } from "../timeouts.js";
import { destroySoon } from "./destroy.js";

/** The protocol's default for a stream's window. */
const MIN_STREAM_WINDOW = 65_535;
const MAX_STREAM_WINDOW = 1 << 20;
const STREAM_WINDOW_SHARE = 1 / 512;
/** The unread part of a window at which a stream is paused. A shorter body is charged only for its own bytes. */
const PAUSE_SHARE = 1 / 4;
/** Unread bytes of a request that are not charged: short requests are served even when the budget is used up. */
export const FREE_REQUEST_BYTES = 1 << 10;

/**
 * Bytes that a client may send ahead on one stream. A body takes a round trip for each window, but every request that waits for room
 * holds one. So the window is a share of the budget, which then has room for about 200 waiting requests.
 */
export function streamWindow({ limit }: MemoryBudget): number {
  return Math.min(MAX_STREAM_WINDOW, Math.max(MIN_STREAM_WINDOW, Math.floor(limit * STREAM_WINDOW_SHARE)));
}

export function requestOf(
  stream: ServerHttp2Stream,
  received: IncomingHttpHeaders,
  socket: Socket,
  resources: ClientResources,
): Http2Request {
  const { ":authority": host = received.host, ":method": method = "", ":path": url = "" } = received;
  const body = new Http2Body(stream, resources, received.expect !== undefined);
  return { method, url, headers: { ...received, host }, socket, body };
}

export interface Http2Request extends HttpRequest {
  readonly socket: Socket;
  readonly body: Http2Body;
}

/**
 * The data of a request. It is taken from Node at once, so that the budget sees it. A paused stream is also charged
 * for the window that may then wait in Node.
 */
export class Http2Body implements BodyReader {
  readonly #chunks: Uint8Array[] = [];
  readonly #reservation: Reservation;
  readonly #window: number;
  readonly #pauseBytes: number;
  #bytes = 0;
  #hasEnded = false;
  /** The client waits for "100 Continue", which it gets once the body is needed. */
  #isWithheld: boolean;
  #failure: HttpError | undefined;
  #wake: (() => void) | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(
    private readonly stream: ServerHttp2Stream,
    private readonly resources: ClientResources,
    isWithheld: boolean,
  ) {
    this.#isWithheld = isWithheld;
    this.#reservation = new Reservation(resources.budget);
    this.#window = streamWindow(resources.budget);
    this.#pauseBytes = Math.ceil(this.#window * PAUSE_SHARE);
    stream.on("data", (chunk: Buffer) => this.#add(chunk));
    stream.on("end", () => {
      // Node also ends the data of a stream that was reset.
      if (stream.closed || stream.destroyed) return;
      this.#hasEnded = true;
      this.#cancelTimer?.();
      this.#wake?.();
    });
    const drop = () => this.#drop(CLOSED);
    stream.on("aborted", drop).on("close", drop);
  }

  /** Whether the client has sent the whole body. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Reading fails unless the end arrives within `ms` ms. */
  limit(ms: number): void {
    this.#cancelTimer = this.resources.runtime.after(ms, () => this.#drop(tooSlow()));
  }

  async read(): Promise<Uint8Array | undefined> {
    const { stream } = this;
    if (this.#isWithheld && !(stream.headersSent || stream.closed || stream.destroyed))
      stream.additionalHeaders({ ":status": 100 });
    this.#isWithheld = false;
    while (this.#failure === undefined && this.#chunks.length === 0 && !this.#hasEnded) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#failure !== undefined) throw this.#failure;
    const chunks = this.#chunks.splice(0);
    this.#empty();
    return chunks.length > 1 ? Buffer.concat(chunks) : chunks[0];
  }

  async discard(): Promise<void> {
    this.#drop(CLOSED);
  }

  #add(chunk: Buffer): void {
    if (this.#failure !== undefined) return;
    this.#bytes += chunk.length;
    // A short request is not refused for the window's sake.
    const pauses = this.#bytes > this.#pauseBytes && this.#reservation.resize(this.#bytes + this.#window);
    if (!pauses && this.#bytes > FREE_REQUEST_BYTES && !this.#reservation.resize(this.#bytes)) {
      this.#drop(noRoom(this.resources.budget.held));
      return;
    }
    this.#chunks.push(chunk);
    if (pauses) this.stream.pause();
    this.#wake?.();
  }

  #drop(reason: HttpError): void {
    this.#failure ??= reason;
    this.#chunks.length = 0;
    this.#empty();
    this.#cancelTimer?.();
    this.#wake?.();
  }

  #empty(): void {
    if (this.#bytes > this.#pauseBytes) this.stream.resume();
    this.#bytes = 0;
    this.#reservation.release();
  }
}

/** The error for a closed stream. It is shared, because an error with a stack trace is expensive. */
const CLOSED = cutShort();

/** The response on an HTTP/2 stream. After the client has disconnected, all methods do nothing. */
export class Http2Response extends Outbox implements HttpResponse {
  readonly slicer = TIME_SLICER;
  readonly #stream: ServerHttp2Stream;
  readonly #body: Http2Body;
  #hasEnded = false;
  #isBrokenOff = false;

  constructor(stream: ServerHttp2Stream, { body }: Http2Request, resources: ClientResources) {
    super(stream, resources);
    this.#stream = stream;
    this.#body = body;
  }

  get closed(): boolean {
    return this.#isBrokenOff || this.#stream.closed || this.#stream.destroyed;
  }

  get headersSent(): boolean {
    return this.#stream.headersSent;
  }

  once(event: "close", listener: () => void): void {
    this.#stream.once(event, listener);
  }

  writeHead(status: number, headers: Readonly<Record<string, string>> = {}): void {
    // HTTP/2 forbids the fields about a connection (RFC 9113, 8.2.2).
    const { connection: _, "keep-alive": __, "transfer-encoding": ___, ...fields } = headers;
    if (!this.closed) this.#stream.respond({ ":status": status, ...fields });
  }

  /** Begins a response that ends with {@link endWithTrailers}. */
  writeHeadBeforeTrailers(headers: OutgoingHttpHeaders): void {
    if (!this.closed) this.#stream.respond(headers, { waitForTrailers: true });
  }

  override write(chunk: Uint8Array | string): boolean {
    if (!this.headersSent) this.writeHead(200);
    return !this.#isWritable || super.write(chunk);
  }

  override end(chunk?: Uint8Array | string): void {
    if (!this.headersSent) this.writeHead(200);
    if (this.#isWritable) super.end(chunk);
    this.#finish();
  }

  endWithTrailers(trailers: OutgoingHttpHeaders, chunk?: Uint8Array): void {
    if (!this.#isWritable) return;
    this.#stream.once("wantTrailers", () => {
      if (!this.closed) this.#stream.sendTrailers(trailers);
    });
    this.end(chunk);
  }

  /** Sends a response that consists of headers alone. */
  endWithHead(headers: OutgoingHttpHeaders): void {
    if (!this.closed) this.#stream.respond(headers, { endStream: true });
    this.#finish();
  }

  destroy(): void {
    this.#isBrokenOff = true;
    destroySoon(this.#stream, new Error("the response was broken off"));
  }

  /** Whether the body can be written. Node ends the response to HEAD, and a 304, by itself. */
  get #isWritable(): boolean {
    return !this.closed && !this.#stream.writableEnded;
  }

  /** Finishes the stream. A client that has its response need not send the rest of its request (RFC 9113, 8.1). */
  #finish(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    void this.#body.discard();
    if (this.#body.hasEnded || this.closed) return;
    const stream = this.#stream;
    const timer = setInterval(() => {
      if (stream.writableFinished) stream.close(constants.NGHTTP2_NO_ERROR);
    }, LINGER_MS).unref();
    stream.once("close", () => clearInterval(timer));
  }
}
