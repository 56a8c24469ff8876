/** A request over HTTP/2, and its answer. */

import type { IncomingHttpHeaders } from "node:http2";
import { ReceiveWindow, type Sender, type SendingStream } from "./flow-control.js";
import type { FrameOutput } from "./frame-output.js";
import { STREAM_WINDOW } from "./limits.js";
import { ErrorCode } from "./protocol.js";

const NOTHING = new Uint8Array();

/** What a stream needs of its connection. */
export interface StreamOwner {
  readonly output: FrameOutput;
  readonly sender: Sender;
  /** Bytes that a client has sent are used. */
  used(bytes: number): void;
  /** Ends a stream before its time. */
  reset(stream: number, code: ErrorCode): void;
  /** A stream is over. */
  closed(stream: Http2Stream): void;
}

/** Takes a piece of a request, of which the last may be empty. Once a piece is used, {@link Http2Stream.used} has to be told. */
export type Receiver = (piece: Uint8Array, isLast: boolean) => void;

export class Http2Stream implements SendingStream {
  readonly waiting: Uint8Array[] = [];
  isInLine = false;
  readonly #received = new ReceiveWindow(STREAM_WINDOW);
  #receiver: Receiver | undefined;
  /** Bytes of the request so far, and of these, those that are not used. */
  #length = 0;
  #unused = 0;
  #isRequestOver = false;
  #hasResponded = false;
  /** Ends the answer once nothing waits any more. */
  #end: (() => void) | undefined;
  #isAnswered = false;
  #isClosed = false;
  #wake: (() => void) | undefined;
  #closing: (() => void)[] | undefined;

  constructor(
    readonly id: number,
    readonly headers: IncomingHttpHeaders,
    public window: number,
    private readonly owner: StreamOwner,
  ) {}

  /** Whether it is over, for whatever reason; named as in Node's streams. */
  get destroyed(): boolean {
    return this.#isClosed;
  }

  /** Whether the headers of the answer are on their way. */
  get hasResponded(): boolean {
    return this.#hasResponded;
  }

  get isRequestOver(): boolean {
    return this.#isRequestOver;
  }

  /** Calls somebody when the stream is over, which it must not be yet. */
  once(_event: "close", listener: () => void): void {
    this.#closing ??= [];
    this.#closing.push(listener);
  }

  /** Says who takes the request, as soon as it has begun. Without anybody, it is thrown away. */
  receive(receiver: Receiver): void {
    this.#receiver = receiver;
  }

  /** The client may send as many bytes more. */
  used(bytes: number): void {
    if (this.#isClosed) return;
    // Once the answer has ended, all are used, whoever still looks at them.
    const count = Math.min(bytes, this.#unused);
    this.#unused -= count;
    this.owner.used(count);
    if (this.#isRequestOver) return;
    const more = this.#received.use(count);
    if (more > 0) this.owner.output.windowUpdate(this.id, more);
  }

  /** @param block encoded headers */
  respond(block: Uint8Array): void {
    if (this.#isClosed || this.#isAnswered) return;
    this.#hasResponded = true;
    this.owner.output.headers(this.id, block, false);
  }

  /** Says something before the answer. @param block encoded headers */
  inform(block: Uint8Array): void {
    if (!this.#isClosed && !this.#hasResponded) this.owner.output.headers(this.id, block, false);
  }

  /** Sends a whole answer. @param block encoded headers */
  answer(block: Uint8Array, body: Uint8Array): void {
    if (body.length === 0) {
      this.end(block);
      return;
    }
    this.respond(block);
    if (this.#isClosed || this.#isAnswered) return;
    if (this.owner.sender.sendLast(this, body)) {
      this.#release();
      this.#answered();
    } else {
      this.write(body);
      this.end();
    }
  }

  /** @returns false if the client reads more slowly than that: then {@link drained} says when to go on */
  write(bytes: Uint8Array): boolean {
    return this.#isClosed || this.owner.sender.send(this, bytes);
  }

  /** Resolves when nothing waits any more, or the client has gone. */
  drained(): Promise<void> {
    if (this.#isClosed || this.waiting.length === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Ends the answer. What the client still sends is thrown away. @param block encoded headers that come last */
  end(block?: Uint8Array): void {
    if (this.#isClosed || this.#isAnswered || this.#end !== undefined) return;
    this.#hasResponded = true;
    this.#release();
    if (this.waiting.length === 0) this.#finish(block);
    else this.#end = () => this.#finish(block);
  }

  /** Ends the stream at once. */
  reset(code: ErrorCode): void {
    if (this.#isClosed) return;
    this.owner.reset(this.id, code);
    this.close();
  }

  /** For the connection: a piece of the request has come. @param size what it counts, with its padding @returns how it breaks a rule */
  arrived(piece: Uint8Array, size: number, isLast: boolean): ErrorCode | undefined {
    if (this.#isRequestOver) return ErrorCode.STREAM_CLOSED;
    if (!this.#received.take(size)) return ErrorCode.FLOW_CONTROL_ERROR;
    this.#length += piece.length;
    this.#unused += size;
    if (isLast) {
      const { "content-length": length } = this.headers;
      if (length !== undefined && Number(length) !== this.#length) return ErrorCode.PROTOCOL_ERROR;
      this.#isRequestOver = true;
    }
    if (this.#receiver === undefined) this.used(size);
    else {
      if (size > piece.length) this.used(size - piece.length);
      this.#receiver(piece, isLast);
    }
    if (isLast && this.#isAnswered) this.close();
    return undefined;
  }

  /** For flow control: nothing waits any more. */
  sent(): void {
    this.#wake?.();
    this.#wake = undefined;
    this.#end?.();
  }

  /** For the connection: the stream is over. */
  close(): void {
    if (this.#isClosed) return;
    // What was not used will not be.
    this.owner.used(this.#unused);
    this.#isClosed = true;
    this.#receiver = undefined;
    this.#end = undefined;
    this.owner.sender.forget(this);
    this.owner.closed(this);
    this.#wake?.();
    for (const listener of this.#closing ?? []) listener();
    this.#closing = undefined;
  }

  /** Nobody takes the rest of the request. */
  #release(): void {
    this.#receiver = undefined;
    this.used(this.#unused);
  }

  #finish(block: Uint8Array | undefined): void {
    const { output } = this.owner;
    if (block === undefined) output.data(this.id, NOTHING, true);
    else output.headers(this.id, block, true);
    this.#answered();
  }

  #answered(): void {
    this.#isAnswered = true;
    this.#end = undefined;
    if (this.#isRequestOver) this.close();
    // The client does not have to send the rest. Perhaps it is here already.
    else setImmediate(() => this.reset(ErrorCode.NO_ERROR));
  }
}
