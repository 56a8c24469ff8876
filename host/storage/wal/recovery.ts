/**
 * Recovery: reads the segments of a folder in order and finds the log they contain, or refuses them as damaged. It
 * changes nothing before it has read and checked everything. Then `settle` repairs the end of the log. Other work
 * continues while a long log is read.
 */

import { StorageError } from "../../traits/storage.js";
import { damage } from "./errors.js";
import type { FileSystem, WalFile } from "./file-system.js";
import { FileWindow } from "./file-window.js";
import {
  decodeSegmentHeader,
  isRecordHeader,
  isRecordSound,
  RECORD_HEADER_BYTES,
  recordDurable,
  recordSize,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
} from "./format.js";
import { Replay } from "./replay.js";
import { Segment, segmentFile, segmentNumber } from "./segment.js";
import { proofOfDurability } from "./tail.js";

/** Bytes of a log that are read before other work continues: a few milliseconds, even if the records are small. */
const BYTES_PER_TURN = 256 * 1024;
/** Bytes of the last batch that are written again at a time. */
const COPY_BYTES = 256 * 1024;

/** A torn tail was cut off: bytes that were being written when the node stopped, and were never reported durable. */
export interface TornTail {
  readonly file: string;
  /** The file was cut here. */
  readonly offset: number;
  /** Number of bytes cut off. */
  readonly bytes: number;
}

/** What was found in a folder with segments. */
export interface RecoveredLog {
  readonly replay: Replay;
  readonly last: Segment;
  readonly lastHeader: SegmentHeader;
  /** Where the last batch begins, in the last segment. */
  readonly batch: number;
  readonly torn: TornTail | undefined;
}

/** @returns the log in the folder; undefined if there is no segment in it. */
export async function recover(fs: FileSystem, folder: string): Promise<RecoveredLog | undefined> {
  const headers: SegmentHeader[] = [];
  for (const number of listSegments(fs, folder))
    headers.push(await readHeader(fs, segmentFile(folder, number), number));
  const replay = new Replay();
  const window = new FileWindow();
  let recovered: RecoveredLog | undefined;
  for (const [i, header] of headers.entries()) {
    const segment = new Segment(folder, header.number, header.salt);
    const file = fs.open(segment.file, "read");
    try {
      window.use(file);
      replay.begin(segment, header.state);
      const next = headers[i + 1];
      const limit = next === undefined ? file.size() : next.previousLength;
      await fs.prefetch?.(segment.file, 0, limit);
      const { batch, end } = await scan(fs, replay, window, segment, limit);
      segment.end = end;
      segment.durable = end;
      if (next !== undefined) {
        checkWhole(segment, limit);
      } else {
        const torn = tornTail(window, segment, limit);
        recovered = { replay, last: segment, lastHeader: header, batch, torn };
      }
    } finally {
      file.close();
    }
  }
  if (recovered !== undefined) replay.finish(recovered.last.file);
  return recovered;
}

/**
 * Makes the recovered log durable, because it may have been read only from the system's cache. The last batch is
 * written again before it is synced. A failed sync leaves pages that count as clean although they never reached the
 * disk, and another sync would confirm them without a write (see writer.ts). All earlier batches were confirmed before
 * the last one was started.
 */
export async function settle(fs: FileSystem, recovered: RecoveredLog): Promise<void> {
  const { last, torn } = recovered;
  const file = fs.open(last.file, "update");
  try {
    if (torn !== undefined) file.truncate(torn.offset);
    await rewrite(file, recovered.batch, last.end);
    await file.sync();
  } finally {
    file.close();
  }
}

async function rewrite(file: WalFile, from: number, to: number): Promise<void> {
  const buffer = new Uint8Array(Math.min(COPY_BYTES, to - from));
  for (let at = from; at < to; at += buffer.length) {
    const bytes = buffer.subarray(0, file.read(buffer.subarray(0, Math.min(buffer.length, to - at)), at));
    await file.write(bytes, at);
  }
}

/** The numbers of the segments in the folder, in order and without a gap. */
function listSegments(fs: FileSystem, folder: string): number[] {
  const numbers = fs
    .list(folder)
    .map(segmentNumber)
    .filter((number) => number !== undefined)
    .sort((a, b) => a - b);
  numbers.forEach((number, i) => {
    const expected = (numbers[0] ?? 0) + i;
    if (number === expected) return;
    const file = segmentFile(folder, expected);
    const found = segmentFile(folder, number);
    throw new StorageError(`${file} is missing, although ${found} follows it. Put the file back.`, file);
  });
  return numbers;
}

async function readHeader(fs: FileSystem, name: string, number: number): Promise<SegmentHeader> {
  await fs.prefetch?.(name, 0, SEGMENT_HEADER_BYTES);
  const file = fs.open(name, "read");
  try {
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    const header = decodeSegmentHeader(bytes.subarray(0, file.read(bytes, 0)), name);
    if (header.number !== number) throw damage(name, 0, `it is segment ${header.number} under a wrong name`);
    return header;
  } finally {
    file.close();
  }
}

/** A segment that another one follows was durable up to `length`, and what lies after that was never of use. */
function checkWhole({ end, file }: Segment, length: number): void {
  if (end < length) throw damage(file, end, `a bad record, and the file was durable up to byte ${length}`);
}

/** What follows the valid records of the last segment, whose file has `size` bytes. */
function tornTail(window: FileWindow, { end, file, salt }: Segment, size: number): TornTail | undefined {
  if (end === size) return undefined;
  const proof = proofOfDurability(window, end, size, salt);
  if (proof !== undefined) {
    throw damage(file, end, `a bad record, which the record at byte ${proof} says was durable`);
  }
  return { file, offset: end, bytes: size - end };
}

/**
 * Replays the valid records below `limit`.
 * @returns where they end, and where the batch of the last one began.
 */
async function scan(
  fs: FileSystem,
  replay: Replay,
  window: FileWindow,
  segment: Segment,
  limit: number,
): Promise<{ end: number; batch: number }> {
  let batch = SEGMENT_HEADER_BYTES;
  let offset = SEGMENT_HEADER_BYTES;
  for (let turn = offset; ; ) {
    if (offset - turn >= BYTES_PER_TURN) {
      await fs.pause?.();
      turn = offset;
    }
    const header = window.place(offset, RECORD_HEADER_BYTES, limit);
    if (header < 0 || !isRecordHeader(window.view, header, segment.salt, offset)) break;
    const at = window.place(offset, recordSize(window.view, header), limit);
    if (at < 0 || !isRecordSound(window.bytes, window.view, at)) break;
    replay.apply(segment, window, at, offset);
    batch = recordDurable(window.view, at);
    offset += recordSize(window.view, at);
  }
  return { end: offset, batch };
}
