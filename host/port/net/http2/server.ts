/** HTTP/2 by `node:http2`, on connections that the listener has accepted. A stream is a gRPC call or a plain request. */

import {
  constants,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import type { Socket } from "node:net";
import type { ClientResources } from "../../../http/backpressure.js";
import type { RequestHandler } from "../../../http/message.js";
import { LINGER_MS, type Timeouts } from "../timeouts.js";
import { destroySoon } from "./destroy.js";
import { NEEDS_RESET_FILTER, withoutResets } from "./reset-filter.js";
import { type Http2Request, Http2Response, requestOf, streamWindow } from "./stream.js";

/** Requests in flight on one connection. A program may have one for each lock that it waits for. */
export const MAX_STREAMS = 10_000;
/** Streams that may close before their response begins, within {@link CANCELLED_MS}: each was work for nothing. */
export const MAX_CANCELLED = 10_000;
const CANCELLED_MS = 10_000;
/** The flow-control window of a connection: the bytes that a client may send ahead on all streams. */
const CONNECTION_WINDOW = 4 << 20;
const UNLIMITED = 2 ** 31 - 1;

/** The HTTP/2 settings. The header limit is high, because tokens may be long. */
const SETTINGS = { maxConcurrentStreams: MAX_STREAMS, maxHeaderListSize: 64 << 10 };
const SESSION_OPTIONS = {
  /** The limit in MB, mostly for responses that the client does not read. Beyond it, requests are refused. */
  maxSessionMemory: 256,
  // Node's own limit also counts streams that have been answered, and Go's client cancels one for each renewal of a lease.
  streamResetBurst: UNLIMITED,
  streamResetRate: UNLIMITED,
};

/** A handler of gRPC calls. */
export type CallHandler = (request: Http2Request, response: Http2Response) => void;

export interface Http2ServerOptions extends ClientResources {
  readonly timeouts: Timeouts;
  readonly onRequest: RequestHandler;
  /** The handler of a connection's next call: its client may lose its rights. Without one, it is a plain request. */
  readonly callsOf: (socket: Socket) => CallHandler | undefined;
  /** Called when a handler has thrown. */
  readonly onError: (error: unknown) => void;
}

export class Http2Server {
  readonly #connections = new Set<Http2Connection>();
  #isClosing = false;

  constructor(private readonly options: Http2ServerOptions) {}

  /** Serves a paused connection from its first byte on. */
  accept(socket: Socket): Http2Connection {
    const connection = new Http2Connection(socket, this.options);
    this.#connections.add(connection);
    socket.once("close", () => this.#connections.delete(connection));
    if (this.#isClosing) connection.close();
    return connection;
  }

  /** Takes no more requests, and closes each connection once those in flight are answered. */
  close(): void {
    this.#isClosing = true;
    for (const connection of this.#connections) connection.close();
  }
}

class Http2Connection {
  readonly #streams = new Map<number, ServerHttp2Stream>();
  /** Streams whose reset was filtered out before Node had announced them. */
  readonly #resetEarly = new Set<number>();
  #lastId = 0;
  #session: ServerHttp2Session | undefined;
  #hasGrpc = false;
  #cancelled = { count: 0, since: 0 };
  #idleTimer: NodeJS.Timeout | undefined;
  #isClosing = false;

  constructor(
    private readonly socket: Socket,
    private readonly options: Http2ServerOptions,
  ) {
    socket.allowHalfOpen = false;
    // A server for each connection ties the session to its socket.
    createServer({ ...SESSION_OPTIONS, settings: { ...SETTINGS, initialWindowSize: streamWindow(options.budget) } })
      .on("session", (session) => this.#start(session))
      .emit("connection", NEEDS_RESET_FILTER ? withoutResets(socket, (id) => this.#reset(id)) : socket);
  }

  get isIdle(): boolean {
    return this.#streams.size === 0;
  }

  close(): void {
    this.#isClosing = true;
    this.#session?.close();
    if (this.isIdle) this.#linger();
  }

  #start(session: ServerHttp2Session): void {
    const { socket } = this;
    this.#session = session;
    const greeting = setTimeout(() => socket.destroy(), this.options.timeouts.headers).unref();
    socket.once("close", () => {
      clearTimeout(greeting);
      clearTimeout(this.#idleTimer);
    });
    session.once("remoteSettings", () => {
      clearTimeout(greeting);
      if (!session.destroyed) session.setLocalWindowSize(CONNECTION_WINDOW);
    });
    // The client has been told, and "close" follows.
    session.on("error", ignore).once("close", () => this.#linger());
    session.on("stream", (stream, fields) => this.#begin(stream, fields));
  }

  #begin(stream: ServerHttp2Stream, fields: IncomingHttpHeaders): void {
    const { id = 0 } = stream;
    const wasReset = this.#resetEarly.delete(id);
    this.#lastId = id;
    this.#streams.set(id, stream);
    stream.on("error", ignore).once("close", () => this.#ended(id, stream));
    if (wasReset) destroySoon(stream);
    if (wasReset || stream.closed || stream.destroyed) return;
    try {
      this.#serve(stream, fields);
    } catch (error) {
      destroySoon(stream, new Error("the handler failed"));
      this.options.onError(error);
    }
  }

  #serve(stream: ServerHttp2Stream, fields: IncomingHttpHeaders): void {
    const { options, socket } = this;
    const request = requestOf(stream, fields, socket, options);
    const response = new Http2Response(stream, request, options);
    if (fields["content-type"]?.startsWith("application/grpc") === true) {
      const onCall = options.callsOf(socket);
      if (onCall !== undefined) {
        this.#hasGrpc = true;
        onCall(request, response);
        return;
      }
    }
    if (stream.endAfterHeaders) {
      options.onRequest({ ...request, body: undefined }, response);
      return;
    }
    request.body.limit(options.timeouts.request);
    options.onRequest(request, response);
  }

  #reset(id: number): void {
    if (id <= this.#lastId) this.#streams.get(id)?.destroy();
    else if (this.#resetEarly.add(id).size > MAX_STREAMS) this.socket.destroy();
  }

  #ended(id: number, stream: ServerHttp2Stream): void {
    this.#streams.delete(id);
    if (this.isIdle) this.#becameIdle();
    if (stream.headersSent) return;
    const now = performance.now();
    if (now - this.#cancelled.since >= CANCELLED_MS) this.#cancelled = { count: 0, since: now };
    if (++this.#cancelled.count === MAX_CANCELLED + 1) this.#calmDown();
  }

  /** Arranges for an idle connection to close, unless it is a gRPC client's: those keep theirs, even if unused. */
  #becameIdle(): void {
    if (this.#isClosing) this.#linger();
    else if (!this.#hasGrpc && !this.socket.destroyed) {
      const closeIfIdle = () => !this.#hasGrpc && this.isIdle && this.close();
      this.#idleTimer = this.#idleTimer?.refresh() ?? setTimeout(closeIfIdle, this.options.timeouts.idle).unref();
    }
  }

  #calmDown(): void {
    if (this.#session?.destroyed === false) this.#session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    this.#linger();
  }

  /** Destroys the socket after a while: Node waits for the client to close its side, which it may never do. */
  #linger(): void {
    if (!this.socket.destroyed) setTimeout(() => this.socket.destroy(), LINGER_MS).unref();
  }
}

function ignore(): void {
  // The "close" event follows.
}
