/**
 * Reads entries back, from the segments' files or from the batches that have not reached them. A whole record is
 * checked each time it is read from a file.
 */

import { lacksDescriptor } from "../../base/fs-errors.js";
import { entriesIn, entrySizeAt } from "../../core/entry.js";
import { DamageError, type EntryRun, StorageError } from "../../traits/storage.js";
import { openStored } from "../fs/bad-sectors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import { both, type Prefetcher } from "../fs/prefetcher.js";
import { Batch } from "./batch.js";
import { damage } from "./errors.js";
import { FileWindow, locateRecord, WINDOW_BYTES } from "./file-window.js";
import { RECORD_HEADER_BYTES } from "./format.js";
import type { Log } from "./log.js";
import type { RecordLocation } from "./log-index.js";
import { readLocation } from "./recovery/corrupt-record.js";
import type { Segment } from "./segment.js";

/** The limit of a record that several entries share. Such records are read, and never written. */
const SHARED_RECORD_BYTES = 64 * 1024;

/** Entries in memory: `count` of them from index `first` on, in bytes[from, to). */
interface Entries {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
  readonly count: number;
}

export class LogReader {
  private readonly window: FileWindow;
  /** The segment of `file` and `window`. Only one is open at a time, because reads are mostly sequential. */
  private segment: Segment | undefined;
  private file: WalFile | undefined;

  constructor(
    private readonly fs: FileSystem,
    private readonly log: Log,
  ) {
    this.window = new FileWindow(fs.sectorBytes);
  }

  /**
   * Copies up to `count` entries, starting with `index`, which is in the log, as many as fit. Throws a StorageError if
   * they cannot be read.
   * @returns the bytes copied.
   */
  read(index: number, count: number, into: Uint8Array): number {
    const end = Math.min(index + count, this.log.state.last + 1);
    let copied = 0;
    for (let next = index; next < end; ) {
      let entries: Entries;
      try {
        entries = this.load(next, end - next, into.length - copied);
      } catch (error) {
        // So damage is always that of the first entry.
        if (copied > 0 && error instanceof DamageError) break;
        throw error;
      }
      if (entries.count === 0) break;
      into.set(entries.bytes.subarray(entries.from, entries.to), copied);
      copied += entries.to - entries.from;
      next += entries.count;
    }
    if (copied === 0) throw new Error(`read of entry ${index}: it does not fit into ${into.length} bytes`);
    return copied;
  }

  /** Up to `length` bytes of a segment from the entry at `index` on, without a check of its record. Empty if they cannot be read. */
  readUnverified(index: number, length: number): Uint8Array {
    const { first, offset, source } = this.log.index.find(index, this.log.state.last);
    if (source instanceof Batch) return new Uint8Array(0);
    const size = length + (index > first ? SHARED_RECORD_BYTES : 0);
    try {
      const bytes = readLocation(this.fs, { file: source.file, offset: offset + RECORD_HEADER_BYTES, size });
      const skipped = [...entriesIn(bytes)].slice(0, index - first);
      const from = skipped.reduce((sum, entry) => sum + entry.length, 0);
      return bytes.subarray(from, skipped.length < index - first ? from : from + length);
    } catch (error) {
      if (error instanceof StorageError && !lacksDescriptor(error)) return new Uint8Array(0);
      throw error;
    }
  }

  /** Fetches what {@link read} needs from the files for `length` bytes from `index` on, which is in the log. */
  prefetch(index: number, length: number, prefetcher: Prefetcher): Promise<void> | undefined {
    const { index: records, state } = this.log;
    const { last, offset, source } = records.find(index, state.last);
    if (source instanceof Batch) return undefined;
    // A record is read whole, and the entry may be at its end.
    const after = last < state.last ? records.find(last + 1, state.last) : undefined;
    const end = (after?.source === source ? after.offset : source.durable) + length + WINDOW_BYTES;
    const here = prefetcher.need(source.file, offset, Math.min(end, source.durable) - offset);
    const next = end > source.durable ? records.segments[records.segments.indexOf(source) + 1] : undefined;
    return next === undefined ? here : both(here, prefetcher.need(next.file, 0, end - source.durable));
  }

  /** The log from an index on, or all of it, a record at a time. */
  *runs(from = this.log.state.compacted + 1): Generator<EntryRun> {
    for (let next = from; next <= this.log.state.last; ) {
      const { bytes, from, to, count } = this.load(next, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
      yield { first: next, bytes: bytes.subarray(from, to) };
      next += count;
    }
  }

  /** The encoded entries of the whole log, a record at a time. */
  *entries(): Generator<Uint8Array> {
    for (const { bytes } of this.runs()) yield bytes;
  }

  /** Closes the file of this segment, which will be removed. */
  forget(segment: Segment): void {
    if (segment === this.segment) this.close();
  }

  close(): void {
    const file = this.file;
    this.window.use(undefined);
    this.segment = undefined;
    this.file = undefined;
    file?.close();
  }

  /** The entries in one record from `index` on: at most `count` of them, and as many as fit `limit` bytes. */
  private load(index: number, count: number, limit: number): Entries {
    const patch = this.log.patches.get(index);
    if (patch !== undefined) return { bytes: patch, from: 0, to: patch.length, count: Number(patch.length <= limit) };
    const record = this.log.index.find(index, this.log.state.last);
    const { source, offset } = record;
    if (source instanceof Batch) return walk(record, source.bytes, source.view, offset, index, count, limit);
    const at = this.loadRecord(source, offset);
    return walk(record, this.window.bytes, this.window.view, at, index, count, limit);
  }

  /** @returns the position of the record in the window. */
  private loadRecord(segment: Segment, offset: number): number {
    if (segment !== this.segment) {
      this.close();
      this.file = openStored(this.fs, segment.file);
      this.segment = segment;
      this.window.use(this.file);
    }
    const at = locateRecord(this.window, offset, segment.durable, segment.salt);
    if (at >= 0) return at;
    const reason = this.window.explain(offset, "the checksum of a record, which was right before, is wrong");
    throw damage(segment.file, offset, reason);
  }
}

/** Finds the entries from `index` on in the record at `at`, whose checksum is right and whose entries are complete. */
function walk(
  record: RecordLocation,
  bytes: Uint8Array,
  view: DataView,
  at: number,
  index: number,
  count: number,
  limit: number,
): Entries {
  let from = at + RECORD_HEADER_BYTES;
  for (let skipped = record.first; skipped < index; skipped++) from += entrySizeAt(view, from);
  let to = from;
  let taken = 0;
  while (taken < count && index + taken <= record.last) {
    const end = to + entrySizeAt(view, to);
    if (end - from > limit) break;
    to = end;
    taken++;
  }
  return { bytes, from, to, count: taken };
}
