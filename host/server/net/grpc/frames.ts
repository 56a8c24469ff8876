/** Messages on a stream of gRPC: a byte that says whether the message is compressed, its length in four more, and then it. */

import type { DescMessage } from "#included/protobuf";
import { TIME_SLICER, type TimeSlicer } from "../../../base/time-slicer.js";
import { type DraftOf, encode, type Fields } from "../protobuf/codec.js";
import { type LongBinary, longBinary } from "../protobuf/long-binary.js";
import type { FanOut } from "./method.js";
import { Code, RpcError } from "./status.js";

const HEAD_BYTES = 5;
const MAX_LENGTH = 2 ** 32 - 1;
/** Short copies are written in pieces of about this length. */
const PIECE_BYTES = 12 << 10;

export function frameOf<Type extends DescMessage>(type: Type, message: DraftOf<Type>): Uint8Array {
  const bytes = encode(type, message);
  return Buffer.concat([headOf(bytes.length), bytes]);
}

/** The same for a long message, in pieces that are made over several turns. @throws {RpcError} if it is too long for a frame */
export async function piecesOfFrame(
  type: DescMessage,
  message: Fields,
  turns: TimeSlicer = TIME_SLICER,
): Promise<Iterable<Uint8Array>> {
  return framed(await longBinary(type, message, turns));
}

/** The frames of all copies of a long message, like {@link piecesOfFrame}. */
export async function piecesOfCopies(
  type: DescMessage,
  { common, field, values }: FanOut<Fields>,
): Promise<Iterable<Uint8Array>> {
  const binary = await longBinary(type, common, TIME_SLICER);
  function* all(): Generator<Uint8Array> {
    for (const value of values.splice(0)) yield* framed(binary, encode(type, { [field]: value }));
  }
  return all();
}

/** @param first encoded fields that go before the others. @throws {RpcError} */
function framed(binary: LongBinary, first: Uint8Array = new Uint8Array(0)): Iterable<Uint8Array> {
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

/** The frames of all copies, several in each piece. A piece is made when it is asked for, so that a slow client costs little memory. */
export function* framesOf(type: DescMessage, copies: FanOut<Fields>): Generator<Uint8Array> {
  const common = encode(type, copies.common);
  const count = Math.ceil(PIECE_BYTES / (HEAD_BYTES + common.length));
  while (copies.values.length > 0) {
    const frames = copies.values.splice(0, count).flatMap((value) => {
      const own = encode(type, { [copies.field]: value });
      return [headOf(own.length + common.length), own, common];
    });
    yield Buffer.concat(frames);
  }
}

function headOf(length: number): Uint8Array {
  return Uint8Array.of(0, length >>> 24, length >>> 16, length >>> 8, length);
}

/** The message that a piece consists of, which is how most arrive; undefined if it is anything else. */
export function wholeMessage(piece: Uint8Array, maxBytes: number): Uint8Array | undefined {
  const size = piece.length - HEAD_BYTES;
  return size <= maxBytes && piece[0] === 0 && size === sizeIn(piece) ? piece.subarray(HEAD_BYTES) : undefined;
}

/** The length of the message that follows a head. */
function sizeIn(head: Uint8Array): number {
  let size = 0;
  for (let i = 1; i < HEAD_BYTES; i++) size = size * 256 + (head[i] ?? 0);
  return size;
}

/** Puts messages together from the pieces in which they arrive. */
export class FrameReader {
  #pieces: Uint8Array[] = [];
  #length = 0;
  /** Bytes of the message whose head has arrived. */
  #size: number | undefined;

  /** @param maxBytes the longest message that is taken */
  constructor(private readonly maxBytes: number) {}

  /** Bytes that wait for the rest of their message. */
  get held(): number {
    return this.#length;
  }

  /** Whether a message has begun and not ended. */
  get isInside(): boolean {
    return this.#length > 0 || this.#size !== undefined;
  }

  /** @returns the messages that are complete with this piece. @throws {RpcError} as soon as one is known to be too long */
  push(piece: Uint8Array): Uint8Array[] {
    this.#pieces.push(piece);
    this.#length += piece.length;
    const messages: Uint8Array[] = [];
    for (;;) {
      const wanted = this.#size ?? HEAD_BYTES;
      if (this.#length < wanted) return messages;
      const bytes = this.#take(wanted);
      if (this.#size === undefined) this.#size = this.#accepted(bytes);
      else {
        messages.push(bytes);
        this.#size = undefined;
      }
    }
  }

  /** The next bytes, which have arrived. */
  #take(length: number): Uint8Array {
    const [first] = this.#pieces;
    const all = this.#pieces.length === 1 && first !== undefined ? first : Buffer.concat(this.#pieces, this.#length);
    this.#pieces = all.length === length ? [] : [all.subarray(length)];
    this.#length -= length;
    return all.subarray(0, length);
  }

  /** @returns the length of the message that follows */
  #accepted(head: Uint8Array): number {
    if (head[0] !== 0) {
      throw new RpcError(Code.UNIMPLEMENTED, "grpc: this server takes no compressed messages: send them as they are");
    }
    const size = sizeIn(head);
    if (size <= this.maxBytes) return size;
    throw new RpcError(
      Code.RESOURCE_EXHAUSTED,
      `grpc: received message larger than max (${size} vs. ${this.maxBytes})`,
    );
  }
}
