/**
 * A group's head: the state of its log without the entries. It is stored as a row of 64 bytes, little-endian.
 *
 *      0  u32 CRC32C of bytes 4..64      16  u64 term            40  u64 term of the last entry
 *      4  u8 flags, u24 configuration    24  u64 compacted       48  u64 origin
 *      8  u32 group                      32  u64 last index      56  u64 generation of the file (head-files.ts)
 *     12  u32 vote
 */

import { crc32c } from "../../base/crc32c.js";
import { getInteger, putInteger } from "../../storage/wal/format.js";
import type { EntryPosition } from "../../traits/machine.js";

export const ROW_BYTES = 64;
/** The value of `last` for a log whose end is lost. */
export const UNBOUNDED = Number.MAX_SAFE_INTEGER;
/** The highest envelope index that is accepted: far above any real one, and far enough below 2^53 to count on. */
export const MAX_ENVELOPE = 2 ** 52;

export interface Head {
  readonly group: number;
  /** Whether a hard state was ever written. */
  readonly known: boolean;
  readonly term: number;
  readonly vote: number;
  /** False if damage may hide a later term or vote. */
  readonly isVoteKnown: boolean;
  readonly compacted: number;
  /** The index of the last entry. It is only an upper bound if the log has entries and `lastTerm` is 0. */
  readonly last: number;
  /** The term of the last entry; 0 if there is no entry, or if the end of the log is lost. */
  readonly lastTerm: number;
  /** The index of the envelope with the group's newest checkpoint. */
  readonly origin: number;
  /** Tells the log's last configuration entry from others: its {@link configurationTag}, or a {@link ConfigurationTag}. */
  readonly configuration: number;
}

export const ConfigurationTag = { unknown: 0, none: 1 } as const;
const FLAG_BITS = 8;
const TAGS = 2 ** (32 - FLAG_BITS) - 2;

/** A 24-bit tag of a configuration entry. Tags differ for terms less than 256 apart and indexes less than 65,535. */
export function configurationTag({ index, term }: EntryPosition): number {
  return 2 + (((index % TAGS) * 256 + (term % 256)) % TAGS);
}

export const EMPTY_HEAD: Head = {
  group: 0,
  known: false,
  term: 0,
  vote: 0,
  isVoteKnown: true,
  compacted: 0,
  last: 0,
  lastTerm: 0,
  origin: 0,
  configuration: ConfigurationTag.unknown,
};

export const RowKind = { head: 0, removed: 1, commit: 2, final: 3, pending: 16 } as const;
const KIND_MASK = 19;
const KNOWN = 4;
const VOTE_KNOWN = 8;

export interface Row {
  readonly kind: number;
  readonly head: Head;
  readonly generation: number;
}

/** @param row {@link ROW_BYTES} bytes */
export function encodeRow(row: Uint8Array, { generation, head, kind }: Row): void {
  const view = new DataView(row.buffer, row.byteOffset, ROW_BYTES);
  const flags = kind | (head.known ? KNOWN : 0) | (head.isVoteKnown ? VOTE_KNOWN : 0);
  view.setUint32(4, flags | (head.configuration << FLAG_BITS), true);
  view.setUint32(8, head.group, true);
  view.setUint32(12, head.vote, true);
  putInteger(view, 16, head.term);
  putInteger(view, 24, head.compacted);
  putInteger(view, 32, head.last);
  putInteger(view, 40, head.lastTerm);
  putInteger(view, 48, head.origin);
  putInteger(view, 56, generation);
  view.setUint32(0, crc32c(row.subarray(4, ROW_BYTES)), true);
}

/** @param row begins with an intact row */
export function setKind(row: Uint8Array, kind: number): void {
  encodeRow(row, { ...(decodeRow(row) as Row), kind });
}

/** Whether a head has a later term than a log, or a vote that the log lacks. */
export function hasLaterVote({ known, term, vote }: Head, log: Pick<Head, "term" | "vote">): boolean {
  return known && (term > log.term || (term === log.term && vote !== 0 && log.vote === 0));
}

/** @returns undefined unless the bytes begin with an intact row */
export function decodeRow(row: Uint8Array): Row | undefined {
  if (row.length < ROW_BYTES) return undefined;
  const view = new DataView(row.buffer, row.byteOffset, ROW_BYTES);
  if (view.getUint32(0, true) !== crc32c(row.subarray(4, ROW_BYTES))) return undefined;
  const flags = view.getUint32(4, true);
  const head = {
    group: view.getUint32(8, true),
    known: (flags & KNOWN) !== 0,
    term: getInteger(view, 16),
    vote: view.getUint32(12, true),
    isVoteKnown: (flags & VOTE_KNOWN) !== 0,
    compacted: getInteger(view, 24),
    last: getInteger(view, 32),
    lastTerm: getInteger(view, 40),
    origin: getInteger(view, 48),
    configuration: flags >>> FLAG_BITS,
  };
  const isPossible = head.compacted <= head.last && head.last <= UNBOUNDED && head.origin <= MAX_ENVELOPE;
  return isPossible ? { kind: flags & KIND_MASK, head, generation: getInteger(view, 56) } : undefined;
}
