/**
 * Reads a damaged log, and collects everything in it that can be verified. Recovery stops at the first bad record; a scan goes on at the
 * next sound one. The bytes in between are a gap, which may have held any records. So entries before and after a gap are separate facts,
 * and a gap at the end leaves only an upper bound on the log: the one in `last-batch`, or else as many entries as the gap has room for.
 */

import { concat } from "../../../base/bytes.js";
import { Entry, EntryFrame, EntryKind } from "../../../core/abi.js";
import { entriesIn } from "../../../core/entry.js";
import type { LastRecord, LogScan, PeerCopies, Span, TermStart } from "../../../traits/repair.js";
import { DamageError } from "../../../traits/storage.js";
import { openStored } from "../../fs/bad-sectors.js";
import type { FileSystem, WalFile } from "../../fs/file-system.js";
import type { Checkpoint } from "../checkpoint.js";
import { COPY_HINT, damage, describeDamage, describeMissingLog } from "../errors.js";
import { FileWindow, locateRecord } from "../file-window.js";
import {
  claimedSalt,
  correctRecord,
  getInteger,
  HARD_STATE_BYTES,
  isRecordHeader,
  isRecordSound,
  RECORD_ALIGNMENT,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordDurable,
  recordIndex,
  recordKind,
  recordSize,
  resemblesRecordHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
} from "../format.js";
import { type LastBatch, readLogEnd } from "../last-batch.js";
import type { LogState } from "../log-state.js";
import { PEER_COPIES_NAME } from "../peer-copies.js";
import { BYTES_PER_TICK, readFileHeader, readHeader } from "../recovery.js";
import { listSegments, segmentFile } from "../segment.js";
import { type RecordLocation, readLocation, StoredCorruptRecord } from "./corrupt-record.js";
import { examineTail, nextRecord } from "./tail.js";

const UNBOUNDED = Number.MAX_SAFE_INTEGER;
/** The decision for a bad record in a segment that another one follows, where nothing can be torn. */
const BAD_RECORD = { action: "repair", reason: "a bad record" } as const;

interface ScannedSpan extends Span {
  last: number;
  followsSnapshot: boolean;
  /** The records that hold the span's entries, in ascending order of `first`. */
  readonly records: (RecordLocation & { readonly first: number })[];
}

export async function scan(fs: FileSystem, directory: string, snapshotIndex: number): Promise<LogScan> {
  const { checkpoint, lastBatch, termStarts } = readLogEnd(fs, directory);
  const { numbers } = listSegments(fs, directory);
  const newest = Math.max(numbers.at(-1) ?? 0, checkpoint?.number ?? 0);
  const headers = new Map<number, SegmentHeader | DamageError>();
  for (const number of numbers.toReversed()) {
    const header = await readHeader(fs, directory, number).catch(asDamage);
    headers.set(number, header);
    if (!(header instanceof DamageError) && header.previousLength === 0) break;
  }
  const result = new Scan(fs, snapshotIndex);
  result.termStarts = termStarts;
  let expected = Math.min(newest, ...headers.keys());
  for (const number of [...headers.keys()].reverse()) {
    if (number > expected) result.missing(`${segmentFile(directory, expected)} is missing (${COPY_HINT})`);
    expected = number + 1;
    const next = headers.get(expected);
    await new SegmentScan(fs, result, segmentFile(directory, number)).read({
      header: headers.get(number) as SegmentHeader | DamageError,
      length: next instanceof DamageError ? undefined : next?.previousLength,
      isLast: number === newest,
      checkpoint: checkpoint?.number === number && number === newest ? checkpoint : undefined,
      lastBatch,
    });
  }
  if (checkpoint !== undefined && newest >= expected) {
    result.missing(`${segmentFile(directory, newest)} is missing (${COPY_HINT})`);
    result.ended(checkpoint, lastBatch);
  } else if (numbers.length === 0) result.missing(describeMissingLog(directory));
  if (fs.list(directory).includes(PEER_COPIES_NAME))
    result.copies = await scanCopies(fs, `${directory}/${PEER_COPIES_NAME}`);
  return result;
}

