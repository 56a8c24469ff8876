/**
 * The checkpoint file: a second copy of the log's state, at an offset of the newest segment. It is written after the segment is durable
 * there, and before a new term or vote is reported durable. So one bad sector cannot take a vote, and a segment that ends before the
 * offset is damaged, not torn.
 *
 *     0  slot         slot:  0  a segment header (format.ts), with the offset in place of the previous length
 *  4096  same slot          64  u64 term of the last entry, 0 if there is none
 *                           72  u32 CRC32C of bytes 0..72
 *
 * A release without checkpoints leaves the file alone and starts a segment of its own, which the file does not name.
 */

import { crc32c } from "../../base/crc32c.js";
import { DamageError } from "../../traits/storage.js";
import { openStored, PAGE_BYTES, readSectors } from "../fs/bad-sectors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import { replaceFileWith } from "../fs/replace-file.js";
import { decodeSegmentHeader, encodeSegmentHeader, getInteger, putInteger, SEGMENT_HEADER_BYTES } from "./format.js";
import type { LogState } from "./log-state.js";

export const CHECKPOINT_NAME = "checkpoint";
/** In different pages. */
const SLOTS = [0, PAGE_BYTES] as const;
const LAST_TERM = SEGMENT_HEADER_BYTES;
const CRC = LAST_TERM + 8;
const SLOT_BYTES = CRC + 4;

export interface Checkpoint {
  /** The segment. */
  readonly number: number;
  readonly salt: number;
  /** The segment is durable below this offset. */
  readonly offset: number;
  /** The log at that offset. */
  readonly state: LogState;
  readonly lastTerm: number;
}

function encodeCheckpoint({ lastTerm, number, offset, salt, state }: Checkpoint): Uint8Array {
  // Whole pages: to write a part of a bad one, the system would have to read it.
  const bytes = new Uint8Array(SLOTS.length * PAGE_BYTES);
  const view = new DataView(bytes.buffer);
  bytes.set(encodeSegmentHeader({ number, salt, previousLength: offset, state }));
  putInteger(view, LAST_TERM, lastTerm);
  view.setUint32(CRC, crc32c(bytes.subarray(0, CRC)), true);
  bytes.copyWithin(SLOTS[1], 0, SLOT_BYTES);
  return bytes;
}

/** Writes a new file in place of one that cannot be written to. */
export function replaceCheckpoint(fs: FileSystem, directory: string, checkpoint: Checkpoint): Promise<void> {
  return replaceFileWith(fs, `${directory}/${CHECKPOINT_NAME}`, (file) => file.write(encodeCheckpoint(checkpoint), 0));
}

export async function writeCheckpoint(fs: FileSystem, directory: string, checkpoint: Checkpoint): Promise<void> {
  const exists = fs.list(directory).includes(CHECKPOINT_NAME);
  const file = fs.open(`${directory}/${CHECKPOINT_NAME}`, exists ? "update" : "create");
  try {
    await file.write(encodeCheckpoint(checkpoint), 0);
    await file.sync();
  } finally {
    file.close();
  }
  if (!exists) await fs.syncFolder(directory);
}

/** The newest valid slot, and whether both are valid. */
export function readCheckpoint(fs: FileSystem, directory: string): { checkpoint?: Checkpoint; isIntact: boolean } {
  if (!fs.list(directory).includes(CHECKPOINT_NAME)) return { isIntact: false };
  const name = `${directory}/${CHECKPOINT_NAME}`;
  let file: WalFile;
  try {
    file = openStored(fs, name);
  } catch (error) {
    if (error instanceof DamageError) return { isIntact: false };
    throw error;
  }
  const found: Checkpoint[] = [];
  try {
    for (const at of SLOTS) {
      const slot = new Uint8Array(SLOT_BYTES);
      const view = new DataView(slot.buffer);
      const { length } = readSectors(file, slot, at, fs.sectorBytes);
      if (length < SLOT_BYTES || view.getUint32(CRC, true) !== crc32c(slot.subarray(0, CRC))) continue;
      const { number, previousLength: offset, salt, state } = decodeSegmentHeader(slot, name);
      found.push({ number, salt, offset, state, lastTerm: getInteger(view, LAST_TERM) });
    }
  } finally {
    file.close();
  }
  const [checkpoint] = found.sort((a, b) => b.number - a.number || b.offset - a.offset);
  return checkpoint === undefined ? { isIntact: false } : { checkpoint, isIntact: found.length === SLOTS.length };
}
