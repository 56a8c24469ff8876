/**
 * The layout of the write-ahead log on disk. Little-endian; the CRC is CRC32C (Castagnoli).
 *
 * A directory holds segments, `wal-<number>.log` with the number in ten digits, numbered without a gap. A segment is a
 * header and a sequence of records, each 8-byte aligned. It gets its name only once its header is durable, so a segment
 * with a bad header is damaged, never torn. The log begins with the last segment that names no previous length (rewrite.ts).
 *
 *     segment header, 64 bytes                      record header, 32 bytes
 *      0  magic "METALWAL"                           0  u32 CRC of bytes 4 to the end of the body
 *      8  u32 CRC of bytes 12..64                    4  u32 length of the body, a multiple of 8
 *     12  u32 format version                         8  u32 kind
 *     16  u32 segment number                        12  u32 salt of the segment
 *     20  u32 salt                                  16  u32 offset of this record in the segment
 *     24  u32 durable length of the segment before  20  u32 offset below which the segment was durable when
 *     28  u32 1 if a hard state was ever written            this record was made
 *     32  u64 term    \                             24  u64 index
 *     40  u32 vote     | the state of the log
 *     44  u32 zero     | before the first record    body
 *     48  u64 compacted|                             hard state: u64 term, u32 vote, u32 zero
 *     56  u64 last    /                              entries: the encoded entry of `index`, as handed in; in a
 *                                                             shared record, also the entries after it
 *                                                    truncate, compact, mark: nothing
 *
 * The salt is a random number. It distinguishes a segment's own records from bytes that an earlier file, or a value
 * stored by a client, left at the same offset. The durable offset distinguishes a torn tail from damage, see recovery/table.ts.
 */

import { crc32c } from "../../base/crc32c.js";
import { crc32cInView } from "../../base/portable-crc32c.js";
import { StorageError } from "../../traits/storage.js";
import { damage } from "./errors.js";
import { LogState } from "./log-state.js";

export const SEGMENT_HEADER_BYTES = 64;
export const RECORD_HEADER_BYTES = 32;
export const RECORD_ALIGNMENT = 8;
/** Body of a hard-state record. */
export const HARD_STATE_BYTES = 16;

const FORMAT_VERSION = 1;
/** The format version of a log of groups. Releases that cannot read its records refuse it before changing a file. */
export const GROUPS_FORMAT_VERSION = 102;
const MAGIC = new TextEncoder().encode("METALWAL");

const HEADER_CRC = 8;
const HEADER_VERSION = 12;
const HEADER_NUMBER = 16;
const HEADER_SALT = 20;
const HEADER_PREVIOUS_LENGTH = 24;
const HEADER_KNOWN = 28;
const HEADER_TERM = 32;
const HEADER_VOTE = 40;
const HEADER_COMPACTED = 48;
const HEADER_LAST = 56;

const RECORD_CRC = 0;
const RECORD_LENGTH = 4;
const RECORD_KIND = 8;
const RECORD_SALT = 12;
const RECORD_OFFSET = 16;
const RECORD_DURABLE = 20;
const RECORD_INDEX = 24;

/** Kinds of records. */
export const RecordKind = {
  /** Term and vote. */
  hardState: 1,
  /** A run of entries; `index` is that of the first. */
  entries: 2,
  /** The entries from `index` on are removed. */
  truncate: 3,
  /** The entries up to and including `index` are no longer needed. */
  compact: 4,
  /** Everything before this record is durable. Changes nothing. */
  mark: 5,
} as const;

const UPPER_HALF = 0x1_0000_0000;

/** Writes a whole number below 2^53 as a u64. */
export function putInteger(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % UPPER_HALF, true);
  view.setUint32(at + 4, Math.floor(value / UPPER_HALF), true);
}

/** Reads a u64; exact below 2^53. */
export function getInteger(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * UPPER_HALF;
}

export interface SegmentHeader {
  /** The format version to write, if it is not that of a single node. */
  readonly version?: number | undefined;
  readonly number: number;
  readonly salt: number;
  /** Bytes of the previous segment that were durable when this one was created; 0 if there was none. */
  readonly previousLength: number;
  /** The log before the first record. */
  readonly state: LogState;
}

export function encodeSegmentHeader(header: SegmentHeader): Uint8Array {
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
  putSegmentHeader(new DataView(bytes.buffer), 0, header);
  return bytes;
}

