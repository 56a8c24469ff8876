/**
 * Gives requests over HTTP/2 the form in which the server knows those over HTTP/1.1. Most have a body of one piece, or none, and are
 * served when it has come. Others are served from then on.
 */

import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import { DeadlineQueue } from "../../../node/deadline-queue.js";
import { type HttpError, tooSlow } from "../http/http-error.js";
import type { HttpRequest, HttpResponse, WholeRequest, WholeResponse } from "../http/message.js";
import { breakOff } from "../http/request-body.js";
import { refusalAnswer, sendAnswer } from "../http/response.js";
import { hasShortAnswer } from "../http/short-answer.js";
import { OpenAnswer, WholeAnswer } from "./answers.js";
import { OpenRequest } from "./open-request.js";
import type { Http2Stream } from "./stream.js";

const NOTHING = Buffer.alloc(0);

export interface RequestHandlers {
  readonly onRequest: (request: HttpRequest, response: HttpResponse) => void;
  /** Takes those about single keys that have arrived whole, at less cost. Without it, `onRequest` does. */
  readonly onWholeRequest: ((request: WholeRequest, response: WholeResponse) => void) | undefined;
}

/** A body that does not come keeps no process alive. */
const AFTER = {
  after: (ms: number, task: () => void) => {
    const timer = setTimeout(task, ms).unref();
    return () => clearTimeout(timer);
  },
};

export class Http2Requests {
  readonly #limits = new DeadlineQueue(AFTER, () => performance.now());

  /** @param receiveTimeout ms for receiving a whole request */
  constructor(
    private readonly handlers: RequestHandlers,
    private readonly receiveTimeout: number,
  ) {
    // While one is open, the alarm stays set. To set it for each request would cost more than all else here.
    this.#limits.begin(Number.POSITIVE_INFINITY, () => undefined);
  }

  /** Nothing follows the headers. */
  serve(stream: Http2Stream, socket: Socket): void {
    this.#serveWhole(stream, socket, NOTHING);
  }

  /** A body follows. @param atOnce whether the request is served before any of it has come */
  receive(stream: Http2Stream, socket: Socket, atOnce: boolean): void {
    const length = Number(stream.headers["content-length"]);
    const limit = this.#limits.begin(this.receiveTimeout, () => {
      if (open !== undefined) breakOff(open, tooSlow());
      else refuse(stream, socket, tooSlow());
    });
    let open: OpenRequest | undefined;
    let isServed = false;
    stream.receive((piece, isLast) => {
      const isWhole = isLast || (open === undefined && piece.length === length);
      if (isWhole) this.#limits.end(limit);
      if (open !== undefined) open.arrived(piece, isLast);
      else if (isWhole && !isServed) {
        isServed = true;
        stream.used(piece.length);
        this.#serveWhole(stream, socket, piece as Buffer);
      } else if (!isServed) open = this.#serveOpen(stream, socket, piece, isLast);
    });
    if (atOnce) open = this.#serveOpen(stream, socket, NOTHING, false);
  }

  #serveWhole(stream: Http2Stream, socket: Socket, body: Buffer): void {
    const { ":method": method, ":path": url = "" } = stream.headers;
    const { onWholeRequest } = this.handlers;
    if (onWholeRequest === undefined || !hasShortAnswer(url, body)) this.#serveOpen(stream, socket, body, true);
    else {
      const headers = headersOf(stream, body.length);
      onWholeRequest({ method, url, headers, socket, body }, new WholeAnswer(stream));
    }
  }

  #serveOpen(stream: Http2Stream, socket: Socket, piece: Uint8Array, isLast: boolean): OpenRequest {
    const request = new OpenRequest(stream, socket, headersOf(stream, isLast ? piece.length : undefined));
    request.arrived(piece, isLast);
    this.handlers.onRequest(request, new OpenAnswer(stream));
    return request;
  }
}

function refuse(stream: Http2Stream, socket: Socket, refusal: HttpError): void {
  const { headers } = stream;
  const request = { method: headers[":method"], url: headers[":path"], headers, socket, body: NOTHING };
  void sendAnswer(request, new WholeAnswer(stream), refusalAnswer(refusal), false);
}

/** The headers of HTTP/1.1, which always say whether there is a body. @param length of the body, if all of it is there */
function headersOf({ headers }: Http2Stream, length: number | undefined): IncomingHttpHeaders {
  const { "content-length": stated, expect } = headers;
  const isStated = stated !== undefined || length === 0;
  // Whoever reads a body that the client holds back marks it there. Others may share these headers.
  if (isStated) return expect === undefined ? headers : { ...headers };
  return {
    ...headers,
    ...(length === undefined ? { "transfer-encoding": "chunked" } : { "content-length": `${length}` }),
  };
}
