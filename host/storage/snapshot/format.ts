/**
 * The file of a snapshot. Little-endian.
 *
 *   offset 0   u32  magic, the bytes "MRS1"
 *          4   u32  CRC32C of the header after this field
 *          8   u64  last index that the snapshot covers
 *         16   u64  term of the entry there
 *         24   u64  length of the image in bytes
 *         32   u32  image bytes in a block, the last one may have fewer
 *         36   u32  0
 *         40        the blocks: u32 CRC32C, then bytes of the image
 *
 * A block's checksum starts with the index, the term and the block's number, so a block of another snapshot, or at the
 * wrong offset, is not valid. Blocks are checked whenever they are read, so a damaged one is never sent to others.
 *
 * `etcdctl snapshot save` writes the same, followed by zeros up to a multiple of 512 bytes and the SHA-256 of all that: etcdctl
 * expects these.
 */

import { crc32c } from "../../base/crc32c.js";
import type { EntryPosition } from "../../traits/machine.js";
import { DamageError } from "../../traits/storage.js";
import { getInteger, putInteger } from "../wal/format.js";
import type { SnapshotInfo } from "./store.js";

export const SNAPSHOT_HEADER_BYTES = 40;
/** Image bytes in a block: large enough that checksums cost little, small enough to be read for a short piece. */
export const BLOCK_BYTES = 64 * 1024;
export const CHECKSUM_BYTES = 4;
/** Bytes from one block to the next in the file. */
export const BLOCK_STRIDE = CHECKSUM_BYTES + BLOCK_BYTES;

const SECTOR_BYTES = 512;
export const DIGEST_BYTES = 32;

/** "MRS1" read as a little-endian u32. The last byte names this layout. */
const MAGIC = 0x3153524d;

export function hasSnapshotMagic(start: Uint8Array): boolean {
  return start.length >= 4 && new DataView(start.buffer, start.byteOffset).getUint32(0, true) === MAGIC;
}

/** Length of the file of an image. */
export function fileBytes(imageBytes: number): number {
  return SNAPSHOT_HEADER_BYTES + imageBytes + CHECKSUM_BYTES * Math.ceil(imageBytes / BLOCK_BYTES);
}

/** Length of a file with zeros and digest after the blocks. */
export function sealedBytes(imageBytes: number): number {
  return Math.ceil(fileBytes(imageBytes) / SECTOR_BYTES) * SECTOR_BYTES + DIGEST_BYTES;
}

/** Where in the file a block begins. */
export function blockOffset(block: number): number {
  return SNAPSHOT_HEADER_BYTES + block * BLOCK_STRIDE;
}

export function encodeHeader({ index, term, bytes }: SnapshotInfo): Uint8Array {
  const header = new Uint8Array(SNAPSHOT_HEADER_BYTES);
  const view = new DataView(header.buffer);
  view.setUint32(0, MAGIC, true);
  putInteger(view, 8, index);
  putInteger(view, 16, term);
  putInteger(view, 24, bytes);
  view.setUint32(32, BLOCK_BYTES, true);
  view.setUint32(4, crc32c(header.subarray(8)), true);
  return header;
}

/** The error for a damaged snapshot. The remedy depends on the other files, so the caller adds the hint. */
export function damage(file: string, offset: number, what: string): DamageError {
  return new DamageError(`${file} is damaged at byte ${offset}: ${what}`, file, offset);
}

/**
 * Reads a header; `size` is the file's length.
 * @throws StorageError if it is damaged
 */
export function decodeHeader(header: Uint8Array, size: number, index: number | undefined, file: string): SnapshotInfo {
  if (header.length < SNAPSHOT_HEADER_BYTES) throw damage(file, header.length, "it ends inside its header");
  const view = new DataView(header.buffer, header.byteOffset, header.byteLength);
  if (view.getUint32(0, true) !== MAGIC) throw damage(file, 0, "it is not a snapshot, or has another format");
  if (view.getUint32(4, true) !== crc32c(header.subarray(8))) throw damage(file, 4, "the header's checksum is wrong");
  const info = { index: getInteger(view, 8), term: getInteger(view, 16), bytes: getInteger(view, 24) };
  if (index !== undefined && info.index !== index) {
    throw damage(file, 8, `it is the snapshot of index ${info.index} under a wrong name`);
  }
  if (view.getUint32(32, true) !== BLOCK_BYTES) throw damage(file, 32, "its blocks have another size");
  const expected = fileBytes(info.bytes);
  const isSealed = index === undefined && size === sealedBytes(info.bytes);
  if (size !== expected && !isSealed)
    throw damage(file, Math.min(size, expected), `it has ${size} bytes but should have ${expected}`);
  return info;
}

export function blockChecksum(position: EntryPosition, block: number, bytes: Uint8Array): number {
  const seed = new Uint8Array(24);
  const view = new DataView(seed.buffer);
  putInteger(view, 0, position.index);
  putInteger(view, 8, position.term);
  putInteger(view, 16, block);
  return crc32c(bytes, crc32c(seed));
}
