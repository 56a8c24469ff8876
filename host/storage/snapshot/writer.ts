/**
 * Writes the file of one snapshot, under a temporary name until all of it is durable, and then renames it. Existing
 * files are not touched before that one step.
 */

import { invariant } from "../../base/invariant.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import { DiskQueue } from "./disk-queue.js";
import {
  BLOCK_BYTES,
  BLOCK_STRIDE,
  blockChecksum,
  blockOffset,
  CHECKSUM_BYTES,
  encodeHeader,
  fileBytes,
  SNAPSHOT_HEADER_BYTES,
} from "./format.js";
import type { SnapshotInfo, SnapshotWriter } from "./store.js";

/** Blocks written at a time: about 1 MiB. */
const BLOCKS_PER_WRITE = 16;

export interface FileNames {
  readonly directory: string;
  /** The file's name until the snapshot is committed. */
  readonly partial: string;
  readonly final: string;
}

export class FileWriter implements SnapshotWriter {
  waiting = 0;
  private file: WalFile | undefined;
  /** The promise of the last queued operation. Operations run one after the other. */
  private tail: Promise<void> = Promise.resolve();
  /** The blocks that wait to be written. The buffer grows when the first block is full. */
  private buffer = new Uint8Array(BLOCK_STRIDE);
  /** Where the block that is being filled begins in `buffer`. */
  private blockStart = 0;
  /** The number of image bytes in the block that is being filled. */
  private filled = 0;
  /** The number of the block that is being filled. */
  private block = 0;
  /** Where `buffer` goes in the file. */
  private offset = SNAPSHOT_HEADER_BYTES;
  private ended = false;

  constructor(
    private readonly fs: FileSystem,
    private readonly names: FileNames,
    private readonly position: EntryPosition,
    private readonly onEnd: (writer: FileWriter) => void,
    private readonly beforeRename?: () => void,
    private readonly queue = new DiskQueue(),
  ) {}

  write(bytes: Uint8Array): Promise<void> {
    const copy = new Uint8Array(bytes);
    this.waiting += copy.length;
    return this.enqueue(async () => {
      await this.append(copy);
      this.waiting -= copy.length;
    });
  }

  async commit(): Promise<SnapshotInfo> {
    const { index, term } = this.position;
    const { final, directory, partial } = this.names;
    let bytes = 0;
    const complete = async () => {
      bytes = this.block * BLOCK_BYTES + this.filled;
      if (this.filled > 0) this.seal();
      invariant(this.offset + this.blockStart === fileBytes(bytes), "a snapshot's file is as long as its header says");
      const file = this.opened();
      await file.write(this.buffer.subarray(0, this.blockStart), this.offset);
      await file.write(encodeHeader({ index, term, bytes }), 0);
      await file.sync();
      this.closeFile();
      this.beforeRename?.();
      this.fs.rename(partial, final);
      await this.fs.syncFolder(directory);
    };
    await this.enqueue(() => this.onDisk(complete));
    this.end();
    return { index, term, bytes };
  }

  async abort(): Promise<void> {
    if (this.ended) return;
    this.end();
    // Callers have got any error already. The next start removes the files that a failure leaves.
    await this.tail.catch(() => undefined);
    try {
      this.closeFile();
      await this.fs.remove(this.names.partial);
    } catch {
      return;
    }
  }

  private end(): void {
    this.ended = true;
    this.onEnd(this);
  }

  /** Runs this after all earlier calls, unless one of them failed or the image was discarded. */
  private enqueue(action: () => Promise<void>): Promise<void> {
    this.tail = this.tail.then(() => this.unlessEnded(action));
    // Reported to a waiting caller, and again by every later call.
    this.tail.catch(() => undefined);
    return this.tail;
  }

  /** Runs an action that waits for the disk, once the queue admits it. */
  private onDisk(action: () => Promise<void>): Promise<void> {
    return this.queue.run(() => this.unlessEnded(action));
  }

  private unlessEnded(action: () => Promise<void>): Promise<void> {
    if (this.ended) throw new Error("the image was discarded");
    return action();
  }

  private opened(): WalFile {
    this.file ??= this.fs.open(this.names.partial, "create");
    return this.file;
  }

  private closeFile(): void {
    const { file } = this;
    this.file = undefined;
    file?.close();
  }

  private async append(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const length = Math.min(BLOCK_BYTES - this.filled, bytes.length - at);
      this.buffer.set(bytes.subarray(at, at + length), this.blockStart + CHECKSUM_BYTES + this.filled);
      this.filled += length;
      at += length;
      if (this.filled < BLOCK_BYTES) continue;
      this.seal();
      this.block++;
      this.filled = 0;
      if (this.block === 1) this.grow();
      if (this.blockStart === this.buffer.length) await this.onDisk(() => this.writeBuffer());
    }
  }

  private grow(): void {
    const first = this.buffer;
    this.buffer = new Uint8Array(BLOCKS_PER_WRITE * BLOCK_STRIDE);
    this.buffer.set(first);
  }

  /** Adds the checksum to the block that was being filled. */
  private seal(): void {
    const from = this.blockStart + CHECKSUM_BYTES;
    const end = from + this.filled;
    const checksum = blockChecksum(this.position, this.block, this.buffer.subarray(from, end));
    new DataView(this.buffer.buffer).setUint32(this.blockStart, checksum, true);
    this.blockStart = end;
  }

  private async writeBuffer(): Promise<void> {
    const file = this.opened();
    await file.write(this.buffer, this.offset);
    this.offset += this.buffer.length;
    invariant(this.offset === blockOffset(this.block), "each block of a snapshot lies where a reader expects it");
    this.blockStart = 0;
    // If the disk had all of a large snapshot left to write at the end, the log would have to wait for it.
    await file.sync();
  }
}
