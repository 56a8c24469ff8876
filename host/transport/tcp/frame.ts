/**
 * The frame codec: whole payloads over a byte stream. Little-endian; the same bytes in both directions.
 *
 *   offset 0   u32  magic, the bytes "MRF1"
 *          4   u32  length of what follows the header: the kind and the payload
 *          8   u32  CRC32C of what follows the header
 *         12   u8   kind
 *         13        payload
 *
 * TCP's own checksum has only 16 bits and misses some damage by middleboxes and network cards, which a Raft log cannot
 * accept. An invalid frame ends its stream: without a trusted length, the next frame cannot be found.
 */

import { crc32c } from "../../base/crc32c.js";

export const FRAME_HEADER_BYTES = 12;
/** The bytes that a frame adds to its payload: header and kind. */
export const FRAME_OVERHEAD_BYTES = FRAME_HEADER_BYTES + 1;

/** The kinds of frames. */
export const FRAME_KIND = {
  /** The sender's identity (hello.ts): the first frame in either direction. */
  hello: 1,
  /** One message of the core. */
  message: 2,
  /** Asks whether the peer is still there. No payload. */
  ping: 3,
  /** The response to a ping. No payload. */
  pong: 4,
  /** The last frame on a connection that is closed gracefully, because another one replaces it or the peer is no longer
   * needed. It is not a failure. No payload. */
  farewell: 5,
} as const;

/** "MRF1" read as a little-endian u32. The last byte names this layout: another layout has another magic number. */
const FRAME_MAGIC = 0x3146524d;
const LENGTH_OFFSET = 4;
const CRC_OFFSET = 8;

/** The first byte of a TLS connection (RFC 8446, 5.1). */
const TLS_HANDSHAKE = 22;
const TLS_MAJOR = 3;

/** First size of the buffer for a frame that arrives in pieces. It doubles as bytes arrive, so that a header which
 * announces a long frame costs nothing until the frame is really there. */
const MIN_PARTIAL_BYTES = 4 << 10;
/** A buffer larger than this is released after its frame, because most frames are small. */
const MAX_KEPT_PARTIAL_BYTES = 64 << 10;

/** Receives a complete, checked frame. `payload` is valid only during the call. It is never a Buffer, whose `slice`
 * would not copy. */
export type FrameSink = (kind: number, payload: Uint8Array) => void;

/** Length in bytes of the whole frame that starts at `at`, including its header. */
export function frameSizeAt(bytes: Uint8Array, at: number): number {
  return FRAME_HEADER_BYTES + readU32(bytes, at + LENGTH_OFFSET);
}

/**
 * Writes a frame into `target` at `at`. There must be room for FRAME_OVERHEAD_BYTES + payload.length bytes.
 * @returns the offset after it.
 */
export function writeFrame(target: Uint8Array, at: number, kind: number, payload: Uint8Array): number {
  const body = at + FRAME_HEADER_BYTES;
  const end = body + 1 + payload.length;
  writeU32(target, at, FRAME_MAGIC);
  writeU32(target, at + LENGTH_OFFSET, end - body);
  target[body] = kind;
  target.set(payload, body + 1);
  writeU32(target, at + CRC_OFFSET, crc32c(target.subarray(body, end)));
  return end;
}

/** Makes a frame in a new buffer. */
export function encodeFrame(kind: number, payload: Uint8Array): Uint8Array {
  const frame = new Uint8Array(FRAME_OVERHEAD_BYTES + payload.length);
  writeFrame(frame, 0, kind, payload);
  return frame;
}

/**
 * Finds the frames in a stream whose chunks may be cut anywhere. A frame that is complete in one chunk is passed on
 * without a copy; one that is cut is collected first.
 */
export class FrameDecoder {
  /** The longest payload accepted, in bytes. May be changed between frames. */
  maxPayloadBytes: number;
  readonly #sink: FrameSink;
  /** The buffer whose first `#held` bytes are the beginning of an incomplete frame. */
  #partial = new Uint8Array(0);
  #held = 0;
  #error: string | undefined;
  #stopped = false;

  constructor(maxPayloadBytes: number, sink: FrameSink) {
    this.maxPayloadBytes = maxPayloadBytes;
    this.#sink = sink;
  }