async function scanCopies(fs: FileSystem, file: string): Promise<PeerCopies> {
  const copies = new Scan(fs, 0);
  const header = await readFileHeader(fs, file).catch(asDamage);
  await new SegmentScan(fs, copies, file).read({ header, length: undefined, isLast: false, checkpoint: undefined });
  return copies;
}

function asDamage(error: unknown): DamageError {
  if (error instanceof DamageError) return error;
  throw error;
}

/** The findings of a scan so far. Its methods take the records and gaps in the order of the files. */
class Scan implements LogScan {
  readonly damage: string[] = [];
  readonly configurations: LogScan["configurations"][number][] = [];
  readonly suspects: StoredCorruptRecord[] = [];
  termStarts: readonly TermStart[] = [];
  lastConfiguration: LogScan["lastConfiguration"];
  copies: PeerCopies | undefined;
  term = 0;
  vote = 0;
  isVoteKnown = true;
  compacted = 0;
  confirmed = 0;
  head: LogScan["head"] = { index: 0, term: 0 };
  readonly #spans: ScannedSpan[] = [];
  /** The spans since the last gap. They are one log, which ends at `head`. */
  #piece: ScannedSpan[] = [];
  /** The log is known to be empty, and to continue a snapshot. */
  #isAtSnapshot = false;
  /** No gap follows the last header or checkpoint, so the next entry continues `head`. */
  #isAtReached = false;
  /** The head that the last corrupt record has left. */
  #corruptHead: LogScan["head"] | undefined;

  constructor(
    private readonly fs: FileSystem,
    private readonly snapshotIndex: number,
  ) {}

  get spans(): readonly Span[] {
    return this.#spans.filter(({ first, last }) => first <= last);
  }

