/**
 * Recovery of a directory, in four steps. Only the last one changes a file. Other work continues while a long log is read.
 *
 *   1. `readLogEnd` (last-batch.ts) reads what the side files say about the end of the log.
 *   2. `readHeaders` finds the segments.
 *   3. `recover` replays their valid records. Where those stop, recovery/table.ts decides.
 *   4. `settle` cuts a torn tail off, and makes the rest durable.
 *
 * If the table says "repair", recovery throws a DamageError. The node then collects the intact parts with recovery/scan.ts.
 */

import { invariant } from "../../base/invariant.js";
import { DamageError, StorageError } from "../../traits/storage.js";
import { describeBadSector, openStored, readSectors } from "../fs/bad-sectors.js";
import type { FileSystem, WalFile } from "../fs/file-system.js";
import { mirroredNames } from "../fs/mirrored-file.js";
import { OWNER_NAME } from "../fs/owner-file.js";
import { snapshotIndex } from "../fs/snapshot-names.js";
import { CHECKPOINT_NAME } from "./checkpoint.js";
import { COPY_HINT, DAMAGE_HINT, damage, describeDamage, missingLog } from "./errors.js";
import { FileWindow, locateRecord } from "./file-window.js";
import { decodeSegmentHeader, recordDurable, recordSize, SEGMENT_HEADER_BYTES, type SegmentHeader } from "./format.js";
import { LAST_BATCH_NAME, readLogEnd } from "./last-batch.js";
import { PEER_COPIES_NAME } from "./peer-copies.js";
import { Replay } from "./recovery/replay.js";
import { decide } from "./recovery/table.js";
import { examineTail } from "./recovery/tail.js";
import { listSegments, Segment, segmentFile } from "./segment.js";

/** Bytes of a log that are read before other work continues: a few milliseconds, even if the records are small. */
export const BYTES_PER_TICK = 256 * 1024;
/** Bytes of the last batch that are written again at a time. */
const COPY_BYTES = 256 * 1024;
/** The name of an empty file that exists while the node's state differs from a majority's. */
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
      invariant(next === undefined || next.number === header.number + 1, "segments are replayed without a gap");
      const { number, salt } = header;
      const isNamed = next === undefined && checkpoint?.number === number && checkpoint.salt === salt;
      const durable = isNamed ? checkpoint.offset : (next?.previousLength ?? 0);
      const bound = isNamed ? (lastBatch?.after.offset ?? 0) : 0;
      // Bytes after the length that the next segment names were never of use.
      const size = Math.min(file.size(), next?.previousLength ?? Number.POSITIVE_INFINITY);
      await fs.prefetch?.(segment.file, 0, size);
      const { batch, end } = await replaySegment(fs, replay, window, segment, size);
      const decision = examineTail({ window, size, salt, durable, bound, sectorBytes: fs.sectorBytes }, end);
      if (decision.action === "repair") throw damage(segment.file, end, window.explain(end, decision.reason));
      invariant(end >= durable, "a segment has everything that was durable");
      const torn = decision.action === "truncate" ? { file: segment.file, offset: end, bytes: size - end } : undefined;
      invariant(torn === undefined || next === undefined, "only the last segment is torn");
      segment.end = end;
      segment.durable = end;
      recovered = { replay, last: segment, lastHeader: header, batch, torn };
    } finally {
      file.close();
    }
  }
  if (recovered !== undefined) replay.finish(recovered.last.file);
  return recovered;
}

/**
 * Checks that a directory without segments has no snapshot: a node only gets one when it has a log.
 * @throws {DamageError} if there is a snapshot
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
  invariant(recovered.batch <= last.end, "the last batch begins within the log");
  invariant(torn === undefined || torn.offset === last.end, "no replayed record is cut off");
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
    return new DamageError(`${file} is missing, although ${sign} (${COPY_HINT}). ${DAMAGE_HINT}.`, file);
  };
  if (numbers.length === 0) {
    const hadLog = known > 0 || fs.list(directory).some((name) => LOG_TRACES.includes(name));
    if (decide("no segment", hadLog ? "durable" : "none") === "create") return [];
    throw known > 0 ? missing() : missingLog(directory);
  }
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
  throw new StorageError(`${what}. Move it out of the directory.`, name, 0);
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

/**
 * Replays the valid records below `limit`.
 * @returns where they end, and where the batch of the last one began.
 */
async function replaySegment(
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
