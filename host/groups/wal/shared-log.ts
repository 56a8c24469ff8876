/**
 * The logs of all groups in the underlying log: writes records, reads them back, and frees space. Everything before the
 * oldest checkpoint in use is cut off. A group that prevents that is written again at the end, with its state and the
 * entries it still has. Because this happens only when more than half of the log is garbage, it at most doubles the
 * bytes written.
 */

import { entrySizeAt } from "../../core/entry.js";
import { LogState } from "../../storage/wal/log-state.js";
import { type EntryRun, READ_FAILED, type Storage, StorageError } from "../../traits/storage.js";
import { BODY, CARRIER_TERM, countEntries, RecordEncoder, RecordKind } from "./format.js";
import { GroupLog } from "./group-log.js";
import type { Location } from "./record-locations.js";
import type { RecoveredRuns } from "./recovered-runs.js";
import type { Replay } from "./replay.js";

const INITIAL_BYTES = 4096;
const NO_NOTE = new Uint8Array(0);

/** A buffer for one record, as large as the largest one so far. */
class RecordBuffer {
  bytes = new Uint8Array(INITIAL_BYTES);
  view = new DataView(this.bytes.buffer);

  reserve(size: number): void {
    if (size <= this.bytes.length) return;
    this.bytes = new Uint8Array(size);
    this.view = new DataView(this.bytes.buffer);
  }
}

/** Bytes [from, to) of a buffer: `count` entries. */
interface Run {
  readonly from: number;
  readonly to: number;
  readonly count: number;
}

export class SharedLog {
  readonly #storage: Storage;
  readonly #groups: Map<number, GroupLog>;
  readonly #encoder = new RecordEncoder();
  readonly #buffer = new RecordBuffer();
  /** Index of the next entry in the underlying log. */
  #next: number;
  /** Bytes of all records since the log was opened, including those that were cut off. */
  #position: number;
  /** Bytes that were cut off. */
  #cut = 0;
  #liveBytes = 0;
  /**
   * The records that were read when the log was opened, and the groups that may still need it because they have not
   * written yet.
   */
  #recovered: RecoveredRuns | undefined;
  readonly #unread: Set<number>;
  /** Notes that a group's next checkpoint takes up. */
  readonly #notes = new Map<number, Uint8Array>();

  /** `storage` is open, its entries have been replayed, and the next one gets index `next`. */
  constructor(storage: Storage, replay: Replay, next: number, recovered?: RecoveredRuns) {
    this.#storage = storage;
    this.#groups = replay.groups;
    this.#recovered = recovered;
    this.#unread = new Set(replay.groups.keys());
    this.#position = replay.position;
    this.#next = next;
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

  state(group: number): LogState {
    return this.#groups.get(group)?.state ?? new LogState();
  }

  /** The note on the owner of a group's log; empty if there is none. */
  note(group: number): Uint8Array {
    return this.#notes.get(group) ?? this.#groups.get(group)?.note ?? NO_NOTE;
  }

  /** Durable with the first write of a new group. A group that has a log already gets it when that is written again. */
  setNote(group: number, note: Uint8Array): void {
    this.#notes.set(group, note);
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
    const count = countEntries(entries);
    if (count === 0) throw new Error(`append of ${entries.length} bytes that are not a run of whole entries`);
    const log = this.#log(group);
    const carrier = this.#write(this.#encoder.entries(group, RecordKind.entries, first, entries));
    this.#change(log, () => log.append(first, count, carrier, entries.length));
  }

  /** `index` is above the compaction point. */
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
    this.#write(this.#encoder.mark(group, RecordKind.removed, 0));
    this.#groups.delete(group);
    this.#liveBytes -= log.liveBytes;
  }

