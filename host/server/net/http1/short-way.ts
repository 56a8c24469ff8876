/**
 * A short way for HTTP/1.1. Most requests are about one key, arrive whole, and their client waits for the answer. Those are read and
 * answered here, for 25 us of CPU in place of the 41 us that `node:http` takes. With the first request that is anything else, its
 * connection goes over to `node:http` for good, which then reads it from that request on.
 */

import type { Socket } from "node:net";
import { readDirectly } from "../direct-reads.js";
import type { WholeRequest, WholeResponse } from "../http/message.js";
import { PlainRequests } from "./plain-request.js";
import { type AnswerOptions, WholeAnswer } from "./whole-answer.js";

/** Node closes an unused connection later than it says, because a request may be under way. */
const GRACE_MS = 1000;

export interface ShortWayOptions {
  readonly onRequest: (request: WholeRequest, response: WholeResponse) => void;
  /** Takes over a connection that is paused. */
  readonly handOver: (socket: Socket) => void;
  /** ms after which an unused connection is closed. */
  readonly keepAlive: number;
}

export class ShortWay {
  readonly #connections = new Set<Connection>();

  constructor(private readonly options: ShortWayOptions) {}

  /** Takes a connection that is paused. */
  serve(socket: Socket): void {
    const connection = new Connection(socket, this.options, () => this.#connections.delete(connection));
    this.#connections.add(connection);
    socket.resume();
  }

  /** Closes the connections that wait for no answer. */
  closeIdle(): void {
    for (const connection of this.#connections) connection.closeIfIdle();
  }
}

class Connection {
  readonly #requests: PlainRequests;
  readonly #answerOptions: AnswerOptions;
  readonly #stopReading: () => void;
  /** To the request that is being served. */
  #answer: WholeAnswer | undefined;
  /** What came before that was answered. */
  #early: Buffer | undefined;
  /** When the connection opened or sent its last answer, by `performance.now()`. */
  #usedAt = performance.now();
  /** Closes the connection when it is idle. The socket's own timeout costs more, because each read and each write resets it. */
  #timer: NodeJS.Timeout | undefined;

  /** @param onLeft called when it has closed or been handed over */
  constructor(
    private readonly socket: Socket,
    private readonly options: ShortWayOptions,
    private readonly onLeft: () => void,
  ) {
    this.#requests = new PlainRequests(socket);
    this.#answerOptions = { keepAlive: options.keepAlive / 1000, onSent: this.#sent };
    this.#stopReading = readDirectly(socket, this.#read);
    socket.on("end", this.#end).on("error", ignore).on("close", this.#close);
    this.#closeIfUnused();
  }

  closeIfIdle(): void {
    if (this.#answer === undefined) this.#finish();
  }

  readonly #closeIfUnused = (): void => {
    const unused = this.#answer === undefined ? performance.now() - this.#usedAt : 0;
    const left = this.options.keepAlive + GRACE_MS - unused;
    if (left > 0) this.#timer = setTimeout(this.#closeIfUnused, Math.ceil(left)).unref();
    else this.#finish();
  };

  readonly #read = (bytes: Buffer): void => {
    const { options, socket } = this;
    if (this.#answer !== undefined) {
      this.#early = bytes;
      this.#stopReading();
      socket.pause();
      return;
    }
    // For a client that does not read its answers, node:http knows when to stop.
    const request = socket.writableNeedDrain ? undefined : this.#requests.read(bytes);
    if (request === undefined) {
      this.#handOver(bytes);
      return;
    }
    this.#answer = new WholeAnswer(socket, this.#answerOptions);
    options.onRequest(request, this.#answer);
  };

  readonly #sent = (last: boolean): void => {
    const early = this.#early;
    this.#answer = undefined;
    this.#usedAt = performance.now();
    if (last) this.#finish();
    else if (early !== undefined) this.#handOver(early);
  };

  /** Like node:http, this takes a client that sends no more for one that has gone. */
  readonly #end = (): void => {
    this.socket.end();
  };

  readonly #close = (): void => {
    this.#leave();
    this.#answer?.close();
  };

  /** Sends what is left, and closes. What still comes is not read: nobody would get the answer. */
  #finish(): void {
    this.#stopReading();
    this.socket.destroySoon();
  }

  #leave(): void {
    clearTimeout(this.#timer);
    this.onLeft();
  }

  #handOver(bytes: Buffer): void {
    const { options, socket } = this;
    this.#stopReading();
    socket.off("end", this.#end).off("error", ignore).off("close", this.#close);
    this.#leave();
    socket.pause();
    socket.unshift(bytes);
    options.handOver(socket);
  }
}

function ignore(): void {
  // "close" follows.
}
