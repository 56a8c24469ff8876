/**
 * The checkpoint file: a second copy of the log's state, at an offset of the newest segment. It is written after the segment is durable
 * there, and before a new term or vote is reported durable. So one bad sector cannot take a vote, and a segment that ends before the
 * offset is damaged, not torn.
 *
 * It also says where each term of the log begins, and which term precedes it. So lost sectors there do not cut the chain of entries. A row
 * is true by itself, so any mix of old and new sectors is valid.
 *
 *     0  page: a slot, and from byte 96 on 125 rows or zeros      slot:  0  a segment header (format.ts), with the offset in
 *  4096  the same page                                                      place of the previous length
 *  8192  further rows, in such pairs of pages without a slot            64  u64 term of the last entry, 0 if there is none
 *                                                                       72  u32 CRC32C of bytes 0..72
 *     row:  0  u64 index of the term's first entry in the log
 *           8  u64 term
 *          16  u64 term of the entry before; 0 if that is unknown and compacted, or if there is none
 *          28  u32 CRC32C of bytes 0..28
 *
 * A log may have later segments, written without checkpoints, which the file does not name.
 */

import { crc32c } from "../../base/crc32c.js";
import { crc32cInView } from "../../base/portable-crc32c.js";
import type { TermStart } from "../../traits/repair.js";
import { PAGE_BYTES, readStored } from "../fs/bad-sectors.js";
import { withDescriptor } from "../fs/descriptors.js";
import type { FileSystem } from "../fs/file-system.js";
import { replaceFileWith } from "../fs/replace-file.js";
import { decodeSegmentHeader, getInteger, putInteger, putSegmentHeader, SEGMENT_HEADER_BYTES } from "./format.js";
import type { LogState } from "./log-state.js";

export const CHECKPOINT_NAME = "checkpoint";
/** The offsets of the checkpoint's two copies, which are in different pages. */
const SLOTS = [0, PAGE_BYTES] as const;
const LAST_TERM = SEGMENT_HEADER_BYTES;
const CRC = LAST_TERM + 8;
/** The size of a slot, with its padding. */
export const SLOT_BYTES = CRC + 8;
const PAIR_BYTES = SLOTS.length * PAGE_BYTES;
/** The size of a row, chosen so that no row crosses a sector. */
const ROW_BYTES = 32;
const ROW_CRC = ROW_BYTES - 4;
const FIRST_ROW = 3 * ROW_BYTES;
const ROWS_PER_PAGE = (PAGE_BYTES - FIRST_ROW) / ROW_BYTES;

export interface Checkpoint {
  /** The number of the segment that the checkpoint is in. */
  readonly number: number;
  readonly salt: number;
  /** The segment is durable below this offset. */
  readonly offset: number;
  /** The state of the log at `offset`. */
  readonly state: LogState;
  readonly lastTerm: number;
}

export interface StoredCheckpoint {
  /** The newest valid slot. */
  readonly checkpoint?: Checkpoint | undefined;
  /** The valid rows. */
  readonly termStarts: readonly TermStart[];
  /** Whether both slots are valid, and no row is bad. */
  readonly isIntact: boolean;
}

export function putSlot(view: DataView, at: number, { lastTerm, number, offset, salt, state }: Checkpoint): void {
  putSegmentHeader(view, at, { number, salt, previousLength: offset, state });
  putInteger(view, at + LAST_TERM, lastTerm);
  view.setUint32(at + CRC, crc32cInView(view, at, at + CRC), true);
}

/** The slot at the start of `bytes`; undefined if it is bad. */
export function decodeSlot(bytes: Uint8Array, file: string): Checkpoint | undefined {
  if (!isSound(bytes, CRC)) return undefined;
  const { number, previousLength: offset, salt, state } = decodeSegmentHeader(bytes, file);
  return { number, salt, offset, state, lastTerm: getInteger(new DataView(bytes.buffer, bytes.byteOffset), LAST_TERM) };
}