  /**
   * Takes the next bytes of the stream, and passes the frames that they complete to the sink, in order.
   * @returns why the stream cannot be read any further, or undefined. Once refused, a stream stays refused.
   */
  push(bytes: Uint8Array): string | undefined {
    const chunk = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    let at = 0;
    while (at < chunk.length && this.#error === undefined && !this.#stopped) {
      at = this.#held > 0 ? this.#collect(chunk, at) : this.#inPlace(chunk, at);
    }
    return this.#error;
  }

  /** From now on the sink receives nothing, not even the rest of the current chunk. */
  stop(): void {
    this.#stopped = true;
  }

  /**
   * Decodes the frame that starts at `at`, or begins to collect it.
   * @returns the offset after the bytes used.
   */
  #inPlace(chunk: Uint8Array, at: number): number {
    const available = chunk.length - at;
    if (available < FRAME_HEADER_BYTES) return this.#hold(chunk, at, available);
    if (!this.#acceptsHeader(chunk, at)) return at;
    const size = frameSizeAt(chunk, at);
    if (available < size) return this.#hold(chunk, at, available);
    this.#deliver(chunk, at, size);
    return at + size;
  }

  /** Adds to the frame that is being collected. Its header comes first, because that says how much is needed. */
  #collect(chunk: Uint8Array, at: number): number {
    const inHeader = this.#held < FRAME_HEADER_BYTES;
    const wanted = inHeader ? FRAME_HEADER_BYTES : frameSizeAt(this.#partial, 0);
    const next = this.#hold(chunk, at, Math.min(wanted - this.#held, chunk.length - at));
    if (this.#held < wanted) return next;
    if (inHeader) {
      this.#acceptsHeader(this.#partial, 0);
      return next;
    }
    this.#held = 0;
    this.#deliver(this.#partial, 0, wanted);
    if (this.#partial.length > MAX_KEPT_PARTIAL_BYTES) this.#collectIn(new Uint8Array(0));
    return next;
  }

  #hold(chunk: Uint8Array, at: number, count: number): number {
    const needed = this.#held + count;
    if (needed > this.#partial.length) {
      this.#collectIn(new Uint8Array(Math.max(needed, 2 * this.#partial.length, MIN_PARTIAL_BYTES)));
    }
    this.#partial.set(chunk.subarray(at, at + count), this.#held);
    this.#held = needed;
    return at + count;
  }

  /** Moves the buffered bytes to another buffer. */
  #collectIn(buffer: Uint8Array<ArrayBuffer>): void {
    buffer.set(this.#partial.subarray(0, this.#held));
    this.#partial = buffer;
  }

  #acceptsHeader(bytes: Uint8Array, at: number): boolean {
    const magic = readU32(bytes, at);
    const length = readU32(bytes, at + LENGTH_OFFSET);
    if (bytes[at] === TLS_HANDSHAKE && bytes[at + 1] === TLS_MAJOR) {
      this.#error = "TLS, which this node does not speak: give all nodes certificates, or none";
    } else if (magic !== FRAME_MAGIC) {
      this.#error = `bytes 0x${hex(magic)} where a frame must begin with 0x${hex(FRAME_MAGIC)}`;
    } else if (length === 0) {
      this.#error = "a frame without a kind";
    } else if (length - 1 > this.maxPayloadBytes) {
      this.#error = `a frame of ${length - 1} payload bytes; at most ${this.maxPayloadBytes} are accepted`;
    }
    return this.#error === undefined;
  }

  #deliver(bytes: Uint8Array, at: number, size: number): void {
    const body = bytes.subarray(at + FRAME_HEADER_BYTES, at + size);
    const stated = readU32(bytes, at + CRC_OFFSET);
    const computed = crc32c(body);
    if (stated !== computed) {
      this.#error = `a frame with checksum 0x${hex(computed)} that states 0x${hex(stated)}`;
      return;
    }
    this.#sink(body[0] ?? 0, body.subarray(1));
  }
}

function readU32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
  const high = (bytes[at + 2] ?? 0) | ((bytes[at + 3] ?? 0) << 8);
  return (low | (high << 16)) >>> 0;
}

function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

function hex(value: number): string {
  return value.toString(16).padStart(8, "0");
}