export function putSegmentHeader(view: DataView, at: number, header: SegmentHeader): void {
  for (let i = 0; i < MAGIC.length; i++) view.setUint8(at + i, MAGIC[i] ?? 0);
  view.setUint32(at + HEADER_VERSION, header.version ?? FORMAT_VERSION, true);
  view.setUint32(at + HEADER_NUMBER, header.number, true);
  view.setUint32(at + HEADER_SALT, header.salt, true);
  view.setUint32(at + HEADER_PREVIOUS_LENGTH, header.previousLength, true);
  view.setUint32(at + HEADER_KNOWN, header.state.known ? 1 : 0, true);
  putInteger(view, at + HEADER_TERM, header.state.term);
  view.setUint32(at + HEADER_VOTE, header.state.vote, true);
  putInteger(view, at + HEADER_COMPACTED, header.state.compacted);
  putInteger(view, at + HEADER_LAST, header.state.last);
  view.setUint32(at + HEADER_CRC, crc32cInView(view, at + HEADER_VERSION, at + SEGMENT_HEADER_BYTES), true);
}

/** Parses the header in `bytes`, the start of `file`. Throws a StorageError if it cannot be trusted. */
export function decodeSegmentHeader(bytes: Uint8Array, file: string): SegmentHeader {
  if (bytes.length < SEGMENT_HEADER_BYTES) throw damage(file, bytes.length, "it ends within the segment header");
  if (MAGIC.some((byte, i) => bytes[i] !== byte)) throw damage(file, 0, "it does not start like a log segment");
  const view = new DataView(bytes.buffer, bytes.byteOffset, SEGMENT_HEADER_BYTES);
  const version = view.getUint32(HEADER_VERSION, true);
  const sound = view.getUint32(HEADER_CRC, true) === crc32c(bytes.subarray(HEADER_VERSION, SEGMENT_HEADER_BYTES));
  if (!sound) throw damage(file, HEADER_CRC, "the checksum of the segment header is wrong");
  if (version !== FORMAT_VERSION && version !== GROUPS_FORMAT_VERSION) {
    const what = `${file} has format version ${version}, but this program reads version ${FORMAT_VERSION}`;
    throw new StorageError(`${what}. Start the node with the program that wrote it.`, file, HEADER_VERSION);
  }
  const state = new LogState();
  state.known = view.getUint32(HEADER_KNOWN, true) === 1;
  state.term = getInteger(view, HEADER_TERM);
  state.vote = view.getUint32(HEADER_VOTE, true);
  state.compacted = getInteger(view, HEADER_COMPACTED);
  state.last = getInteger(view, HEADER_LAST);
  return {
    number: view.getUint32(HEADER_NUMBER, true),
    salt: view.getUint32(HEADER_SALT, true),
    previousLength: view.getUint32(HEADER_PREVIOUS_LENGTH, true),
    state,
  };
}

/** Writes the part of a record header that is known when the record is made. */
export function beginRecord(view: DataView, at: number, kind: number, length: number, index: number): void {
  view.setUint32(at + RECORD_LENGTH, length, true);
  view.setUint32(at + RECORD_KIND, kind, true);
  putInteger(view, at + RECORD_INDEX, index);
}

/** The position of a record, and the durable offset before it. */
export interface RecordLocation {
  readonly salt: number;
  readonly offset: number;
  readonly durable: number;
}

/**
 * Completes the record at `at` once its position in a segment is known.
 * @returns its size.
 */
export function sealRecord(bytes: Uint8Array, view: DataView, at: number, location: RecordLocation): number {
  view.setUint32(at + RECORD_SALT, location.salt, true);
  view.setUint32(at + RECORD_OFFSET, location.offset, true);
  view.setUint32(at + RECORD_DURABLE, location.durable, true);
  view.setUint32(at + RECORD_CRC, recordChecksum(bytes, view, at), true);
  return recordSize(view, at);
}

/** Above this size, the native checksum is worth its call. */
const SHORT_RECORD_BYTES = 384;

function recordChecksum(bytes: Uint8Array, view: DataView, at: number): number {
  const size = recordSize(view, at);
  if (size <= SHORT_RECORD_BYTES) return crc32cInView(view, at + RECORD_LENGTH, at + size);
  return crc32c(bytes.subarray(at + RECORD_LENGTH, at + size));
}

/** Makes a mark for byte `offset` of a segment in which everything before that byte is durable. */
export function encodeMark(salt: number, offset: number): Uint8Array {
  const bytes = new Uint8Array(RECORD_HEADER_BYTES);
  const view = new DataView(bytes.buffer);
  beginRecord(view, 0, RecordKind.mark, 0, 0);
  sealRecord(bytes, view, 0, { salt, offset, durable: offset });
  return bytes;
}

