/**
 * The logs of all groups in the underlying log: writes records, reads them back, and frees space. Everything before the
 * oldest checkpoint in use is cut off. A group that prevents that is written again at the end, with its state and the
 * entries it still has. Because this happens only when more than half of the log is garbage, it at most doubles the
 * bytes written. Damaged segments are left behind in the same way.
 */

import { lacksDescriptor } from "../../base/fs-errors.js";
import { LogState } from "../../storage/wal/log-state.js";
import type { LogLayout } from "../../storage/wal/wal.js";
import { DamageError, type EntryRun, READ_FAILED, READ_LATER, type Storage } from "../../traits/storage.js";
import { EMPTY_HEAD, type Head, hasLaterVote } from "../heads/head.js";
import type { HeadChanges } from "../heads/head-files.js";
import type { Removal } from "../heads/tombstones.js";
import { type Chunk, linkTo, splitEntries } from "./chunk.js";
import { EnvelopeReader, ReadFailure } from "./envelope-reader.js";
import { ENVELOPE_TERM, type GroupImage, HAS_ALL_GROUPS, LACKS_GROUPS, RecordEncoder, RecordKind } from "./format.js";
import { GroupLog } from "./group-log.js";
import { PartialLog } from "./partial-log.js";
import type { RecoveredRuns } from "./recovered-runs.js";
import { Replay } from "./replay.js";

const NO_NOTE = new Uint8Array(0);

export interface SharedLogOptions {
  readonly layout?: LogLayout;
  readonly recovered?: RecoveredRuns;
  /** The index up to which the envelopes are already cut off. */
  readonly compacted?: number;
  /** Why the underlying log has failed. */
  readonly failure?: () => Error | undefined;
  /** Whether damage may have taken whole groups. Then a group without records counts as damaged, not as new. */
  readonly lacksGroups?: boolean;
  /** Called when a group was written again without some of its entries. */
  readonly onLoss?: (group: number) => void;
}

export class SharedLog {
  readonly directory: string;
  /** The removals that have no tombstone yet, or may have none. The caller takes them out. */
  readonly removals: Removal[];
  readonly #storage: Storage;
  readonly #options: Omit<SharedLogOptions, "recovered">;
  readonly #groups: Map<number, GroupLog | PartialLog>;
  readonly #encoder = new RecordEncoder();
  readonly #reader: EnvelopeReader;
  #lacksGroups: boolean;
  /** Index of the next envelope. */
  #next: number;
  /** Bytes of all records since the log was opened, including those that were cut off. */
  #position: number;
  /** Bytes that were cut off. */
  #cut = 0;
  #compacted: number;
  #liveBytes = 0;
  /** The envelopes below this index must be cut off, however little garbage there is; 0 if none must. */
  #floor = 0;
  /** The groups that have not written since the log was opened, and so may still need what was read then. */
  readonly #unread: Set<number>;
  /** The groups whose heads have changed since they were last taken. */
  readonly #changed: Set<number>;
  /** The groups that were removed since the changes were last taken. */
  readonly #removed: number[] = [];
  /** The notes on their owners that groups write with their next checkpoint. */
  readonly #notes = new Map<number, Uint8Array>();

