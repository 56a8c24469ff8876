/** Collects the facts for table.ts at the place where the valid records of a segment stop. */

import { COPY_HINT } from "../errors.js";
import { type FileWindow, locateRecord } from "../file-window.js";
import {
  claimedSalt,
  claimsOffset,
  findFlippedBit,
  isRecordHeader,
  isSoundAs,
  RECORD_ALIGNMENT,
  RECORD_HEADER_BYTES,
  recordDurable,
  recordSize,
  resemblesRecordHeader,
} from "../format.js";
import { type Action, decide, type Evidence, type Finding } from "./table.js";

const SECTOR_BYTES = 512;
/** A header's salt ends at this byte, and its offset follows. */
const SALT_END = 16;

/** A segment, and what other files say about it. */
export interface Tail {
  readonly window: FileWindow;
  /** The size of the file, but no more than the durable length if another segment follows. */
  readonly size: number;
  readonly salt: number;
  /** The offset below which the next segment's header or a side file says that it was durable; otherwise 0. */
  readonly durable: number;
  /** The end of the last batch, if `last-batch` names this segment; otherwise 0. */
  readonly bound: number;
  readonly sectorBytes?: number | undefined;
}

export type TailDecision =
  | { readonly action: Exclude<Action, "repair"> }
  | { readonly action: "repair"; readonly reason: string };

/** @param end the offset after the valid records */
export function examineTail(tail: Tail, end: number): TailDecision {
  // This reads the rest of the file, so the window knows its bad sectors afterwards.
  const proof = proofOfDurability(tail, end);
  const isDurable = proof !== undefined || end < tail.durable;
  const evidence: Evidence = isDurable ? "durable" : end < tail.bound ? "begun" : "none";
  const finding = classify(tail, end);
  const action = decide(finding, evidence);
  return action === "repair" ? { action, reason: explain(tail, end, finding, proof) } : { action };
}

function explain({ durable, size }: Tail, end: number, finding: Finding, proof: number | undefined): string {
  if (proof !== undefined) return `a bad record, which the record at byte ${proof} says was durable`;
  if (size < durable) return `a bad or missing record, and the file was durable up to byte ${durable} (${COPY_HINT})`;
  if (end < durable) return `a bad record, and the file was durable up to byte ${durable}`;
  return finding === "unreadable" ? "a bad record" : "a record that was written completely has a wrong checksum";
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

/** The offset of a record that proves that the bad one was durable. */
function proofOfDurability({ salt, size, window }: Tail, bad: number): number | undefined {
  for (let next = nextRecord(window, bad, size, salt); next < size; next = nextRecord(window, next, size, salt)) {
    const at = locateRecord(window, next, size, salt);
    if (at >= 0 && recordDurable(window.view, at) > bad) return next;
  }
  return undefined;
}

function classify({ salt, sectorBytes = SECTOR_BYTES, size, window }: Tail, bad: number): Finding {
  if (bad >= size) return "end of file";
  if (size - bad <= RECORD_HEADER_BYTES) return "incomplete";
  if (window.findBadSector(bad) !== undefined) return "unreadable";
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
  if (flipped !== undefined) return isInZeroSector(bad + (flipped >>> 3)) ? "incomplete" : "corrupt";
  if (resemblesRecordHeader(header, 0, salt, bad)) {
    const bytes = window.copy(bad, nextRecord(window, bad, size, salt) - bad, size);
    if (hasDamagedField(bytes, salt, bad)) return "corrupt";
  }
  if (!isOwn) {
    const toSector = (sectorBytes - (bad % sectorBytes)) % sectorBytes;
    const isHeaderTorn = isInZeroSector(bad) || (toSector < RECORD_HEADER_BYTES && isInZeroSector(bad + toSector));
    if (isHeaderTorn || isZero(bad, bad + RECORD_HEADER_BYTES)) return "incomplete";
    // Rot begins at the start of a sector: before the end of the salt, or exactly there if the salt is right.
    if (claimedSalt(header, 0) === salt) return toSector === SALT_END ? "corrupt" : "incomplete";
    return toSector < SALT_END ? "corrupt" : "foreign";
  }
  if (end > size || isZero(end - RECORD_HEADER_BYTES, size)) return "incomplete";
  for (let at = bad; at < end; at += sectorBytes - (at % sectorBytes)) if (isInZeroSector(at)) return "incomplete";
  return "corrupt";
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
