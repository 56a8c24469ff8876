/**
 * Replaces all segments of a log with new ones, in one durable step.
 *
 * The first new segment is a base: its header names no previous length, so recovery ignores every segment before it. It gets its name
 * last. Until then it has a suffix, and recovery ignores every segment after it. The result is an ordinary log.
 */

import type { LogBase } from "../../traits/repair.js";
import { withDescriptor } from "../fs/descriptors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import { Batch } from "./batch.js";
import { encodeMark, encodeSegmentHeader, SEGMENT_HEADER_BYTES } from "./format.js";
import { LogState } from "./log-state.js";
import { createSegment, listSegments, PENDING_BASE, Segment, segmentFile } from "./segment.js";

/** Bytes written at a time. */
const WRITE_BYTES = 256 * 1024;

export interface RewriteOptions {
  readonly fs: FileSystem;
  readonly directory: string;
  readonly segmentBytes: number;
  readonly random: () => number;
  /** The format version to write, if it is not that of a single node. */
  readonly version?: number | undefined;
}

export class Rewrite {
  /** The new segments. */
  readonly segments: Segment[] = [];
  readonly #options: RewriteOptions;
  readonly #number: number;
  readonly #state = new LogState();
  #file: WalFile | undefined;

  /** @param number of the first new segment, above all existing ones */
  constructor(options: RewriteOptions, number: number) {
    this.#options = options;
    this.#number = number;
  }

  /** Writes the new segments durably. The old ones are still the log. */
  async write(
    base: LogBase & Partial<Pick<LogState, "known">>,
    entries: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<void> {
    const state = this.#state;
    // A log without a hard state stays so, because the header of the writer's next segment must continue these.
    if (base.known !== false) state.setHardState(base.term, base.vote);
    state.compact(base.compacted);
    const batch = new Batch();
    let last = state.last;
    try {
      await this.#begin();
      for await (const run of entries) {
        last += batch.addEntries(last + 1, run);
        if (batch.end >= Math.min(WRITE_BYTES, this.#options.segmentBytes / 2)) await this.#append(batch, last);
      }
      if (batch.end > 0) await this.#append(batch, last);
      // No later segment shows yet that the last record is not torn.
      const { end, salt } = this.segments.at(-1) as Segment;
      await this.#file?.write(encodeMark(salt, end), end);
      await this.#file?.sync();
    } finally {
      this.#close();
    }
  }

  /** Makes the new segments the log. */
  async commit(): Promise<void> {
    const { directory, fs } = this.#options;
    const name = segmentFile(directory, this.#number);
    fs.rename(name + PENDING_BASE, name);
    await fs.syncFolder(directory);
  }

  async #begin(): Promise<void> {
    const { directory, fs, random, version } = this.#options;
    const previous = this.segments.at(-1);
    const segment = new Segment(directory, this.#number + this.segments.length, random());
    const header = {
      number: segment.number,
      salt: segment.salt,
      previousLength: previous?.end ?? 0,
      state: this.#state,
      version,
    };
    this.segments.push(segment);
    if (previous !== undefined) {
      await this.#file?.sync();
      this.#close();
      this.#file = await createSegment(fs, directory, header);
      return;
    }
    this.#file = fs.open(segment.file + PENDING_BASE, "create");
    await this.#file.write(encodeSegmentHeader(header), 0);
    await fs.syncFolder(directory);
  }

  /** @param last the index of the batch's last entry */
  async #append(batch: Batch, last: number): Promise<void> {
    const { end } = this.segments.at(-1) as Segment;
    if (end > SEGMENT_HEADER_BYTES && end + batch.end > this.#options.segmentBytes) await this.#begin();
    const segment = this.segments.at(-1) as Segment;
    batch.seal(segment.salt, segment.end, segment.end);
    await this.#file?.write(batch.bytes.subarray(0, batch.end), segment.end);
    segment.adopt(batch, segment.end);
    this.#state.last = last;
    batch.reset();
  }

  #close(): void {
    const file = this.#file;
    this.#file = undefined;
    file?.close();
  }
}

/** Removes the files of a rewrite that was not committed. Its base goes last, because that one hides the others. */
export async function discardRewrite(fs: FileSystem, directory: string): Promise<void> {
  const { pending } = await withDescriptor(fs, () => listSegments(fs, directory));
  for (const name of pending) {
    await fs.remove(name);
    await fs.syncFolder(directory);
  }
}