export function newestFirst(one: Checkpoint, other: Checkpoint): number {
  return other.number - one.number || other.offset - one.offset;
}

/** Whether the bytes before `crc` have the checksum that stands there. */
export function isSound(bytes: Uint8Array, crc: number): boolean {
  if (bytes.length < crc + 4) return false;
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(crc, true) === crc32c(bytes.subarray(0, crc));
}

/** Encodes the checkpoint file, in whole pages: to write a part of a bad page, the system would have to read it. */
export function encodeCheckpoint(checkpoint: Checkpoint, termStarts: readonly TermStart[]): Uint8Array {
  const bytes = new Uint8Array(Math.max(1, Math.ceil(termStarts.length / ROWS_PER_PAGE)) * PAIR_BYTES);
  const view = new DataView(bytes.buffer);
  putSlot(view, 0, checkpoint);
  for (const [i, { first, parent = 0, term }] of termStarts.entries()) {
    const at = Math.floor(i / ROWS_PER_PAGE) * PAIR_BYTES + FIRST_ROW + (i % ROWS_PER_PAGE) * ROW_BYTES;
    putInteger(view, at, first);
    putInteger(view, at + 8, term);
    putInteger(view, at + 16, parent);
    view.setUint32(at + ROW_CRC, crc32c(bytes.subarray(at, at + ROW_CRC)), true);
  }
  for (let at = 0; at < bytes.length; at += PAIR_BYTES) bytes.copyWithin(at + PAGE_BYTES, at, at + PAGE_BYTES);
  return bytes;
}

/** Writes a new file in place of one that cannot be written to. */
export function replaceCheckpoint(fs: FileSystem, directory: string, bytes: Uint8Array): Promise<void> {
  return replaceFileWith(fs, `${directory}/${CHECKPOINT_NAME}`, (file) => file.write(bytes, 0));
}

export async function writeCheckpoint(fs: FileSystem, directory: string, bytes: Uint8Array): Promise<void> {
  const exists = await withDescriptor(fs, () => fs.list(directory).includes(CHECKPOINT_NAME));
  const file = await withDescriptor(fs, () => fs.open(`${directory}/${CHECKPOINT_NAME}`, exists ? "update" : "create"));
  try {
    await file.write(bytes, 0);
    if (file.size() > bytes.length) file.truncate(bytes.length);
    await file.sync();
  } finally {
    file.close();
  }
  if (!exists) await fs.syncFolder(directory);
}

export function readCheckpoint(fs: FileSystem, directory: string): StoredCheckpoint {
  const name = `${directory}/${CHECKPOINT_NAME}`;
  const stored = fs.list(directory).includes(CHECKPOINT_NAME) ? readStored(fs, name) : undefined;
  const bytes = stored ?? new Uint8Array(0);
  const view = new DataView(bytes.buffer);
  const slots = SLOTS.flatMap((at) => decodeSlot(bytes.subarray(at), name) ?? []);
  const [checkpoint] = slots.sort(newestFirst);
  let isIntact = slots.length === SLOTS.length;
  const termStarts = new Map<string, TermStart>();
  for (let at = 0; at < bytes.length; at += ROW_BYTES) {
    if (at % PAGE_BYTES < FIRST_ROW) continue;
    if (isSound(bytes.subarray(at), ROW_CRC)) {
      const start = decodeRow(view, at);
      termStarts.set(`${start.first} ${start.term}`, start);
    } else isIntact &&= bytes.subarray(at, at + ROW_BYTES).every((byte) => byte === 0);
  }
  return { checkpoint, termStarts: [...termStarts.values()], isIntact };
}

function decodeRow(view: DataView, at: number): TermStart {
  const first = getInteger(view, at);
  const term = getInteger(view, at + 8);
  const parent = getInteger(view, at + 16);
  return parent > 0 || first === 1 ? { first, term, parent } : { first, term, followsSnapshot: true };
}