  /** Continues an open `storage` whose entries have been replayed. The next envelope gets index `next`. */
  constructor(storage: Storage, replay: Replay, next: number, { recovered, ...options }: SharedLogOptions = {}) {
    this.directory = replay.directory;
    this.removals = replay.removals;
    this.#storage = storage;
    this.#options = options;
    this.#lacksGroups = options.lacksGroups === true;
    this.#groups = replay.groups;
    this.#reader = new EnvelopeReader(storage, options, recovered);
    this.#unread = new Set(replay.groups.keys());
    this.#changed = new Set(replay.groups.keys());
    this.#position = replay.position;
    this.#next = next;
    this.#compacted = options.compacted ?? 0;
    for (const { liveBytes } of this.#groups.values()) this.#liveBytes += liveBytes;
  }

  /** The groups that have written something. */
  get groups(): number[] {
    return [...this.#groups.keys()];
  }

  /** Bytes of the log. */
  get bytes(): number {
    return this.#position - this.#cut;
  }

  /** Bytes of the log that are needed. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** The envelopes up to this one are cut off. */
  get compacted(): number {
    return this.#compacted;
  }

  /** Whether damage may have taken whole groups, so that a group without records counts as damaged. */
  get lacksGroups(): boolean {
    return this.#lacksGroups;
  }

  /** Whether {@link evacuate} has work left. */
  get isEvacuating(): boolean {
    return this.#floor > 0;
  }

  state(group: number): LogState {
    return this.logOf(group)?.state ?? new LogState();
  }

  /** A group's whole log; undefined if the group has no records, or only a partial log. */
  logOf(group: number): GroupLog | undefined {
    const log = this.#groups.get(group);
    return log instanceof GroupLog ? log : undefined;
  }

  /** A group's partial log; undefined unless the group waits for a repair before it can be opened. */
  partialLogOf(group: number): PartialLog | undefined {
    const log = this.#groups.get(group) ?? (this.#lacksGroups ? new PartialLog(group) : undefined);
    return log instanceof PartialLog ? log : undefined;
  }

  /** Whether the group is known to have lost entries, the end of its log, or its vote. */
  isDamaged(group: number): boolean {
    return this.#groups.get(group)?.isDamaged ?? this.#lacksGroups;
  }

  /** Whether the log has records of the group. */
  has(group: number): boolean {
    return this.#groups.has(group);
  }

  /** The note on the owner of a group's log; empty if there is none. */
  note(group: number): Uint8Array {
    return this.#notes.get(group) ?? this.#groups.get(group)?.note ?? NO_NOTE;
  }

  /** Sets the note on a group's owner. It is durable with a new group's first write, or else its next checkpoint. */
  setNote(group: number, note: Uint8Array): void {
    this.#notes.set(group, note);
  }

  /** The heads that have changed since the last call, as of the last envelope. */
  takeChanges(): HeadChanges {
    const heads = Array.from(this.#changed, (group) => (this.#groups.get(group) as GroupLog | PartialLog).head);
    this.#changed.clear();
    return { envelope: this.#next - 1, removed: this.#removed.splice(0), heads };
  }

  /** Writes the terms and votes of a batch that seems torn. It may have been durable, and a vote that was never sent does no harm. */
  restoreVotes({ heads }: HeadChanges): void {
    for (const head of heads) {
      const { group, term, vote } = head;
      if (this.partialLogOf(group) === undefined && hasLaterVote(head, this.state(group)))
        this.hardState(group, term, vote);
    }
  }

  hardState(group: number, term: number, vote: number): void {
    const log = this.#log(group);
    this.#write(this.#encoder.hardState(group, term, vote));
    log.state.setHardState(term, vote);
  }

  truncate(group: number, from: number): void {
    const log = this.#log(group);
    this.#write(this.#encoder.mark(group, RecordKind.truncate, from));
    this.#change(log, () => log.truncate(from));
  }

  append(group: number, first: number, entries: Uint8Array): void {
    const violation = this.state(group).checkAppend(first);
    if (violation !== undefined) throw new Error(`append of ${violation}`);
    const log = this.#log(group);
    const chunks = splitEntries(first, entries, log.link);
    if (chunks.length === 0) throw new Error(`append of ${entries.length} bytes that are not a run of whole entries`);
    for (const chunk of chunks) {
      const record = this.#encoder.entries(group, RecordKind.sealed, chunk, this.#next);
      log.append([chunk], this.#write(record), record.length);
      this.#liveBytes += record.length;
    }
  }

  /** Compacts a group's log up to `index`, which must be above its compaction point. */
  compact(group: number, index: number): void {
    const log = this.#log(group);
    this.#write(this.#encoder.mark(group, RecordKind.compact, index));
    this.#change(log, () => log.compact(index));
  }

  /** Deletes a group. */
  remove(group: number): void {
    this.#notes.delete(group);
    const log = this.#groups.get(group);
    if (log === undefined) return;
    this.removals.push({ group, envelope: this.#write(this.#encoder.mark(group, RecordKind.removed, 0)) });
    this.#groups.delete(group);
    this.#changed.delete(group);
    this.#removed.push(group);
    this.#liveBytes -= log.liveBytes;
  }

  /**
   * Declares that only these groups may be missing. Those without records get an empty partial log first, so they stay
   * damaged after any crash.
   */
  confirmGroups(groups: readonly number[]): void {
    for (const group of groups) if (!this.has(group)) this.rewrite(group);
    this.#lacksGroups = false;
    this.#storage.writeHardState({ term: ENVELOPE_TERM, vote: HAS_ALL_GROUPS });
  }

  /** Reads a group's entries from `index` on, which must be in its log: see Storage.read. */
  read(group: number, index: number, count: number, into: Uint8Array): number {
    try {
      return this.#read(group, index, count, into);
    } catch (error) {
      if (error instanceof ReadFailure) return READ_FAILED;
      throw error;
    }
  }

  /** Reads all records of a group, so that {@link isDamaged} is up to date. */
  verify(group: number): void {
    const log = this.logOf(group);
    if (log === undefined || log.isDamaged) return;
    for (let next = log.state.compacted + 1; next <= log.state.last; ) {
      const location = log.locations.find(next, log.state.last);
      next = location.last + 1;
      if (this.#reader.entries(location, next) !== undefined) continue;
      this.rewrite(group);
      return;
    }
  }

  /** All entries of a group, a record at a time. */
  *runs(group: number): Generator<EntryRun> {
    const { compacted, last } = this.state(group);
    for (let next = compacted + 1; next <= last; ) {
      const run = this.#entriesAt(group, next);
      if (run === undefined) throw new DamageError(`entry ${next} of group ${group} is damaged`, this.directory);
      yield { first: next, bytes: run.bytes.slice() };
      next += run.count;
    }
  }

  /** Everything that is left of a group. Each chunk is valid until the next read. */
  image(group: number): GroupImage {
    const absent = this.#lacksGroups ? new PartialLog(group) : new GroupLog(group, 0, 0, NO_NOTE);
    const log = this.#groups.get(group) ?? absent;
    const chunks = log.chunks((run) => this.#reader.chunks(run));
    return { head: log.head, note: this.note(group), isExact: log.isExact, chunks };
  }

  /**
   * Writes everything that is left of a group again, with its patches.
   * @throws {ReadFailure}
   */
  rewrite(group: number): void {
    this.restore(this.image(group));
    if (this.logOf(group)?.isDamaged === true) this.#options.onLoss?.(group);
  }

  /** Gives a group another log. @param entries runs without a gap, from the compaction point on */
  replace(base: Pick<Head, "compacted" | "group" | "term" | "vote">, entries: readonly Uint8Array[]): void {
    const chunks: Chunk[] = [];
    for (const run of entries) {
      const { last = base.compacted, term = 0 } = chunks.at(-1) ?? {};
      for (const chunk of splitEntries(last + 1, run, linkTo(last + 1, term))) chunks.push(chunk);
    }
    const { last = base.compacted, term: lastTerm = 0 } = chunks.at(-1) ?? {};
    const head = { ...EMPTY_HEAD, ...base, known: true, last, lastTerm, origin: this.#next };
    this.restore({ head, note: this.note(base.group), isExact: true, chunks });
  }

  /** Writes a group's image at the end of the log, where its records start over. */
  restore(image: GroupImage): void {
    const { group } = image.head;
    const replay = new Replay(this.directory, this.#position);
    for (const bytes of this.#encoder.image(image, this.#next)) replay.apply({ first: this.#write(bytes), bytes });
    const log = replay.groups.get(group) as GroupLog | PartialLog;
    this.#liveBytes += log.liveBytes - (this.#groups.get(group)?.liveBytes ?? 0);
    this.#groups.delete(group);
    this.#groups.set(group, log);
    this.#changed.add(group);
    this.#notes.delete(group);
  }

  /** Has {@link clean} move all groups out of the present segments, which are then removed. */
  evacuate(): void {
    this.#floor = this.#next;
    this.#options.layout?.endSegment();
    // Without a write, there would be no new segment.
    this.#writeEnvelopeTerm();
  }

  /**
   * Frees space if there is more than `min` bytes of garbage, and more garbage than anything else. Writes up to about
   * `step` bytes of groups again. Later calls do the rest, each after the written part is durable.
   * @returns whether a sync is due
   */
  clean(min: number, step: number): boolean {
    const garbage = this.bytes - this.#liveBytes;
    const end = garbage > Math.max(min, this.#liveBytes) ? this.#next : this.#floor;
    if (end === 0) return false;
    let budget = step;
    try {
      // Starts with the group whose records begin first. A group that is written again moves to the end.
      for (const log of this.#groups.values()) {
        if (budget <= 0 || log.origin >= end) break;
        budget -= log.liveBytes;
        this.rewrite(log.group);
      }
    } catch (error) {
      if (error instanceof ReadFailure) return true;
      // An unfinished copy of a group has no effect, as after a crash.
      if (lacksDescriptor(error)) return false;
      throw error;
    }
    const [{ origin = this.#next, position = this.#position } = {}] = this.#groups.values();
    this.#storage.compact(origin - 1);
    this.#cut = position;
    this.#compacted = origin - 1;
    if (origin >= this.#floor) this.#floor = 0;
    return true;
  }

  #read(group: number, index: number, count: number, into: Uint8Array): number {
    const end = Math.min(index + count, this.state(group).last + 1);
    let copied = 0;
    for (let next = index; next < end; ) {
      const run = this.#entriesAt(group, next, end, into.length - copied);
      if (run === undefined) return copied > 0 ? copied : READ_LATER;
      if (run.count === 0) break;
      into.set(run.bytes, copied);
      copied += run.bytes.length;
      next += run.count;
    }
    if (copied === 0) throw new Error(`read of entry ${index}: it does not fit into ${into.length} bytes`);
    return copied;
  }

  /** Reads a group's entries like EnvelopeReader.entries. Undefined if the entry at `index` is lost. */
  #entriesAt(group: number, index: number, end?: number, limit = Number.POSITIVE_INFINITY) {
    for (let log = this.logOf(group); log !== undefined; log = this.logOf(group)) {
      if (log.isHole(index)) {
        const bytes = log.patchAt(index);
        return bytes && { bytes, count: Number(bytes.length <= limit) };
      }
      const run = this.#reader.entries(log.locations.find(index, log.state.last), index, end, limit);
      if (run !== undefined) return run;
      // This saves the record's intact entries, and makes holes of the others.
      this.rewrite(group);
    }
    throw new Error(`read of entry ${index} of group ${group}, which has no log`);
  }

  /** The log of a group that is about to write; created if there is none. */
  #log(group: number): GroupLog {
    if (this.#unread.delete(group) && this.#unread.size === 0) this.#reader.recovered = undefined;
    if (!this.#groups.has(group)) this.rewrite(group);
    const log = this.logOf(group);
    if (log === undefined) throw new Error(`write to group ${group}, which must be repaired first`);
    this.#changed.add(group);
    return log;
  }

  #change(log: GroupLog, change: () => void): void {
    const before = log.liveBytes;
    change();
    this.#liveBytes += log.liveBytes - before;
  }

  /** @returns the index of the envelope */
  #write(record: Uint8Array): number {
    const envelope = this.#next;
    // No entry may come before a hard state.
    if (envelope === 1 && this.#storage.written === 0) this.#writeEnvelopeTerm();
    this.#storage.append(envelope, record);
    this.#next = envelope + 1;
    this.#position += record.length;
    return envelope;
  }

  #writeEnvelopeTerm(): void {
    this.#storage.writeHardState({ term: ENVELOPE_TERM, vote: this.#lacksGroups ? LACKS_GROUPS : 0 });
  }
}
