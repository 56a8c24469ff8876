/**
 * Flow control in both directions. Of what a client sends, only so much is ahead of what was used. Answers go out as fast as their
 * client reads: the rest waits here, and whoever writes it is told to wait, too.
 */

import type { FrameOutput } from "./frame-output.js";
import { MAX_SOCKET_BYTES } from "./limits.js";
import { ConnectionError, ErrorCode, FIRST_WINDOW, MAX_PAYLOAD_BYTES, MAX_WINDOW } from "./protocol.js";

/** What a client may still send, on one stream or on all of them. */
export class ReceiveWindow {
  #left: number;
  #used = 0;

  constructor(private readonly size: number) {
    this.#left = size;
  }

  /** Bytes have come. @returns false if the client was not allowed to send as many */
  take(bytes: number): boolean {
    this.#left -= bytes;
    return this.#left >= 0;
  }

  /** Bytes are used. @returns how many more the client may send, which it has to be told; 0 until it is worth a frame */
  use(bytes: number): number {
    this.#used += bytes;
    if (this.#used < this.size / 2) return 0;
    const more = this.#used;
    this.#used = 0;
    this.#left += more;
    return more;
  }
}

/** What flow control knows of a stream. */
export interface SendingStream {
  readonly id: number;
  /** Bytes that the client still takes on it; less than none after it has made all windows smaller. */
  window: number;
  /** What waits to be sent. */
  readonly waiting: Uint8Array[];
  /** Whether it stands in line to send some of that. */
  isInLine: boolean;
  /** Nothing waits any more. */
  sent(): void;
}

export class Sender {
  /** Bytes that the client still takes on all streams together. */
  #window = FIRST_WINDOW;
  /** Streams that could send something if the connection could; each sends one frame when it is its turn. */
  readonly #line: SendingStream[] = [];
  #waitingBytes = 0;

  constructor(private readonly output: FrameOutput) {}

  /** Bytes that wait on all streams. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** @returns false if some of it has to wait */
  send(stream: SendingStream, bytes: Uint8Array): boolean {
    let rest = bytes;
    // What waits comes first.
    while (stream.waiting.length === 0 && this.#line.length === 0) {
      const sent = this.#sendFrame(stream, rest);
      if (sent === rest.length) return true;
      if (sent === 0) break;
      rest = rest.subarray(sent);
    }
    stream.waiting.push(rest);
    this.#waitingBytes += rest.length;
    this.#lineUp(stream);
    return false;
  }

  /** Sends the last bytes of a stream in one frame, which also ends it. @returns false if that is not possible now */
  sendLast(stream: SendingStream, bytes: Uint8Array): boolean {
    const { length } = bytes;
    if (stream.waiting.length > 0 || this.#line.length > 0 || !this.#hasRoom()) return false;
    if (length > MAX_PAYLOAD_BYTES || length > this.#window || length > stream.window) return false;
    this.output.data(stream.id, bytes, true);
    this.#window -= length;
    stream.window -= length;
    return true;
  }

  /** Goes on with what waits: the client has read, or the socket has sent. */
  resume(): void {
    while (this.#line.length > 0 && this.#hasRoom()) {
      const stream = this.#line.shift() as SendingStream;
      stream.isInLine = false;
      const [first] = stream.waiting;
      if (first === undefined) continue;
      const sent = this.#sendFrame(stream, first);
      this.#waitingBytes -= sent;
      if (sent === first.length) stream.waiting.shift();
      else stream.waiting[0] = first.subarray(sent);
      if (stream.waiting.length === 0) stream.sent();
      else this.#lineUp(stream);
    }
  }

  /** The client takes more on all streams together. @throws {ConnectionError} if that is more than there can be */
  widen(bytes: number): void {
    this.#window += bytes;
    if (this.#window > MAX_WINDOW) throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "a window of 2^31 bytes");
    this.resume();
  }

  /** The client takes more on a stream, or less. @returns false if that is more than there can be */
  widenStream(stream: SendingStream, bytes: number): boolean {
    stream.window += bytes;
    this.#lineUp(stream);
    return stream.window <= MAX_WINDOW;
  }

  /** A stream is over, whatever waits. */
  forget(stream: SendingStream): void {
    if (stream.waiting.length === 0) return;
    for (const { length } of stream.waiting) this.#waitingBytes -= length;
    stream.waiting.length = 0;
    if (stream.isInLine) this.#line.splice(this.#line.indexOf(stream), 1);
    stream.isInLine = false;
  }

  #lineUp(stream: SendingStream): void {
    if (stream.isInLine || stream.waiting.length === 0 || stream.window <= 0) return;
    stream.isInLine = true;
    this.#line.push(stream);
  }

  #hasRoom(): boolean {
    return this.#window > 0 && this.output.unsent < MAX_SOCKET_BYTES;
  }

  /** Sends the beginning of some bytes. @returns how many, perhaps none */
  #sendFrame(stream: SendingStream, bytes: Uint8Array): number {
    if (!this.#hasRoom() || stream.window <= 0) return 0;
    const size = Math.min(bytes.length, MAX_PAYLOAD_BYTES, this.#window, stream.window);
    this.output.data(stream.id, size === bytes.length ? bytes : bytes.subarray(0, size), false);
    this.#window -= size;
    stream.window -= size;
    return size;
  }
}
