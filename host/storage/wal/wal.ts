/**
 * Storage on disk: a write-ahead log of segments (format.ts) with group commit (writer.ts), a recovery that
 * distinguishes a torn tail from damage (recovery.ts, tail.ts), and a lock on the folder (../lock/).
 * docs/adr/R11-storage-durability.md explains the decisions.
 *
 * Memory: two batches, each at most what the caller writes during one sync (batch.ts); 8 bytes per record for the
 * index; and for reading, one window of 256 KiB, or of the largest record if that is larger.
 */

import { randomBytes } from "node:crypto";
import { expectObject, expectText } from "../../base/checks.js";
import type { HardState, OwnerNote, Recovered, Storage, StorageEvents } from "../../traits/storage.js";
import { READ_COMPACTED, READ_FAILED, StorageError } from "../../traits/storage.js";
import type { LockWaiting } from "../lock/folder-lock.js";
import { Prefetcher } from "../prefetcher.js";
import { CheckedFileSystem, type WalStats } from "./checked-file-system.js";
import type { FileSystem, FolderLock } from "./file-system.js";
import { SEGMENT_HEADER_BYTES } from "./format.js";
import { Log } from "./log.js";
import { LogIndex } from "./log-index.js";
import { LogState } from "./log-state.js";
import { NodeFileSystem } from "./node-file-system.js";
import { OwnerFile } from "./owner-file.js";
import { LogReader } from "./reader.js";
import { type RecoveredLog, recover, settle, type TornTail } from "./recovery.js";
import { isUnfinishedSegment } from "./segment.js";
import { Writer } from "./writer.js";

export type { WalStats } from "./checked-file-system.js";
export type { TornTail } from "./recovery.js";

export const DEFAULT_SEGMENT_BYTES = 64 * 1024 * 1024;
/** Room for a segment's header and a few records. */
export const MIN_SEGMENT_BYTES = 256;
/** Offsets in a segment have 32 bits, and a batch may be added to a full segment. */
export const MAX_SEGMENT_BYTES = 1024 * 1024 * 1024;

export interface WalOptions {
  /** The log's folder; created if it does not exist. */
  readonly folder: string;
  /** A segment is closed before it would grow beyond this; MIN_SEGMENT_BYTES to MAX_SEGMENT_BYTES. */
  readonly segmentBytes?: number;
  readonly fileSystem?: FileSystem;
  /** The lock of a folder that the caller has locked and will release. By default the storage takes a lock of its
   * own. */
  readonly lock?: FolderLock;
  /** How to wait for a folder that a node in another container, or on another host, still uses. */
  readonly waiting?: LockWaiting;
  /** Whether a node notes in `owner.json` whose log this is; true by default. */
  readonly notesOwner?: boolean;
  /** Draws a random u32. Simulations replace it to be repeatable. */
  readonly random?: () => number;
  /** Called if recovery had to cut off a torn tail. Nothing that was reported durable is lost by that. */
  readonly onNotice?: (notice: TornTail) => void;
  /** Told how long it took to write and sync each batch, in ms. */
  readonly onSync?: (duration: number) => void;
}

/** What exists only while the storage is open. */
interface Parts {
  readonly log: Log;
  readonly writer: Writer;
  readonly reader: LogReader;
  readonly lock: FolderLock;
}

export class WalStorage implements Storage {
  readonly owner: OwnerNote | undefined;
  private readonly folder: string;
  private readonly segmentBytes: number;
  private readonly held: FolderLock | undefined;
  private readonly random: () => number;
  private readonly onNotice: (notice: TornTail) => void;
  private readonly fs: CheckedFileSystem;
  private readonly prefetcher: Prefetcher;
  private parts: Parts | undefined;
  private closing = false;

  constructor(options: WalOptions) {
    expectObject("the options object of a log", options);
    expectText("folder", options.folder);
    this.folder = options.folder;
    this.segmentBytes = checkSegmentBytes(options.segmentBytes ?? DEFAULT_SEGMENT_BYTES);
    this.held = options.lock;
    this.random = options.random ?? (() => randomBytes(4).readUInt32LE());
    this.onNotice = options.onNotice ?? (() => undefined);
    const inner = options.fileSystem ?? new NodeFileSystem(options.waiting);
    // A node whose log fails has stopped.
    this.fs = new CheckedFileSystem(inner, options.onSync, "start the node again");
    this.prefetcher = new Prefetcher(inner);
    this.owner = options.notesOwner === false ? undefined : new OwnerFile(options.folder, inner);
  }

  get written(): number {
    return this.parts?.log.written ?? 0;
  }

  get durable(): number {
    return this.parts?.writer.durable ?? 0;
  }

  /** Disk operations since this object was created. */
  get stats(): WalStats {
    return this.fs.stats;
  }

