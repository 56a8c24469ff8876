/**
 * HTTP/1.1 by `node:http`, on connections that the listener has accepted. Node checks time limits only for a server that
 * listens itself, so they are checked here. Requests that it cannot parse get a JSON error like all others.
 */

import {
  createServer,
  type IncomingMessage,
  maxHeaderSize,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { codeOf, reasonOf } from "../../../base/fs-errors.js";
import { BUN_HINT, runsBefore, warnOfRuntime } from "../../../base/old-runtimes.js";
import type { ClientResources } from "../../../http/backpressure.js";
import { badRequest, type HttpError, type HttpErrorName, tooLarge, tooSlow } from "../../../http/http-error.js";
import type { RequestHandler } from "../../../http/message.js";
import { checkHost, Http1Request, Http1Response } from "../../../http/node-messages.js";
import { errorResponse, sendResponse } from "../../../http/response.js";
import { LINGER_MS, type Timeouts } from "../timeouts.js";

/** The limit of `node:http` for the extensions of a chunk, in bytes. */
const MAX_EXTENSION_BYTES = 16 << 10;
/** How many times the connections are checked within the time limit for a header. */
const CHECKS = 10;

export interface Http1ServerOptions extends ClientResources {
  readonly timeouts: Timeouts;
  readonly onRequest: RequestHandler;
  readonly onRefused: (reason: HttpErrorName) => void;
  readonly onError: (error: unknown) => void;
}

export class Http1Server {
  readonly #options: Http1ServerOptions;
  readonly #server: Server;
  readonly #connections = new Map<Duplex, Http1Connection>();
  #timer: NodeJS.Timeout | undefined;
  #isClosing = false;

  constructor(options: Http1ServerOptions) {
    this.#options = options;
    if (runsBefore("bun", "1.4")) warnOfRuntime(`HTTP ports never answer on this Bun: ${BUN_HINT}`);
    // Deno closes each idle connection of a server that does not listen itself. With 1 ms, `Keep-Alive` tells clients so.
    const keepAliveTimeout = "Deno" in globalThis ? 1 : options.timeouts.idle;
    // Without a `Host`, Node would refuse a request without a reason.
    this.#server = createServer({ keepAliveTimeout, requireHostHeader: false });
    for (const event of ["request", "checkContinue", "checkExpectation"]) this.#server.on(event, this.#begin);
    this.#server.on("clientError", (error, socket) => {
      const connection = this.#connections.get(socket);
      if (connection === undefined) socket.destroy();
      else connection.fail(errorOf(error));
    });
  }

  /** Serves a paused connection whose first bytes have arrived. */
  accept(socket: Socket): Http1Connection {
    const connection = new Http1Connection(socket, this.#options);
    this.#connections.set(socket, connection);
    this.#timer ??= setInterval(this.#check, this.#options.timeouts.headers / CHECKS).unref();
    socket.once("close", () => {
      this.#connections.delete(socket);
      if (this.#connections.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    });
    this.#server.emit("connection", socket);
    socket.resume();
    return connection;
  }

  /** Closes each connection once its request in flight is answered. */
  close(): void {
    this.#isClosing = true;
    for (const connection of this.#connections.values()) connection.closeIfUnused();
  }

  readonly #check = (): void => {
    const now = performance.now();
    for (const connection of this.#connections.values()) connection.checkTimeouts(now);
  };

  readonly #begin = (message: IncomingMessage, outgoing: ServerResponse): void => {
    const { onError, onRefused, onRequest } = this.#options;
    const request = new Http1Request(message, outgoing);
    const response = new Http1Response(outgoing, this.#options);
    const connection = this.#connections.get(message.socket);
    connection?.begin({ message, outgoing, request, response }, () => this.#isClosing);
    const error = checkHost(message);
    if (error === undefined) onRequest(request, response);
    else {
      onRefused(error.error);
      sendResponse(request, response, errorResponse(error), true).catch(onError);
    }
  };
}

interface InFlight {
  readonly message: IncomingMessage;
  readonly outgoing: ServerResponse;
  readonly request: Http1Request;
  readonly response: Http1Response;
}

class Http1Connection {
  /** The latest request, until its response has closed. */
  #current: InFlight | undefined;
  /** The responses to pipelined requests. */
  readonly #queued = new Set<ServerResponse>();
  /** When the header or body that is arriving began; undefined between requests. */
  #since: number | undefined = performance.now();
  /** The bytes that had arrived when the last response closed. Any more begin the next request. */
  #consumed = 0;
  #hasFailed = false;

  constructor(
    private readonly socket: Socket,
    private readonly options: Http1ServerOptions,
  ) {
    socket.once("close", () => {
      // Node does not close the responses that wait behind another one.
      for (const outgoing of this.#queued) outgoing.destroy().emit("close");
    });
  }

  get isIdle(): boolean {
    return this.#current === undefined;
  }

  begin(latest: InFlight, isLast: () => boolean): void {
    const { outgoing } = latest;
    if (this.#current !== undefined) this.#queued.add(outgoing);
    this.#current = latest;
    this.#since = performance.now();
    latest.response.once("close", () => {
      this.#queued.delete(outgoing);
      if (this.#current !== latest) return;
      this.#current = undefined;
      this.#since = undefined;
      this.#consumed = this.socket.bytesRead;
      if (isLast()) this.closeIfUnused();
    });
  }

  closeIfUnused(): void {
    if (this.isIdle && this.socket.bytesRead === this.#consumed) this.socket.destroySoon();
  }

  checkTimeouts(now: number): void {
    const current = this.#current;
    if (current === undefined ? this.socket.bytesRead === this.#consumed : current.message.complete) return;
    const { headers, request } = this.options.timeouts;
    this.#since ??= now;
    if (now - this.#since >= (current === undefined ? headers : request)) this.fail(tooSlow());
  }

  /** Handles a request that cannot be read to its end. If only the body is broken, its handler sends the error. */
  fail(error: HttpError): void {
    const current = this.#current;
    if (this.#hasFailed) return;
    if (!this.socket.writable) this.socket.destroy();
    else if (current === undefined) this.#refuse(error);
    else if (current.message.complete) {
      // It is about the next request, whose response comes after this one.
      this.#hasFailed = true;
      current.response.once("close", () => this.#refuse(error));
    } else if (current.response.headersSent) this.socket.destroySoon();
    else current.request.body?.fail(error);
  }

  /** Writes an error straight to the socket, for a request for which Node has no response object. */
  #refuse(error: HttpError): void {
    const { socket } = this;
    this.#hasFailed = true;
    if (!socket.writable) return;
    this.options.onRefused(error.error);
    socket.end(rawResponse(error));
    setTimeout(() => socket.destroy(), LINGER_MS).unref();
  }
}

/** The text of an error response that ends its connection. */
export function rawResponse(error: HttpError): string {
  const { body, headers, status } = errorResponse(error);
  const all = {
    ...headers,
    "cache-control": "no-store",
    "content-length": Buffer.byteLength(body),
    connection: "close",
    date: new Date().toUTCString(),
  };
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join("")}\r\n${body}`;
}

function errorOf(error: Error): HttpError {
  switch (codeOf(error)) {
    case "HPE_HEADER_OVERFLOW":
      return tooLarge("the header of the request, with its path and query,", maxHeaderSize, 431);
    case "HPE_CHUNK_EXTENSIONS_OVERFLOW":
      return tooLarge("the extension of a chunk", MAX_EXTENSION_BYTES);
    default:
      return badRequest(`this is not a request of HTTP/1.1: ${reasonOf(error)}`);
  }
}
