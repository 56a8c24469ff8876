/** One snapshot's file, open for reading. Every read verifies the checksums. */

import { describeBadSector, openStored, readSectors } from "../fs/bad-sectors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import {
  BLOCK_BYTES,
  BLOCK_STRIDE,
  blockChecksum,
  blockOffset,
  CHECKSUM_BYTES,
  damage,
  decodeHeader,
  SNAPSHOT_HEADER_BYTES,
} from "./format.js";
import type { SnapshotInfo } from "./store.js";

/** Blocks that are read at a time: about 1 MiB. */
const BLOCKS_PER_READ = 16;

export class SnapshotFile {
  #scratch: Uint8Array | undefined;

  private constructor(
    readonly name: string,
    readonly info: SnapshotInfo,
    private readonly file: WalFile,
  ) {}

  /**
   * @param index the index in the file's name, if it is in a store. Without it, the file is a backup of any index
   * @throws {StorageError} if it cannot be opened, or its header is damaged
   */
  static open(fs: FileSystem, name: string, index?: number): SnapshotFile {
    const file = index === undefined ? fs.open(name, "read") : openStored(fs, name);
    try {
      const header = new Uint8Array(SNAPSHOT_HEADER_BYTES);
      const length = readAll(file, name, header, 0);
      return new SnapshotFile(name, decodeHeader(header.subarray(0, length), file.size(), index, name), file);
    } catch (error) {
      file.close();
      throw error;
    }
  }

  close(): void {
    this.file.close();
  }

  /**
   * Copies bytes of the image from `offset` on into `into`.
   * @returns how many; fewer than fit only where the image ends
   * @throws {StorageError} if they are damaged
   */
  read(offset: number, into: Uint8Array): number {
    const wanted = Math.min(into.length, this.info.bytes - offset);
    let done = 0;
    while (done < wanted) done += this.#readBlocks(offset + done, into.subarray(done, wanted));
    return done;
  }

  /** The whole image, in pieces that are each valid until the next one. */
  *pieces(): Generator<Uint8Array> {
    const piece = new Uint8Array(Math.min(BLOCKS_PER_READ * BLOCK_BYTES, this.info.bytes));
    for (let at = 0; at < this.info.bytes; at += piece.length) yield piece.subarray(0, this.read(at, piece));
  }

  /**
   * Reads the blocks from the one that holds `offset` on, as many as the scratch buffer takes, and copies what belongs
   * into `into`.
   * @returns how many bytes, at least one
   */
  #readBlocks(offset: number, into: Uint8Array): number {
    const { file, info, name } = this;
    this.#scratch ??= new Uint8Array(Math.min(BLOCKS_PER_READ, Math.ceil(info.bytes / BLOCK_BYTES)) * BLOCK_STRIDE);
    const first = Math.floor(offset / BLOCK_BYTES);
    const last = Math.min(Math.floor((offset + into.length - 1) / BLOCK_BYTES), first + BLOCKS_PER_READ - 1);
    const end = Math.min(blockOffset(last + 1), blockOffset(last) + CHECKSUM_BYTES + info.bytes - last * BLOCK_BYTES);
    const bytes = this.#scratch.subarray(0, end - blockOffset(first));
    if (readAll(file, name, bytes, blockOffset(first)) < bytes.length)
      throw damage(name, blockOffset(first), "it ends too early");
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let copied = 0;
    for (let block = first; block <= last; block++) {
      const at = (block - first) * BLOCK_STRIDE;
      const body = bytes.subarray(at + CHECKSUM_BYTES, at + BLOCK_STRIDE);
      if (view.getUint32(at, true) !== blockChecksum(info, block, body)) {
        throw damage(name, blockOffset(block), "the checksum of a block is wrong");
      }
      const skip = block === first ? offset - first * BLOCK_BYTES : 0;
      const piece = body.subarray(skip, skip + into.length - copied);
      into.set(piece, copied);
      copied += piece.length;
    }
    return copied;
  }
}

/**
 * Like {@link WalFile.read}.
 * @throws {DamageError} if a sector is unreadable
 */
function readAll(file: WalFile, name: string, into: Uint8Array, at: number): number {
  const { badSectors, length } = readSectors(file, into, at);
  if (badSectors[0] !== undefined) throw damage(name, badSectors[0], describeBadSector(badSectors[0]));
  return length;
}
