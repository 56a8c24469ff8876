/** Takes the frames of a connection from its bytes, in whatever pieces they arrive. */

import { ConnectionError, ErrorCode, Flag, HEAD_BYTES, MAX_PAYLOAD_BYTES } from "./protocol.js";

/** What every client says first. */
const GREETING = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const NOTHING = Buffer.alloc(0);
const STREAM_BITS = 0x7fff_ffff;
/** Bytes of a stream's place among others, which nobody heeds any more. */
const PRIORITY_BYTES = 5;

/** Its fields describe the current frame, so that no object has to be made for each. */
export class FrameInput {
  type = 0;
  flags = 0;
  stream = 0;
  /** The payload is in here, from `start` to `end`. */
  bytes: Buffer = NOTHING;
  start = 0;
  end = 0;
  /** Where the next frame begins. */
  #next = 0;

  get length(): number {
    return this.end - this.start;
  }

  has(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }

  push(chunk: Buffer): void {
    const isEmpty = this.#next === this.bytes.length;
    this.bytes = isEmpty ? chunk : Buffer.concat([this.bytes.subarray(this.#next), chunk]);
    this.#next = 0;
  }

  /** Takes the greeting. @returns false if more of it has to come. @throws {ConnectionError} if it is something else */
  greets(): boolean {
    const arrived = Math.min(this.bytes.length, GREETING.length);
    if (this.bytes.compare(GREETING, 0, arrived, 0, arrived) !== 0) {
      throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "this is not the beginning of HTTP/2");
    }
    if (arrived < GREETING.length) return false;
    this.#next = arrived;
    return true;
  }

  /** Goes on to the next frame. @returns false if more of it has to come. @throws {ConnectionError} if it is too long */
  next(): boolean {
    const { bytes } = this;
    const head = this.#next;
    const arrived = bytes.length - head;
    if (arrived < HEAD_BYTES) {
      // An idle connection holds on to nothing.
      if (arrived === 0) {
        this.bytes = NOTHING;
        this.#next = 0;
      }
      return false;
    }
    const length = bytes.readUIntBE(head, 3);
    if (length > MAX_PAYLOAD_BYTES) {
      throw new ConnectionError(
        ErrorCode.FRAME_SIZE_ERROR,
        `a frame of ${length} bytes: ${MAX_PAYLOAD_BYTES} are allowed`,
      );
    }
    if (arrived < HEAD_BYTES + length) return false;
    this.type = bytes[head + 3] as number;
    this.flags = bytes[head + 4] as number;
    this.stream = bytes.readUInt32BE(head + 5) & STREAM_BITS;
    this.start = head + HEAD_BYTES;
    this.end = this.start + length;
    this.#next = this.end;
    return true;
  }

  /** Takes off the payload what surrounds the data or the header block. @throws {ConnectionError} if it is not all there */
  unwrap(): void {
    let padding = 0;
    if (this.has(Flag.PADDED)) {
      padding = this.start < this.end ? (this.bytes[this.start] as number) : 0;
      this.start += 1;
    }
    this.end -= padding;
    if (this.start > this.end)
      throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "more padding than there is payload");
  }

  /** @throws {ConnectionError} if it is not all there */
  skipPriority(): void {
    if (!this.has(Flag.PRIORITY)) return;
    this.start += PRIORITY_BYTES;
    if (this.start > this.end)
      throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "HEADERS without all of its fields");
  }
}
