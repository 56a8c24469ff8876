/** A segment, which is one file of the log: its name, how it is created, and what memory holds of it. */

import { invariant } from "../../base/invariant.js";
import { withDescriptor } from "../fs/descriptors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import type { Batch } from "./batch.js";
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES, type SegmentHeader } from "./format.js";
import { RecordIndex } from "./record-index.js";

const NAME = /^wal-(\d{10})\.log$/;
/** The suffix of a segment whose header may not be durable yet. */
const UNFINISHED = ".new";
/** The suffix of a rewrite's first segment until the rewrite is committed. */
export const PENDING_BASE = ".repair";

export function segmentFile(directory: string, number: number): string {
  return `${directory}/wal-${String(number).padStart(10, "0")}.log`;
}

/** The number of the segment with this file name; undefined for any other file. */
export function segmentNumber(name: string): number | undefined {
  const digits = NAME.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Whether this is the name of a segment, also of an uncommitted rewrite. */
export function isSegmentFile(name: string): boolean {
  return segmentNumber(name.endsWith(PENDING_BASE) ? name.slice(0, -PENDING_BASE.length) : name) !== undefined;
}

/** Whether this is the name of a segment that a crash left unfinished. Nothing in it was ever relied upon. */
export function isUnfinishedSegment(name: string): boolean {
  return name.endsWith(UNFINISHED) && segmentNumber(name.slice(0, -UNFINISHED.length)) !== undefined;
}

/** The numbers of the log's segments in ascending order, and the files of an uncommitted rewrite with its base last. */
export function listSegments(fs: FileSystem, directory: string): { numbers: number[]; pending: string[] } {
  const names = fs.list(directory);
  const numbersOf = (some: readonly string[]) =>
    some.flatMap((name) => segmentNumber(name) ?? []).sort((a, b) => a - b);
  const all = numbersOf(names);
  const bases = numbersOf(
    names.flatMap((name) => (name.endsWith(PENDING_BASE) ? name.slice(0, -PENDING_BASE.length) : [])),
  );
  const limit = bases[0] ?? Number.POSITIVE_INFINITY;
  const pending = all.filter((number) => number > limit).map((number) => segmentFile(directory, number));
  pending.push(...bases.map((number) => segmentFile(directory, number) + PENDING_BASE));
  return { numbers: all.filter((number) => number <= limit), pending };
}

export class Segment {
  readonly file: string;
  /** The records that hold entries of the log; offsets count from the start of the file. */
  readonly index = new RecordIndex();
  /** Index of the highest entry ever written to this segment, even if it was truncated later; 0 if there is none. */
  highest = 0;
  /** Where the next record will be written. */
  end = SEGMENT_HEADER_BYTES;
  /** Everything below this offset is durable; at most `end`. */
  durable = SEGMENT_HEADER_BYTES;

  constructor(
    private readonly directory: string,
    readonly number: number,
    readonly salt: number,
  ) {
    this.file = segmentFile(directory, number);
  }

  /** Takes the records of a batch that is durable at `offset`. */
  adopt({ end, highest, index }: Batch, offset: number): void {
    const { newest } = this.index;
    invariant(index.count === 0 || newest === undefined || index.first(0) === newest + 1, "indexes are contiguous");
    invariant(highest >= (index.newest ?? 0), "a segment knows its highest index, which decides when it is removed");
    this.end = offset + end;
    this.durable = this.end;
    this.highest = Math.max(this.highest, highest);
    for (let slot = 0; slot < index.count; slot++) this.index.push(index.first(slot), offset + index.offset(slot));
  }

  /** A copy for reading, which later truncations do not change. */
  clone(): Segment {
    const copy = new Segment(this.directory, this.number, this.salt);
    copy.durable = this.durable;
    copy.index.copyFrom(this.index);
    return copy;
  }
}

/**
 * Creates a segment, and replaces one with the same number if there is one. It gets its name when its header is
 * durable, and the promise resolves when the name is durable.
 */
export async function createSegment(fs: FileSystem, directory: string, header: SegmentHeader): Promise<WalFile> {
  const name = segmentFile(directory, header.number);
  const file = await withDescriptor(fs, () => fs.open(name + UNFINISHED, "create"));
  try {
    await file.write(encodeSegmentHeader(header), 0);
    await file.sync();
  } finally {
    file.close();
  }
  fs.rename(name + UNFINISHED, name);
  await fs.syncFolder(directory);
  return withDescriptor(fs, () => fs.open(name, "update"));
}