/** Size in bytes of the record at `at`, header included. */
export function recordSize(view: DataView, at: number): number {
  return RECORD_HEADER_BYTES + view.getUint32(at + RECORD_LENGTH, true);
}

export function recordKind(view: DataView, at: number): number {
  return view.getUint32(at + RECORD_KIND, true);
}

export function recordIndex(view: DataView, at: number): number {
  return getInteger(view, at + RECORD_INDEX);
}

/** Offset below which the segment was durable when the record was made. */
export function recordDurable(view: DataView, at: number): number {
  return view.getUint32(at + RECORD_DURABLE, true);
}

/** Whether the header at `at` can belong to a record of the segment with this salt, at this offset in it. */
export function isRecordHeader(view: DataView, at: number, salt: number, offset: number): boolean {
  return (
    view.getUint32(at + RECORD_SALT, true) === salt &&
    view.getUint32(at + RECORD_OFFSET, true) === offset &&
    view.getUint32(at + RECORD_DURABLE, true) <= offset &&
    view.getUint32(at + RECORD_LENGTH, true) % RECORD_ALIGNMENT === 0
  );
}

/** Whether the checksum of the record at `at`, which is completely in `bytes`, is right. */
export function isRecordSound(bytes: Uint8Array, view: DataView, at: number): boolean {
  return view.getUint32(at + RECORD_CRC, true) === recordChecksum(bytes, view, at);
}

/** The salt in the header at `at`, which may be no header at all. */
export function claimedSalt(view: DataView, at: number): number {
  return view.getUint32(at + RECORD_SALT, true);
}

/** Whether the header at `at` has this salt and offset, whatever its other fields are. */
export function claimsOffset(view: DataView, at: number, salt: number, offset: number): boolean {
  return claimedSalt(view, at) === salt && view.getUint32(at + RECORD_OFFSET, true) === offset;
}

/** Whether the bytes at `at` were a header of this segment at this offset, even if one of its fields is damaged. */
export function resemblesRecordHeader(view: DataView, at: number, salt: number, offset: number): boolean {
  return claimedSalt(view, at) === salt || view.getUint32(at + RECORD_OFFSET, true) === offset;
}

/** Whether these bytes would be one sound record if its length, salt and offset were right. Overwrites those fields. */
export function isSoundAs(record: Uint8Array, salt: number, offset: number): boolean {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  view.setUint32(RECORD_LENGTH, record.length - RECORD_HEADER_BYTES, true);
  view.setUint32(RECORD_SALT, salt, true);
  view.setUint32(RECORD_OFFSET, offset, true);
  return isRecordSound(record, view, 0);
}

/** CRC32C's polynomial, reflected. */
const POLYNOMIAL = 0x82f63b78;

/** The number of the one bit whose flip would explain the wrong checksum of a record; undefined if there is none. */
export function findFlippedBit(record: Uint8Array): number | undefined {
  const stored = new DataView(record.buffer, record.byteOffset).getUint32(RECORD_CRC, true);
  const syndrome = stored ^ crc32c(record.subarray(RECORD_LENGTH));
  if (syndrome === 0) return undefined;
  if ((syndrome & (syndrome - 1)) === 0) return 31 - Math.clz32(syndrome);
  // A checksum is linear: each bit changes it by a pattern that depends only on its distance from the end.
  let pattern = POLYNOMIAL | 0;
  for (let bit = 8 * record.length - 1; bit >= 8 * RECORD_LENGTH; bit--) {
    if (pattern === syndrome) return bit;
    pattern = (pattern >>> 1) ^ (pattern & 1 ? POLYNOMIAL : 0);
  }
  return undefined;
}

/**
 * Corrects a wrong length, or one flipped bit in the header or in a hard state. Entries are never corrected: among so many bits, other
 * damage would too often pass for a single flip.
 * @param record exactly the bytes of one record
 * @returns whether it is sound now
 */
export function correctRecord(record: Uint8Array): boolean {
  if (record.length < RECORD_HEADER_BYTES) return false;
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  view.setUint32(RECORD_LENGTH, record.length - RECORD_HEADER_BYTES, true);
  if (isRecordSound(record, view, 0)) return true;
  const isHardState = recordKind(view, 0) === RecordKind.hardState;
  const bit = findFlippedBit(record);
  if (bit === undefined || bit >>> 3 >= RECORD_HEADER_BYTES + (isHardState ? HARD_STATE_BYTES : 0)) return false;
  view.setUint8(bit >>> 3, view.getUint8(bit >>> 3) ^ (1 << (bit & 7)));
  return recordSize(view, 0) === record.length;
}
