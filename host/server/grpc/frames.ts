/**
 * gRPC's framing of the messages on a stream:
 *
 *     | compressed: 1 byte, 0 or 1 | length: 4 bytes, big-endian | message ...
 */

import { gunzipSync } from "node:zlib";
import type { DescMessage } from "#included/protobuf";
import { codeOf, reasonOf } from "../../base/fs-errors.js";
import { type DraftOf, encode, type Fields } from "../protobuf/codec.js";
import { type LongBinary, type LongBinaryOptions, longBinary } from "../protobuf/long-binary.js";
import type { FanOut } from "./method.js";
import { Code, RpcError } from "./status.js";

const HEAD_BYTES = 5;
const NO_BYTES = new Uint8Array(0);
const MAX_LENGTH = 2 ** 32 - 1;
/** The frames of a short fan-out message are written in pieces of about this length. */
const PIECE_BYTES = 12 << 10;

export function frameOf<Type extends DescMessage>(type: Type, message: DraftOf<Type>): Uint8Array {
  const bytes = encode(type, message);
  return Buffer.concat([headOf(bytes.length), bytes]);
}

/**
 * The frame of a long message, in pieces. It is encoded over several time slices.
 * @throws {RpcError} if it is too long for a frame
 */
export async function piecesOfFrame(
  type: DescMessage,
  message: Fields,
  options: LongBinaryOptions,
): Promise<Iterable<Uint8Array>> {
  return framed(await longBinary(type, message, options));
}

/** The frames of all copies of a long message, like {@link piecesOfFrame}. */
export async function piecesOfFanOut(
  type: DescMessage,
  { common, field, values }: FanOut<Fields>,
  options: LongBinaryOptions,
): Promise<Iterable<Uint8Array>> {
  const binary = await longBinary(type, common, options);
  function* all(): Generator<Uint8Array> {
    for (const value of values.splice(0)) yield* framed(binary, encode(type, { [field]: value }));
  }
  return all();
}

/**
 * @param first encoded fields that go before the others.
 * @throws {RpcError}
 */
function framed(binary: LongBinary, first: Uint8Array = NO_BYTES): Iterable<Uint8Array> {
  const length = first.length + binary.length;
  if (length > MAX_LENGTH) {
    const reason = `grpc: trying to send message larger than max (${length} vs. ${MAX_LENGTH}): ask for less at a time`;
    throw new RpcError(Code.RESOURCE_EXHAUSTED, reason);
  }
  const head = Buffer.concat([headOf(length), first]);
  function* pieces(): Generator<Uint8Array> {
    yield head;
    yield* binary.pieces();
  }
  return pieces();
}

/** The frames of a fan-out, several in each piece. Pieces are made on demand, so a slow client costs little memory. */
export function* framesOf(type: DescMessage, fanOut: FanOut<Fields>): Generator<Uint8Array> {
  const common = encode(type, fanOut.common);
  const count = Math.ceil(PIECE_BYTES / (HEAD_BYTES + common.length));
  while (fanOut.values.length > 0) {
    const frames = fanOut.values.splice(0, count).flatMap((value) => {
      const own = encode(type, { [fanOut.field]: value });
      return [headOf(own.length + common.length), own, common];
    });
    yield Buffer.concat(frames);
  }
}

function headOf(length: number): Uint8Array {
  return Uint8Array.of(0, length >>> 24, length >>> 16, length >>> 8, length);
}

/** Puts messages together from the chunks in which they arrive. */
export class FrameReader {
  /** The bytes from `#start` to `#end` are unread. Earlier bytes belong to messages that were handed out. */
  #buffer: Uint8Array = NO_BYTES;
  #start = 0;
  #end = 0;

  /**
   * @param maxBytes the longest message, before and after decompression
   * @param isGzip whether the call has announced that encoding
   */
  constructor(
    private readonly maxBytes: number,
    private readonly isGzip = false,
  ) {}

  /** Bytes that have arrived and not been handed out. */
  get held(): number {
    return this.#end - this.#start;
  }

  /** The length of the frame that is arriving, with its head; 0 until the head has arrived. */
  get expected(): number {
    if (this.held < HEAD_BYTES) return 0;
    const digits = this.#buffer.subarray(this.#start + 1, this.#start + HEAD_BYTES);
    return HEAD_BYTES + digits.reduce((sum, byte) => sum * 256 + byte, 0);
  }

  push(chunk: Uint8Array): void {
    const { held } = this;
    if (held === 0) {
      [this.#buffer, this.#start, this.#end] = [chunk, 0, chunk.length];
      return;
    }
    if (this.#end + chunk.length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(
        Math.max(held + chunk.length, Math.min(2 * held + chunk.length, this.expected)),
      );
      larger.set(this.#buffer.subarray(this.#start, this.#end));
      [this.#buffer, this.#start, this.#end] = [larger, 0, held];
    }
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /**
   * The next message, if all of it has arrived.
   * @throws {RpcError} as soon as it is known to be too long or malformed
   */
  next(): Uint8Array | undefined {
    if (this.held < HEAD_BYTES) return undefined;
    const flag = this.#buffer[this.#start] ?? 0;
    const length = this.expected - HEAD_BYTES;
    if (flag > 1) throw new RpcError(Code.INTERNAL, `grpc: received unexpected payload format ${flag}`);
    if (flag === 1 && !this.isGzip) {
      throw new RpcError(
        Code.INTERNAL,
        "grpc: a message is marked as compressed, but grpc-encoding names no compression",
      );
    }
    if (length > this.maxBytes) {
      throw new RpcError(
        Code.RESOURCE_EXHAUSTED,
        `grpc: received message larger than max (${length} vs. ${this.maxBytes})`,
      );
    }
    if (this.held < HEAD_BYTES + length) return undefined;
    this.#start += HEAD_BYTES + length;
    const message = this.#buffer.subarray(this.#start - length, this.#start);
    if (this.held === 0) this.push(NO_BYTES);
    return flag === 1 ? this.#gunzip(message) : message;
  }

  #gunzip(message: Uint8Array): Uint8Array {
    try {
      return gunzipSync(message, { maxOutputLength: this.maxBytes });
    } catch (error) {
      throw codeOf(error) === "ERR_BUFFER_TOO_LARGE"
        ? new RpcError(
            Code.RESOURCE_EXHAUSTED,
            `grpc: received message after decompression larger than max ${this.maxBytes}`,
          )
        : new RpcError(Code.INTERNAL, `grpc: failed to decompress the received message: ${reasonOf(error)}`);
    }
  }
}
