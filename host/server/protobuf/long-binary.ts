/** The binary form of a long message, piece by piece. Its length goes first, and so does that of each message inside. */

import { BinaryWriter, type DescField, type DescMessage, WireType } from "#included/protobuf";
import { isBytes } from "../../base/checks.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import { encode, type Fields } from "./codec.js";
import { partsOf } from "./parts.js";

/** A message longer than this is not kept in memory, but encoded twice: for its length, and while it is sent. */
export const KEPT_BYTES = 32 << 20;

/** A long value is written in slices of this size, so that its reader's progress shows. */
const SLICE_BYTES = 128 << 10;

export interface LongBinary {
  readonly length: number;
  /** The encoded bytes from the beginning, in pieces that each take a fraction of a millisecond to make. */
  pieces(): Iterable<Uint8Array>;
}

/** The tag and length before a nested message. The length is known after the last piece of that message. */
interface Head {
  readonly field: DescField;
  length: number;
}

type Piece = Uint8Array | Head;

export interface LongBinaryOptions {
  readonly slicer: TimeSlicer;
  /** Whether this many encoded bytes may be kept until they are sent; by default, yes. */
  readonly mayKeep?: (bytes: number) => boolean;
  /** Called if the encoded bytes are not kept after all. */
  readonly onDropped?: () => void;
}

export async function longBinary(
  type: DescMessage,
  message: Fields,
  { mayKeep, onDropped, slicer }: LongBinaryOptions,
): Promise<LongBinary> {
  const heads: Head[] = [];
  let kept: Piece[] | undefined = [];
  let bytes = 0;
  const all = piecesOf(type, message);
  let next = all.next();
  for (; next.done !== true; next = all.next()) {
    if (isBytes(next.value)) bytes += next.value.length;
    else heads.push(next.value);
    if (kept !== undefined && (bytes > KEPT_BYTES || mayKeep?.(bytes) === false)) {
      kept = undefined;
      onDropped?.();
    }
    kept?.push(next.value);
    if (!slicer.hasTime()) await slicer.next();
  }
  return { length: next.value, pieces: () => withHeads(kept ?? piecesOf(type, message), heads) };
}

/** @returns the total length */
function* piecesOf(type: DescMessage, message: Fields): Generator<Piece, number> {
  let length = 0;
  for (const part of partsOf(type, message)) {
    if (part.kind === "inner") {
      const head = { field: part.field, length: 0 };
      yield head;
      head.length = yield* piecesOf(part.type, part.message);
      length += bytesOf(head).length + head.length;
      continue;
    }
    const pieces =
      part.kind === "bytes"
        ? [bytesOf({ field: part.field, length: part.bytes.length }), ...slicesOf(part.bytes)]
        : [encode(type, part.fields)];
    for (const piece of pieces) {
      length += piece.length;
      if (piece.length > 0) yield piece;
    }
  }
  return length;
}

/** @param heads the heads from the first pass, which know their lengths */
function* withHeads(pieces: Iterable<Piece>, heads: readonly Head[]): Generator<Uint8Array> {
  let next = 0;
  for (const piece of pieces) yield isBytes(piece) ? piece : bytesOf(heads[next++] as Head);
}

function* slicesOf(bytes: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) yield bytes.subarray(at, at + SLICE_BYTES);
}

function bytesOf({ field, length }: Head): Uint8Array {
  return new BinaryWriter().tag(field.number, WireType.LengthDelimited).uint64(length).finish();
}