  async open(events: StorageEvents): Promise<Recovered> {
    if (this.parts !== undefined) throw new Error("the storage is already open");
    await this.fs.makeFolder(this.folder);
    const lock = this.held ?? (await this.fs.lockWhenFree(this.folder));
    try {
      const parts = await this.start(events, lock);
      this.parts = parts;
      const { state } = parts.log;
      const { compacted, hardState, lastIndex } = state;
      const entriesFrom = (index: number) => this.runs(parts.log, index);
      const entries = { [Symbol.iterator]: () => entriesFrom(compacted + 1) };
      return { hardState, compacted, entries, entriesFrom, lastIndex };
    } catch (error) {
      this.release(lock);
      throw error;
    }
  }

  writeHardState(state: HardState): void {
    this.writable().writeHardState(state.term, state.vote);
  }

  truncate(from: number): void {
    this.writable().truncate(from);
  }

  append(first: number, entries: Uint8Array): void {
    this.writable().append(first, entries);
  }

  compact(index: number): void {
    this.writable().compact(index);
  }

  read(index: number, count: number, into: Uint8Array): number {
    const { log, writer, reader } = this.openParts();
    if (writer.failure !== undefined) return READ_FAILED;
    if (index <= log.state.compacted) return READ_COMPACTED;
    if (index > log.state.last) throw new Error(`read of entry ${index}, after last index ${log.state.last}`);
    try {
      return reader.read(index, count, into);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      writer.fail(error);
      return READ_FAILED;
    }
  }

  prefetch(index: number, length: number): Promise<void> | undefined {
    const { log, reader } = this.openParts();
    const isThere = index > log.state.compacted && index <= log.state.last;
    return isThere ? reader.prefetch(index, length, this.prefetcher) : undefined;
  }

  sync(): void {
    this.openParts().writer.sync();
  }

  /** Resolves even if pending writes could not be made durable: that has been reported as failed. */
  async close(): Promise<void> {
    if (this.parts === undefined || this.closing) return;
    const { writer, reader, lock } = this.parts;
    this.closing = true;
    try {
      await writer.close();
      reader.close();
    } catch (error) {
      writer.fail(error);
    } finally {
      this.release(lock);
      this.parts = undefined;
      this.closing = false;
    }
  }

  /** Unless somebody else releases it. */
  private release(lock: FolderLock): void {
    if (lock !== this.held) lock.release();
  }

  private async start(events: StorageEvents, lock: FolderLock): Promise<Parts> {
    const recovered = await recover(this.fs, this.folder);
    // Reading a long log takes a while. From here on, the folder is changed.
    if (lock.confirm !== undefined) await lock.confirm();
    if (recovered !== undefined) {
      await settle(this.fs, recovered);
      if (recovered.torn !== undefined) this.onNotice(recovered.torn);
    }
    await this.removeUnfinished();

    const log = new Log(recovered?.replay.state ?? new LogState(), recovered?.replay.index ?? new LogIndex());
    const reader = new LogReader(this.fs, log);
    const options = { fs: this.fs, folder: this.folder, segmentBytes: this.segmentBytes, random: this.random, lock };
    const writerEvents = {
      durable: (sequence: number) => events.durable(sequence),
      failed: (error: Error) => events.failed(error),
      removing: reader.forget.bind(reader),
    };
    const writer = await Writer.start(options, log, writerEvents, nextSegment(recovered));
    void lock.lost?.then((error) => writer.fail(error));
    return { log, writer, reader, lock };
  }

  private async removeUnfinished(): Promise<void> {
    for (const name of this.fs.list(this.folder).filter(isUnfinishedSegment)) {
      await this.fs.remove(`${this.folder}/${name}`);
    }
  }

  /** Iterates with its own reader, so that its runs stay valid while others read. */
  private *runs(log: Log, from: number) {
    const reader = new LogReader(this.fs, log);
    try {
      yield* reader.runs(from);
    } finally {
      reader.close();
    }
  }

  private openParts(): Parts {
    if (this.parts === undefined || this.closing) throw new Error("the storage is not open");
    return this.parts;
  }

  private writable(): Log {
    const { log, writer } = this.openParts();
    if (writer.failure === undefined) return log;
    throw new StorageError(`the storage accepts no writes after a failure: ${writer.failure.message}`, this.folder);
  }
}

/** Where the new segment goes. It replaces a segment without records, so that repeated starts leave no files. */
function nextSegment(recovered: RecoveredLog | undefined): { number: number; previousLength: number } {
  if (recovered === undefined) return { number: 1, previousLength: 0 };
  const { last, lastHeader, replay } = recovered;
  if (last.end > SEGMENT_HEADER_BYTES) return { number: last.number + 1, previousLength: last.durable };
  replay.index.segments.pop();
  return { number: last.number, previousLength: lastHeader.previousLength };
}

function checkSegmentBytes(bytes: number): number {
  if (Number.isInteger(bytes) && bytes >= MIN_SEGMENT_BYTES && bytes <= MAX_SEGMENT_BYTES) return bytes;
  throw new StorageError(
    `a segment size of ${bytes} bytes is not possible: choose ${MIN_SEGMENT_BYTES} to ${MAX_SEGMENT_BYTES} bytes.`,
  );
}
