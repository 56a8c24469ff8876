/** Reads the segments of an open log through, a slice at a time, so that damage is found while other copies exist. */

import { DamageError, StorageError } from "../../traits/storage.js";
import { openStored } from "../fs/bad-sectors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import { damage } from "./errors.js";
import { FileWindow, locateRecord, WINDOW_BYTES } from "./file-window.js";
import { decodeSegmentHeader, recordSize, SEGMENT_HEADER_BYTES } from "./format.js";
import type { Log } from "./log.js";
import type { Segment } from "./segment.js";

export class Scrubber {
  readonly #window: FileWindow;
  /** The segment and the offset at which the pass continues. */
  #number = 0;
  #offset = 0;

  /** @param found receives the damage, and an index of the record if that holds entries */
  constructor(
    private readonly fs: FileSystem,
    private readonly log: Log,
    private readonly found: (error: DamageError, index?: number) => void,
  ) {
    this.#window = new FileWindow(fs.sectorBytes);
  }

  /** @returns whether the pass is complete; the next call begins another one */
  async scrub(bytes: number): Promise<boolean> {
    for (let left = bytes; left > 0; ) {
      const segment = this.log.index.segments.find(({ number }) => number >= this.#number);
      if (segment === undefined) {
        this.#number = 0;
        return true;
      }
      const from = segment.number === this.#number ? this.#offset : 0;
      await this.fs.prefetch?.(segment.file, from, reachOf(segment, from + left) - from);
      if (!this.log.index.segments.includes(segment)) continue;
      const reached = this.#verify(segment, from, Math.min(segment.durable, from + left));
      left -= reached - from;
      const isDone = reached >= segment.durable;
      this.#number = segment.number + Number(isDone);
      this.#offset = isDone ? 0 : reached;
    }
    return false;
  }

  /**
   * Verifies the records that begin in [from, to).
   * @returns the offset after them
   */
  #verify(segment: Segment, from: number, to: number): number {
    let file: WalFile | undefined;
    try {
      // Without a file, the window finds nothing, and every record is reported.
      file = attempt(() => openStored(this.fs, segment.file), DamageError);
      this.#window.use(file);
      if (from === 0) this.#verifyHeader(segment);
      let offset = Math.max(from, SEGMENT_HEADER_BYTES);
      while (offset < to) offset = this.#verifyRecord(segment, offset);
      return offset;
    } finally {
      this.#window.use(undefined);
      attempt(() => file?.close(), StorageError);
    }
  }

  #verifyHeader({ durable, file, salt }: Segment): void {
    const header = attempt(
      () => decodeSegmentHeader(this.#window.copy(0, SEGMENT_HEADER_BYTES, durable), file),
      StorageError,
    );
    if (header?.salt !== salt) this.found(damage(file, 0, "the segment header is bad or cannot be read"));
  }

  /** @returns the offset of the next record that can be found */
  #verifyRecord({ durable, file, index, salt }: Segment, offset: number): number {
    const at = attempt(() => locateRecord(this.#window, offset, durable, salt), StorageError) ?? -1;
    if (at >= 0) return offset + recordSize(this.#window.view, at);
    const slot = index.findOffset(offset);
    const hasEntries = slot < index.count && index.offset(slot) === offset;
    const reason = this.#window.explain(offset, "a record is bad or cannot be read");
    this.found(damage(file, offset, reason), hasEntries ? index.first(slot) : undefined);
    const next = slot + Number(hasEntries);
    return next < index.count ? index.offset(next) : durable;
  }
}

/** The end of what verifying up to an offset reads: the rest of the record there, and a window. */
function reachOf({ durable, index }: Segment, offset: number): number {
  const slot = index.findOffset(offset);
  return Math.min(durable, (slot < index.count ? index.offset(slot) : durable) + WINDOW_BYTES);
}

/** Runs a read; undefined after an `expected` error. An unreadable file is as lost as one with wrong bytes. */
function attempt<T>(read: () => T, expected: typeof StorageError): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof expected) return undefined;
    throw error;
  }
}
