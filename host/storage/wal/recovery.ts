/**
 * Recovery: reads the segments of a directory in order and finds the log they contain, or refuses them as damaged. It
 * changes nothing before it has read and checked everything. Then `settle` repairs the end of the log. Other work
 * continues while a long log is read.
 */

import { DamageError, StorageError } from "../../traits/storage.js";
import { describeBadSector, openStored, readSectors } from "../fs/bad-sectors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import { mirroredNames } from "../fs/mirrored-file.js";
import { OWNER_NAME } from "../fs/owner-file.js";
import { snapshotIndex } from "../fs/snapshot-names.js";
import { CHECKPOINT_NAME } from "./checkpoint.js";
import { DAMAGE_HINT, damage, describeDamage, missingLog } from "./errors.js";
import { FileWindow } from "./file-window.js";
import { decodeSegmentHeader, recordDurable, recordSize, SEGMENT_HEADER_BYTES, type SegmentHeader } from "./format.js";
import { LAST_BATCH_NAME, readLogEnd } from "./last-batch.js";
import { PEER_COPIES_NAME } from "./peer-copies.js";
import { Replay } from "./recovery/replay.js";
import { checkTail, locateRecord, type Tail } from "./recovery/tail.js";
import { listSegments, Segment, segmentFile } from "./segment.js";

/** Bytes of a log that are read before other work continues: a few milliseconds, even if the records are small. */
export const BYTES_PER_TICK = 256 * 1024;
/** Bytes of the last batch that are written again at a time. */
const COPY_BYTES = 256 * 1024;
/** An empty file that exists while the node is an outlier. */
export const OUTLIER_NAME = "corrupt";
/** The files that are created only after the first segment. Each shows that there was a log, whatever it contains. */
export const LOG_TRACES = [
  CHECKPOINT_NAME,
  LAST_BATCH_NAME,
  PEER_COPIES_NAME,
  OUTLIER_NAME,
  ...mirroredNames(OWNER_NAME),
];

/** A torn tail was cut off: bytes that were being written when the node stopped, and were never reported durable. */
export interface TornTail {
  readonly file: string;
  /** The file was cut here. */
  readonly offset: number;
  /** Number of bytes cut off. */
  readonly bytes: number;
}

/** The log that was found in a directory with segments. */
export interface RecoveredLog {
  readonly replay: Replay;
  readonly last: Segment;
  readonly lastHeader: SegmentHeader;
  /** Where the last batch begins, in the last segment. */
  readonly batch: number;
  readonly torn: TornTail | undefined;
}

/** @returns the log in the directory; undefined if there is no segment in it. */
export async function recover(
  fs: FileSystem,
  directory: string,
  { checkpoint, lastBatch } = readLogEnd(fs, directory),
): Promise<RecoveredLog | undefined> {
  const headers = await readHeaders(fs, directory, checkpoint?.number ?? 0);
  const replay = new Replay();
  const window = new FileWindow(fs.sectorBytes);
  let recovered: RecoveredLog | undefined;
  for (const [i, header] of headers.entries()) {
    const segment = new Segment(directory, header.number, header.salt);
    const file = openStored(fs, segment.file);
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
        checkWhole(window, segment, limit);
      } else {
        const { number, salt } = header;
        const isNamed = checkpoint?.number === number && checkpoint.salt === salt;
        const [durable, bound] = isNamed ? [checkpoint.offset, lastBatch?.after.offset ?? 0] : [0, 0];
        const torn = tornTail({ window, size: limit, salt, durable, bound, sectorBytes: fs.sectorBytes }, segment);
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
 * For a node's directory without segments. A node takes or receives a snapshot only when it has a log.
 * @throws {DamageError} if there is one
 */
export function expectNoSnapshot(fs: FileSystem, directory: string): void {
  if (fs.list(directory).some((name) => snapshotIndex(name) !== undefined)) throw missingLog(directory);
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

/**
 * The headers of the log's segments, in order.
 * @param known the number of a segment that is known to have existed
 */
async function readHeaders(fs: FileSystem, directory: string, known: number): Promise<SegmentHeader[]> {
  const { numbers } = listSegments(fs, directory);
  const headers: SegmentHeader[] = [];
  let expected = Math.max(known, numbers.at(-1) ?? 0);
  const missing = () => {
    const file = segmentFile(directory, expected);
    const sign =
      headers.length === 0 ? "the checkpoint names it" : `${segmentFile(directory, expected + 1)} follows it`;
    return new DamageError(`${file} is missing, although ${sign}. ${DAMAGE_HINT}.`, file);
  };
  if (numbers.length === 0 && known > 0) throw missing();
  if (numbers.length === 0 && fs.list(directory).some((name) => LOG_TRACES.includes(name))) throw missingLog(directory);
  for (const number of numbers.toReversed()) {
    if (number !== expected) throw missing();
    const header = await readHeader(fs, directory, expected--);
    headers.unshift(header);
    // A rewrite has replaced the earlier ones.
    if (header.previousLength === 0) break;
  }
  return headers;
}

export async function readHeader(fs: FileSystem, directory: string, number: number): Promise<SegmentHeader> {
  const name = segmentFile(directory, number);
  const header = await readFileHeader(fs, name);
  if (header.number === number) return header;
  const what = describeDamage(name, 0, `it is segment ${header.number} under a wrong name`);
  throw new StorageError(`${what}. Move it out of the folder.`, name, 0);
}

export async function readFileHeader(fs: FileSystem, name: string): Promise<SegmentHeader> {
  await fs.prefetch?.(name, 0, SEGMENT_HEADER_BYTES);
  const file = openStored(fs, name);
  try {
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    const { badSectors, length } = readSectors(file, bytes, 0, fs.sectorBytes);
    if (badSectors[0] !== undefined) throw damage(name, 0, describeBadSector(badSectors[0]));
    return decodeSegmentHeader(bytes.subarray(0, length), name);
  } finally {
    file.close();
  }
}

/** A segment that another one follows was durable up to `length`, and what lies after that was never of use. */
function checkWhole(window: FileWindow, { end, file }: Segment, length: number): void {
  const reason = `a bad record, and the file was durable up to byte ${length}`;
  if (end < length) throw damage(file, end, window.explain(end, reason));
}

/** The bytes after the valid records of the last segment. */
function tornTail(tail: Tail, { end, file }: Segment): TornTail | undefined {
  const reason = checkTail(tail, end);
  if (reason !== undefined) throw damage(file, end, tail.window.explain(end, reason));
  return end === tail.size ? undefined : { file, offset: end, bytes: tail.size - end };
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
  for (let sliceStart = offset; ; ) {
    if (offset - sliceStart >= BYTES_PER_TICK) {
      await fs.pause?.();
      sliceStart = offset;
    }
    const at = locateRecord(window, offset, limit, segment.salt);
    if (at < 0) break;
    replay.apply(segment, window, at, offset);
    batch = recordDurable(window.view, at);
    offset += recordSize(window.view, at);
  }
  return { end: offset, batch };
}
