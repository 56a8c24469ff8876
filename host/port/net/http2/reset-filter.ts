/**
 * Keeps a client's RST_STREAM frames from a `node:http2` that cannot be told how many to allow. Before Node 22.10, it
 * ends a connection after 1,000 resets plus 33 a second, answered or not, which a busy Go client exceeds. The filter
 * takes them out, and the server closes those streams from its own side. This file can go with Node 20.
 *
 * It reads frame headers only (RFC 9113, 4.1), and leaves every invalid frame for Node to refuse:
 *
 *     | length: 3 bytes | type: 1 | flags: 1 | stream id: 4 | payload ...
 */

import type { Socket } from "node:net";
import { Duplex } from "node:stream";

const [MAJOR = 0, MINOR = 0] = process.versions.node.split(".").map(Number);
export const NEEDS_RESET_FILTER = MAJOR < 22 || (MAJOR === 22 && MINOR < 10);

const PREFACE_BYTES = 24;
const HEADER_BYTES = 9;
const RESET_PAYLOAD_BYTES = 4;
const [HEADERS, RST_STREAM, CONTINUATION] = [1, 3, 9];
const END_HEADERS = 4;

export class ResetFilter {
  /** The bytes of a frame header that has arrived only in part. */
  #partial: Buffer = Buffer.alloc(0);
  /** Bytes up to the next frame header, and whether they are dropped. */
  #remaining = PREFACE_BYTES;
  #isDropping = false;
  #isInHeaderBlock = false;
  #highestId = 0;

  constructor(private readonly onReset: (stream: number) => void) {}

  /** @returns the bytes for Node */
  filter(chunk: Buffer): Buffer {
    const bytes = this.#partial.length === 0 ? chunk : Buffer.concat([this.#partial, chunk]);
    const kept: Buffer[] = [];
    let start = 0;
    let at = 0;
    for (;;) {
      const step = Math.min(this.#remaining, bytes.length - at);
      this.#remaining -= step;
      at += step;
      if (this.#isDropping) start = at;
      if (bytes.length - at < HEADER_BYTES) break;
      this.#beginFrame(bytes, at);
      if (this.#isDropping) kept.push(bytes.subarray(start, at));
    }
    this.#partial = Buffer.from(bytes.subarray(at));
    const last = bytes.subarray(start, at);
    return kept.length === 0 ? last : Buffer.concat([...kept, last]);
  }

  #beginFrame(bytes: Buffer, at: number): void {
    const length = bytes.readUIntBE(at, 3);
    const type = bytes[at + 3];
    const id = bytes.readUInt32BE(at + 5) & 0x7fffffff;
    const isOpened = id % 2 === 1 && id <= this.#highestId;
    this.#remaining = HEADER_BYTES + length;
    this.#isDropping = type === RST_STREAM && length === RESET_PAYLOAD_BYTES && isOpened && !this.#isInHeaderBlock;
    if (type === HEADERS) this.#highestId = Math.max(this.#highestId, id);
    if (type === HEADERS || type === CONTINUATION)
      this.#isInHeaderBlock = (bytes.readUInt8(at + 4) & END_HEADERS) === 0;
    if (this.#isDropping) this.onReset(id);
  }
}

/** Wraps a connection in a stream without the client's RST_STREAM frames, and reports each to `onReset`. */
export function withoutResets(socket: Socket, onReset: (stream: number) => void): Duplex {
  const resets = new ResetFilter(onReset);
  const filtered = new Duplex({
    allowHalfOpen: false,
    read: () => void socket.resume(),
    writev: (chunks, done) => void socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), done),
    final: (done) => void socket.end(done),
    destroy: (error, done) => {
      socket.destroy();
      done(error);
    },
  });
  socket.on("data", (chunk: Buffer) => {
    const kept = resets.filter(chunk);
    if (kept.length > 0 && !filtered.push(kept)) socket.pause();
  });
  socket.on("error", () => filtered.destroy()).on("close", () => filtered.destroy());
  return filtered;
}