  get lastRecord(): LastRecord | undefined {
    const record = this.suspects.at(-1);
    if (record === undefined || this.head !== this.#corruptHead || this.head.term !== undefined) return undefined;
    const identify = (entries: Uint8Array) => {
      const end = record.held(entries) ? record.findEnd(entries) : undefined;
      this.head = end ?? this.head;
      return end !== undefined;
    };
    return { first: record.first, length: record.length, identify };
  }

  read(span: Span, index: number): Uint8Array {
    const { records } = span as ScannedSpan;
    let low = 0;
    for (let high = records.length; high - low > 1; ) {
      const middle = (low + high) >>> 1;
      if ((records[middle]?.first ?? 0) <= index) low = middle;
      else high = middle;
    }
    const location = records[low] as ScannedSpan["records"][number];
    const record = readLocation(this.fs, location);
    if (!isSound(record) && !correctRecord(record))
      throw damage(location.file, location.offset, "a record has gone bad");
    const last = Math.min(span.last, (records[low + 1]?.first ?? UNBOUNDED) - 1);
    const entries = [...entriesIn(record.subarray(RECORD_HEADER_BYTES))];
    return concat(entries.slice(index - location.first, last + 1 - location.first));
  }

  /** Takes the state of the log at this point, as a segment header or the checkpoint records it. */
  reached(state: LogState, lastTerm = 0): void {
    this.adoptVote(state);
    this.compacted = state.compacted;
    if (this.#piece.at(-1)?.last === state.last && state.lastIndex > 0) {
      this.#linkToSnapshot();
      return;
    }
    this.#piece = [];
    this.#isAtSnapshot = state.lastIndex === 0;
    this.head = { index: state.last, term: state.last === 0 ? 0 : lastTerm || this.#inferLastTerm(state) };
    this.#isAtReached = true;
  }

  /** Notes that the records so far were reported durable, as a later batch, a mark or the checkpoint shows. */
  confirm(): void {
    this.confirmed = this.#spans.at(-1)?.last ?? 0;
  }

  /** Finishes the segment that the checkpoint names, and bounds the log's end by `lastBatch`. */
  ended(checkpoint: Checkpoint, lastBatch: LastBatch | undefined): void {
    this.adoptVote(checkpoint.state);
    if (lastBatch === undefined) return;
    const bound = lastBatch.after;
    this.lastConfiguration = lastBatch.configuration;
    this.adoptVote(bound.state);
    const { compacted, last } = bound.state;
    // If the gap has no room for the last batch, that was torn. A leader's snapshot takes no room there, and its file may be gone.
    const hasRoom = last <= this.head.index || compacted > lastBatch.before.state.last;
    if (this.head.term === undefined && hasRoom) this.reached(bound.state, bound.lastTerm);
  }

  /** Infers the last entry's term: a log with an entry of the node's current term must also end with one. */
  #inferLastTerm({ last, lastIndex, term }: LogState): number | undefined {
    const span = this.spans.at(-1);
    return lastIndex > 0 && span?.term === term && span.first <= last ? term : undefined;
  }

  /** Takes a term and vote that were found. No earlier gap can hide a later one. */
  adoptVote({ term, vote }: Pick<LogState, "term" | "vote">): void {
    this.isVoteKnown = true;
    if (term < this.term || (term === this.term && vote === 0)) return;
    this.term = term;
    this.vote = vote;
  }

  /** Takes a record whose checksum is right. */
  record(record: Uint8Array, location: RecordLocation): void {
    const view = viewOf(record);
    const index = recordIndex(view, 0);
    const kind = recordKind(view, 0);
    if (kind === RecordKind.entries) this.#append(index, record.subarray(RECORD_HEADER_BYTES), location);
    else if (kind === RecordKind.truncate) this.#truncate(index);
    else if (kind === RecordKind.compact) this.#compact(index);
    else if (kind === RecordKind.hardState && record.length >= RECORD_HEADER_BYTES + HARD_STATE_BYTES) {
      const body = RECORD_HEADER_BYTES;
      this.adoptVote({ term: getInteger(view, body), vote: view.getUint32(body + 8, true) });
    }
  }

  /** Takes a record of entries whose checksum is wrong. */
  corruptRecord(record: StoredCorruptRecord): void {
    this.suspects.push(record);
    this.#interrupt();
    const index = Math.max(this.head.index, record.first - 1) + Math.floor(record.length / EntryFrame.HEADER);
    this.head = record.findEnd() ?? { index: Math.min(UNBOUNDED, index), term: undefined };
    this.#corruptHead = this.head;
  }

  /** Takes a gap: this many bytes of unknown records. */
  gap(bytes: number): void {
    this.#interrupt();
    // A truncation, a compaction or a mark.
    if (bytes < RECORD_HEADER_BYTES + HARD_STATE_BYTES) return;
    this.isVoteKnown = false;
    // The log may have jumped ahead to a snapshot.
    const from = Math.max(this.head.index, this.snapshotIndex);
    const index = from + Math.floor((bytes - RECORD_HEADER_BYTES) / EntryFrame.HEADER);
    this.head = { index: Math.min(UNBOUNDED, index), term: undefined };
  }

  /** Takes a segment file that is missing, and may have held any records. */
  missing(reason: string): void {
    this.damage.push(reason);
    this.gap(Number.POSITIVE_INFINITY);
  }

  /** Links the current spans to a snapshot if the log is compacted up to them: damage may hide the entry before. */
  #linkToSnapshot(): void {
    const [span] = this.#piece;
    if (span !== undefined && span.first - 1 <= this.compacted) span.followsSnapshot = true;
  }

