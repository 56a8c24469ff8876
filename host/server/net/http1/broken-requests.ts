/**
 * Requests that `node:http` cannot read to their end, because they are malformed, too long or too slow. By itself it would answer them
 * without a body. If only the body is broken, whoever reads it answers, and so knows that nothing was done.
 */

import { type IncomingMessage, maxHeaderSize, type Server, type ServerResponse } from "node:http";
import { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { codeOf, reasonOf } from "../../../base/fs-errors.js";
import { badRequest, type HttpError, type HttpErrorName, tooLarge, tooSlow } from "../http/http-error.js";
import { breakOff } from "../http/request-body.js";
import { refusalAnswer, sendAnswer } from "../http/response.js";
import { WholeAnswer } from "./whole-answer.js";

/** The limit of `node:http` for what may stand beside the length of a chunk, in bytes. */
const MAX_EXTENSION_BYTES = 16 << 10;
/** ms that a client may take to close its connection, so that it can read why. */
const LINGER_MS = 1000;
const NO_BYTES = Buffer.alloc(0);

export interface BrokenRequestsOptions {
  readonly onRefused: (reason: HttpErrorName) => void;
  readonly onError: (error: unknown) => void;
}

interface Connection {
  /** To the latest request. */
  response?: ServerResponse<IncomingMessage>;
  /** Whether what comes is no longer read. */
  isOver: boolean;
}

export class BrokenRequests {
  /** Changes only when connections come and go: a map that changes with every request would keep finished ones in memory for long. */
  readonly #connections = new WeakMap<Duplex, Connection>();

  constructor(private readonly options: BrokenRequestsOptions) {}

  /** Call this before others listen for requests. */
  watch(server: Server): void {
    for (const event of ["request", "checkContinue", "checkExpectation"]) server.on(event, this.#begun);
    server.on("clientError", this.#failed);
  }

  readonly #begun = ({ socket }: IncomingMessage, response: ServerResponse<IncomingMessage>): void => {
    this.#of(socket).response = response;
  };

  readonly #failed = (error: Error, socket: Duplex): void => {
    const connection = this.#of(socket);
    const { isOver, response } = connection;
    if (isOver) return;
    if (!(socket instanceof Socket) || !socket.writable) {
      socket.destroy();
    } else if (response === undefined || response.closed) {
      connection.isOver = true;
      this.#refuse(socket, refusalOf(error));
    } else if (response.req.complete) {
      // It is about the next request, whose answer comes after this one.
      connection.isOver = true;
      response.once("close", () => this.#refuse(socket, refusalOf(error)));
    } else if (response.headersSent) {
      socket.destroySoon();
    } else {
      breakOff(response.req, refusalOf(error));
    }
  };

  #of(socket: Duplex): Connection {
    let connection = this.#connections.get(socket);
    if (connection === undefined) {
      connection = { isOver: false };
      this.#connections.set(socket, connection);
    }
    return connection;
  }

  #refuse(socket: Socket, refusal: HttpError): void {
    if (!socket.writable) return;
    const { onError, onRefused } = this.options;
    onRefused(refusal.error);
    const onSent = () => {
      socket.end();
      setTimeout(() => socket.destroy(), LINGER_MS).unref();
    };
    const request = { method: undefined, url: undefined, headers: {}, socket, body: NO_BYTES };
    sendAnswer(request, new WholeAnswer(socket, { keepAlive: 0, onSent }), refusalAnswer(refusal), true).catch(onError);
  }
}

function refusalOf(error: Error): HttpError {
  switch (codeOf(error)) {
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return tooSlow();
    case "HPE_HEADER_OVERFLOW":
      return tooLarge("the header of the request, with its path and query,", maxHeaderSize, 431);
    case "HPE_CHUNK_EXTENSIONS_OVERFLOW":
      return tooLarge("the extension of a chunk", MAX_EXTENSION_BYTES);
    default:
      return badRequest(`this is not a request of HTTP/1.1: ${reasonOf(error)}`);
  }
}
