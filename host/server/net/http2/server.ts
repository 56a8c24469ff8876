/**
 * Serves connections over HTTP/2. A stream is a call of gRPC, or a request like one over HTTP/1.1: that is decided here, and others serve
 * both.
 */

import type { Socket } from "node:net";
import { Http2Connection } from "./connection.js";
import { Http2Requests, type RequestHandlers } from "./requests.js";
import type { Http2Stream } from "./stream.js";

const GRPC = "application/grpc";

/** Takes calls of gRPC. */
export type CallHandler = (stream: Http2Stream) => void;

export interface Http2ServerOptions extends RequestHandlers {
  /** Who takes the calls of a connection. If nobody does, they are requests like all others. */
  readonly callsOf: (socket: Socket) => CallHandler | undefined;
  /** Strangers are answered before they have sent everything, so that they cannot make this node hold much. */
  readonly isStranger: (socket: Socket) => boolean;
  /** ms after which a connection is closed that is no longer used. Clients of gRPC keep theirs. */
  readonly keepAlive: number;
  /** ms for receiving a whole request. */
  readonly receiveTimeout: number;
  /** There was a fault in this program. */
  readonly onError: (error: unknown) => void;
}

export class Http2Server {
  readonly #options: Http2ServerOptions;
  readonly #requests: Http2Requests;
  readonly #connections = new Set<Http2Connection>();
  #isClosing = false;

  constructor(options: Http2ServerOptions) {
    this.#options = options;
    this.#requests = new Http2Requests(options, options.receiveTimeout);
  }

  /** Serves a connection from its first byte on, also if that has been read and put back. */
  accept(socket: Socket): Http2Connection {
    const { isStranger, keepAlive, onError } = this.#options;
    const requests = this.#requests;
    const atOnce = isStranger(socket);
    let calls: CallHandler | undefined;
    let hasServed = false;
    const connection = new Http2Connection(socket, {
      request: (stream, isWhole) => {
        if (isCall(stream)) {
          calls ??= this.#callsOf(socket);
          if (calls !== undefined) {
            calls(stream);
            return;
          }
        }
        hasServed = true;
        if (isWhole) requests.serve(stream, socket);
        else requests.receive(stream, socket, atOnce || stream.headers.expect !== undefined);
      },
      failed: onError,
      closed: () => void this.#connections.delete(connection),
    });
    socket.setTimeout(keepAlive, () => {
      if (hasServed && connection.isIdle) connection.end();
    });
    this.#connections.add(connection);
    if (this.#isClosing) connection.end();
    return connection;
  }

  /** Takes no more requests, and closes each connection when those under way are answered. */
  close(): void {
    this.#isClosing = true;
    for (const connection of this.#connections) connection.end();
  }

  #callsOf(socket: Socket): CallHandler | undefined {
    const calls = this.#options.callsOf(socket);
    if (calls !== undefined) socket.setTimeout(0);
    return calls;
  }
}

function isCall({ headers }: Http2Stream): boolean {
  return headers["content-type"]?.startsWith(GRPC) === true;
}