  #interrupt(): void {
    this.#isAtReached = false;
    this.#piece = [];
    this.#isAtSnapshot = false;
  }

  #append(first: number, entries: Uint8Array, location: RecordLocation): void {
    if (first !== this.head.index + 1) this.#interrupt();
    let index = first;
    for (const entry of entriesIn(entries)) {
      const view = viewOf(entry);
      const term = getInteger(view, Entry.term);
      let span = this.#piece.at(-1);
      if (span?.term !== term) {
        const parent = index === 1 ? 0 : (span?.term ?? (this.#isAtReached ? this.head.term : undefined));
        span = { first: index, last: index, term, parent, followsSnapshot: this.#isAtSnapshot, records: [] };
        this.#isAtSnapshot = false;
        this.#piece.push(span);
        this.#spans.push(span);
        this.#linkToSnapshot();
      }
      if (span.records.length === 0 || index === first) span.records.push({ ...location, first });
      span.last = index;
      if (entry[Entry.kind] === EntryKind.CONFIGURATION) {
        this.configurations.push({ index, term, bytes: entry.slice(Entry.size) });
      }
      this.head = { index: index++, term };
    }
    if ((this.head.term ?? 0) <= this.term) return;
    // The record of that term is in a gap.
    this.term = this.head.term ?? 0;
    this.vote = 0;
  }

  #truncate(from: number): void {
    if (from > this.head.index) return;
    for (let span = this.#piece.at(-1); span !== undefined && span.last >= from; span = this.#piece.at(-1)) {
      span.last = from - 1;
      while ((span.records.at(-1)?.first ?? 0) >= from) span.records.pop();
      if (span.last < span.first) this.#piece.pop();
    }
    while ((this.configurations.at(-1)?.index ?? 0) >= from) this.configurations.pop();
    const index = Math.max(this.compacted, from - 1);
    if (index === this.compacted) {
      this.#piece = [];
      this.#isAtSnapshot = true;
    }
    this.head = { index, term: index === 0 ? 0 : this.#piece.at(-1)?.term };
  }

  #compact(index: number): void {
    this.compacted = Math.max(this.compacted, index);
    if (index < this.head.index) {
      this.#linkToSnapshot();
      return;
    }
    // A leader's snapshot may have another term than the entry that it replaces.
    this.#piece = [];
    this.#isAtSnapshot = true;
    this.head = { index, term: undefined };
  }
}

interface SegmentFacts {
  readonly header: SegmentHeader | DamageError;
  /** The durable length, if the next segment's header states it. */
  readonly length: number | undefined;
  readonly isLast: boolean;
  /** The checkpoint, if this is the last segment and has its number. */
  readonly checkpoint: Checkpoint | undefined;
  /** The log's last batch, after which nothing was reported durable: see `LogEnd`. */
  readonly lastBatch?: LastBatch | undefined;
}

/** Divides one file into sound records, corrupt records and gaps. */
class SegmentScan {
  readonly #window: FileWindow;

  constructor(
    private readonly fs: FileSystem,
    private readonly scan: Scan,
    private readonly file: string,
  ) {
    this.#window = new FileWindow(fs.sectorBytes);
  }

  async read(facts: SegmentFacts): Promise<void> {
    let file: WalFile;
    try {
      file = openStored(this.fs, this.file);
    } catch (error) {
      this.scan.missing(asDamage(error).message);
      if (facts.checkpoint !== undefined) this.scan.ended(facts.checkpoint, facts.lastBatch);
      return;
    }
    try {
      this.#window.use(file);
      await this.fs.prefetch?.(this.file, 0, file.size());
      await this.#scan(facts, file.size());
    } finally {
      file.close();
    }
  }