  /** See Storage.read; `index` is in the log. */
  read(group: number, index: number, count: number, into: Uint8Array): number {
    const log = this.#groups.get(group);
    if (log === undefined) throw new Error(`read of entry ${index} of group ${group}, which has no log`);
    const end = Math.min(index + count, log.state.last + 1);
    let copied = 0;
    for (let next = index; next < end; ) {
      const location = log.locations.find(next, log.state.last);
      if (!this.#load(location, this.#buffer)) return READ_FAILED;
      const run = walk(this.#buffer, location, next, end, into.length - copied);
      if (run.count === 0) break;
      into.set(this.#buffer.bytes.subarray(run.from, run.to), copied);
      copied += run.to - run.from;
      next += run.count;
    }
    if (copied === 0) throw new Error(`read of entry ${index}: it does not fit into ${into.length} bytes`);
    return copied;
  }

  /** All entries of a group, a record at a time. */
  *runs(group: number): Generator<EntryRun> {
    const log = this.#groups.get(group);
    if (log === undefined) return;
    const buffer = new RecordBuffer();
    for (let next = log.state.compacted + 1; next <= log.state.last; ) {
      const location = log.locations.find(next, log.state.last);
      if (!this.#load(location, buffer)) throw new StorageError(`the entries of group ${group} cannot be read back.`);
      const { count, from, to } = walk(buffer, location, next);
      yield { first: next, bytes: buffer.bytes.subarray(from, to) };
      next += count;
    }
  }

  /**
   * Frees space if there is more than `min` bytes of garbage, and more garbage than anything else. Writes up to about
   * `step` bytes of groups again. Later calls do the rest, each after the written part is durable.
   * @returns whether something was written
   */
  clean(min: number, step: number): boolean {
    const garbage = this.bytes - this.#liveBytes;
    if (garbage <= Math.max(min, this.#liveBytes)) return false;
    const end = this.#next;
    let budget = step;
    // Starts with the group whose records begin first. A group that is written again moves to the end.
    for (const log of this.#groups.values()) {
      if (budget <= 0 || log.origin >= end) break;
      budget -= log.liveBytes;
      if (!this.#checkpoint(log)) return true;
    }
    const [oldest] = this.#groups.values();
    this.#storage.compact((oldest?.origin ?? this.#next) - 1);
    this.#cut = oldest?.position ?? this.#position;
    return true;
  }

  /** The log of a group that is about to write; created if there is none. */
  #log(group: number): GroupLog {
    if (this.#unread.delete(group) && this.#unread.size === 0) this.#recovered = undefined;
    const present = this.#groups.get(group);
    if (present !== undefined) return present;
    const log = new GroupLog(group, this.#next, this.#position, this.#takeNote(group));
    this.#write(this.#encoder.checkpoint(group, log.state, log.note));
    this.#groups.set(group, log);
    this.#liveBytes += log.liveBytes;
    return log;
  }

  /**
   * Writes everything that is left of a group again.
   * @returns whether it could be read
   */
  #checkpoint(log: GroupLog): boolean {
    const { group, locations, state } = log;
    const copy = new GroupLog(group, this.#next, this.#position, this.#takeNote(group));
    this.#write(this.#encoder.checkpoint(group, state, copy.note));
    if (state.known) copy.state.setHardState(state.term, state.vote);
    copy.state.compacted = state.compacted;
    copy.state.last = state.compacted;
    while (copy.state.last < state.last) {
      const first = copy.state.last + 1;
      const location = locations.find(first, state.last);
      if (!this.#load(location, this.#buffer)) return false;
      const { count, from, to } = walk(this.#buffer, location, first);
      const entries = this.#buffer.bytes.subarray(from, to);
      const carrier = this.#write(this.#encoder.entries(group, RecordKind.copied, first, entries));
      copy.append(first, count, carrier, entries.length);
    }
    this.#groups.delete(group);
    this.#groups.set(group, copy);
    this.#liveBytes += copy.liveBytes - log.liveBytes;
    return true;
  }

  /** The note for the checkpoint that is about to be written. */
  #takeNote(group: number): Uint8Array {
    const note = this.note(group);
    this.#notes.delete(group);
    return note;
  }

  #change(log: GroupLog, change: () => void): void {
    const before = log.liveBytes;
    change();
    this.#liveBytes += log.liveBytes - before;
  }

  /** @returns the index of the entry that contains the record */
  #write(record: Uint8Array): number {
    const carrier = this.#next;
    // No entry may come before a hard state.
    if (carrier === 1 && this.#storage.written === 0) this.#storage.writeHardState({ term: CARRIER_TERM, vote: 0 });
    this.#storage.append(carrier, record);
    this.#next = carrier + 1;
    this.#position += record.length;
    return carrier;
  }

  /** @returns whether the record could be read; if not, the storage has reported why */
  #load({ bytes, carrier }: Location, buffer: RecordBuffer): boolean {
    buffer.reserve(BODY + bytes);
    if (this.#recovered?.copy(carrier, buffer.bytes) === true) return true;
    return this.#storage.read(carrier, 1, buffer.bytes) > 0;
  }
}

/** Finds the entries of a record from `next` on, before `end`, as many as fit `limit` bytes. */
function walk(
  { view }: RecordBuffer,
  location: Location,
  next: number,
  end = Number.POSITIVE_INFINITY,
  limit = Number.POSITIVE_INFINITY,
): Run {
  let from = BODY;
  for (let skipped = location.first; skipped < next; skipped++) from += entrySizeAt(view, from);
  let to = from;
  let count = 0;
  while (next + count <= location.last && next + count < end) {
    const after = to + entrySizeAt(view, to);
    if (after - from > limit) break;
    to = after;
    count++;
  }
  return { from, to, count };
}
