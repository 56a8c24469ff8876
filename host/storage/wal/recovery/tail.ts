/**
 * The end of a log after a crash. The last batch was not durable yet, so any of its sectors may be missing or zero, in any order. Such a
 * torn tail is cut off. Any other bad record is damage, and may hold an acknowledged write.
 *
 * Each record says below which offset the segment was durable when it was made. A sound record that names an offset above the bad one
 * proves damage; so does the checkpoint. Without such a proof, the shape of the bad record decides.
 */

import type { FileWindow } from "../file-window.js";
import {
  claimedSalt,
  claimsOffset,
  findFlippedBit,
  isRecordHeader,
  isRecordSound,
  isSoundAs,
  RECORD_ALIGNMENT,
  RECORD_HEADER_BYTES,
  recordDurable,
  recordSize,
  resemblesRecordHeader,
} from "../format.js";

const SECTOR_BYTES = 512;
/** A header's salt ends at this byte, and its offset follows. */
const SALT_END = 16;

/** The last segment of a log. */
export interface Tail {
  readonly window: FileWindow;
  /** The size of the file. */
  readonly size: number;
  readonly salt: number;
  /** The checkpoint's offset; 0 if it names another segment. */
  readonly durable: number;
  /** The end of the last batch, if `last-batch` names this segment; otherwise 0. */
  readonly bound: number;
  readonly sectorBytes?: number | undefined;
}

/** @returns why the bad record at `bad` is damage; undefined if it begins a torn tail */
export function checkTail(tail: Tail, bad: number): string | undefined {
  const proof = proofOfDurability(tail, bad);
  if (proof !== undefined) return `a bad record, which the record at byte ${proof} says was durable`;
  if (bad < tail.durable) return `a bad or missing record, and the file was durable up to byte ${tail.durable}`;
  // A torn write leaves sectors missing or zero, not unreadable.
  if (tail.window.findBadSector(bad) !== undefined && tail.size - bad > RECORD_HEADER_BYTES) return "a bad record";
  return isTorn(tail, bad) ? undefined : "a record that was written completely has a wrong checksum";
}

/** The offset of the first record header after `offset`; `limit` if there is none. */
export function nextRecord(window: FileWindow, offset: number, limit: number, salt: number): number {
  for (let next = offset + RECORD_ALIGNMENT; next + RECORD_HEADER_BYTES <= limit; next += RECORD_ALIGNMENT) {
    const header = window.locate(next, RECORD_HEADER_BYTES, limit);
    if (header < 0) break;
    if (isRecordHeader(window.view, header, salt, next)) return next;
  }
  return limit;
}

/** @returns the position in the window of the record at `offset`; -1 unless it is sound and ends below `limit` */
export function locateRecord(window: FileWindow, offset: number, limit: number, salt: number): number {
  const header = window.locate(offset, RECORD_HEADER_BYTES, limit);
  if (header < 0 || !isRecordHeader(window.view, header, salt, offset)) return -1;
  const size = recordSize(window.view, header);
  const at = window.locate(offset, size, limit);
  const isRead = at >= 0 && window.findBadSector(offset, offset + size) === undefined;
  return isRead && isRecordSound(window.bytes, window.view, at) ? at : -1;
}

/** The offset of a record that proves that the bad one was durable. */
function proofOfDurability({ salt, size, window }: Tail, bad: number): number | undefined {
  for (let next = nextRecord(window, bad, size, salt); next < size; next = nextRecord(window, next, size, salt)) {
    const at = locateRecord(window, next, size, salt);
    if (at >= 0 && recordDurable(window.view, at) > bad) return next;
  }
  return undefined;
}

function isTorn({ bound, salt, sectorBytes = SECTOR_BYTES, size, window }: Tail, bad: number): boolean {
  // No vote and no entry fits.
  if (size - bad <= RECORD_HEADER_BYTES) return true;
  const isZero = (from: number, to: number) => window.copy(from, to - from, size).every((byte) => byte === 0);
  const isInZeroSector = (offset: number) => {
    const start = offset - (offset % sectorBytes);
    return isZero(Math.max(bad, start), Math.min(size, start + sectorBytes));
  };
  const header = new DataView(window.copy(bad, RECORD_HEADER_BYTES, size).buffer);
  const isOwn = claimsOffset(header, 0, salt, bad);
  const end = bad + recordSize(header, 0);
  // Entries may contain zeros of their own. If one bit elsewhere explains the checksum, these are no sign of a tear.
  const flipped = isOwn && end <= size ? findFlippedBit(window.copy(bad, end - bad, size)) : undefined;
  if (flipped !== undefined) return isInZeroSector(bad + (flipped >>> 3));
  if (resemblesRecordHeader(header, 0, salt, bad)) {
    const bytes = window.copy(bad, nextRecord(window, bad, size, salt) - bad, size);
    if (hasDamagedField(bytes, salt, bad)) return false;
  }
  if (!isOwn) {
    // Rot takes whole sectors. Foreign bytes that begin exactly where the record does are what the disk held before the write,
    // unless the batch is known to have been written there.
    const toSector = (sectorBytes - (bad % sectorBytes)) % sectorBytes;
    const isGarbled = claimedSalt(header, 0) === salt ? toSector === SALT_END : toSector < SALT_END || bad < bound;
    const isHeaderTorn = isInZeroSector(bad) || (toSector < RECORD_HEADER_BYTES && isInZeroSector(bad + toSector));
    return !isGarbled || isHeaderTorn || isZero(bad, bad + RECORD_HEADER_BYTES);
  }
  if (end > size || isZero(end - RECORD_HEADER_BYTES, size)) return true;
  for (let at = bad; at < end; at += sectorBytes - (at % sectorBytes)) if (isInZeroSector(at)) return true;
  return false;
}

/** Whether the bytes begin with a complete record of which only the salt, the offset or the length is wrong. */
function hasDamagedField(bytes: Uint8Array, salt: number, offset: number): boolean {
  if (bytes.length < RECORD_HEADER_BYTES) return false;
  const view = new DataView(bytes.buffer);
  const length = recordSize(view, 0) - RECORD_HEADER_BYTES;
  // The bytes end where the record does, unless the next one is torn.
  const lengths = [length, ...Array.from({ length: 32 }, (_, bit) => (length ^ (1 << bit)) >>> 0)];
  const sizes = [bytes.length, ...lengths.map((other) => RECORD_HEADER_BYTES + other)];
  return sizes.some((size) => size <= bytes.length && isSoundAs(bytes.subarray(0, size), salt, offset));
}