  async #scan({ header, isLast, lastBatch, length, checkpoint: named }: SegmentFacts, size: number): Promise<void> {
    const { file, fs, scan } = this;
    const window = this.#window;
    const limit = Math.min(size, length ?? size);
    const isHeaderBad = header instanceof DamageError;
    const salt = (isHeaderBad ? this.#commonSalt(limit) : header.salt) ?? named?.salt ?? 0;
    if (isHeaderBad) {
      scan.damage.push(describeDamage(file, header.offset ?? 0, window.explain(0, "the segment header is bad")));
    } else scan.reached(header.state);
    // Without an earlier segment, the header was the only record of the vote.
    if (isHeaderBad && scan.term === 0) scan.gap(Number.POSITIVE_INFINITY);
    const checkpoint = named?.salt === salt ? named : undefined;
    const durable = checkpoint?.offset ?? 0;
    const bound = checkpoint === undefined ? 0 : (lastBatch?.after.offset ?? 0);
    const tail = { window, size, salt, durable, bound, sectorBytes: fs.sectorBytes };
    let isInGap = isHeaderBad;
    /** The end of the last sound record, and the start of its batch. */
    let [soundEnd, batch] = [0, SEGMENT_HEADER_BYTES];
    for (let offset = SEGMENT_HEADER_BYTES, paused = 0; ; ) {
      if (offset === durable && checkpoint !== undefined) scan.reached(checkpoint.state, checkpoint.lastTerm);
      if (offset === durable && offset > SEGMENT_HEADER_BYTES) scan.confirm();
      if (offset >= limit) break;
      if (offset - paused >= BYTES_PER_TICK) {
        await fs.pause?.();
        paused = offset;
      }
      const at = locateRecord(window, offset, limit, salt);
      if (at >= 0) {
        const location = { file, offset, size: recordSize(window.view, at) };
        if (recordDurable(window.view, at) > batch) scan.confirm();
        batch = recordDurable(window.view, at);
        scan.record(window.bytes.subarray(at, at + location.size), location);
        offset += location.size;
        soundEnd = offset;
        isInGap = false;
        continue;
      }
      // Zeros that continue a gap are part of it.
      if (!isInGap) {
        const decision = isLast ? examineTail(tail, offset) : BAD_RECORD;
        if (decision.action !== "repair") break;
        scan.damage.push(describeDamage(file, offset, window.explain(offset, decision.reason)));
      }
      const next = nextRecord(window, offset, limit, salt);
      const end = offset < durable ? Math.min(durable, next) : next;
      isInGap = this.#badRecord({ file, offset, size: end - offset }, salt, limit, end < next);
      offset = end;
    }
    if (size < Math.max(SEGMENT_HEADER_BYTES, length ?? durable)) {
      scan.damage.push(describeDamage(file, size, `it ends too early (${COPY_HINT})`));
      scan.gap(Number.POSITIVE_INFINITY);
    }
    // Only a mark follows the last batch. Any further record was written after `last-batch`, which then bounds nothing.
    const isStale = soundEnd > bound + RECORD_HEADER_BYTES;
    if (checkpoint !== undefined) scan.ended(checkpoint, isStale ? undefined : lastBatch);
  }

  /**
   * @param spills whether the damage goes on after the record
   * @returns whether the record counts as a gap
   */
  #badRecord(location: RecordLocation, salt: number, limit: number, spills: boolean): boolean {
    const { fs, scan } = this;
    const header = viewOf(this.#window.copy(location.offset, RECORD_HEADER_BYTES, limit));
    const isHeader = location.size >= RECORD_HEADER_BYTES && resemblesRecordHeader(header, 0, salt, location.offset);
    if (isHeader) {
      const record = this.#window.copy(location.offset, location.size, limit);
      if (correctRecord(record) && isRecordHeader(viewOf(record), 0, salt, location.offset)) {
        scan.record(record, location);
        return false;
      }
    }
    const index = isHeader ? recordIndex(header, 0) : 0;
    const first = index > 0 && index <= UNBOUNDED ? index : undefined;
    const isEntries =
      first !== undefined &&
      isRecordHeader(header, 0, salt, location.offset) &&
      recordKind(header, 0) === RecordKind.entries;
    const size = isEntries ? recordSize(header, 0) : 0;
    // Damage at the end of the file takes the mark after the record, too.
    const hasLostMark = size + RECORD_HEADER_BYTES === location.size && location.offset + location.size === limit;
    if (isEntries && !spills && (size === location.size || hasLostMark)) {
      scan.corruptRecord(new StoredCorruptRecord(fs, { ...location, size }, first));
      return false;
    }
    scan.gap(location.size);
    return true;
  }

  /** The salt whose sound records cover most of the file. A client's value may imitate a few records, but lies within a real one. */
  #commonSalt(limit: number): number | undefined {
    const window = this.#window;
    const covered = new Map<number, number>();
    for (let offset = SEGMENT_HEADER_BYTES; offset + RECORD_HEADER_BYTES <= limit; ) {
      const header = window.locate(offset, RECORD_HEADER_BYTES, limit);
      const salt = claimedSalt(window.view, header);
      const at = locateRecord(window, offset, limit, salt);
      const size = at < 0 ? RECORD_ALIGNMENT : recordSize(window.view, at);
      if (at >= 0) covered.set(salt, (covered.get(salt) ?? 0) + size);
      offset += size;
    }
    return [...covered].sort((a, b) => b[1] - a[1])[0]?.[0];
  }
}

function isSound(record: Uint8Array): boolean {
  const view = viewOf(record);
  return recordSize(view, 0) === record.length && isRecordSound(record, view, 0);
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
