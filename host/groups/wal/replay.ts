/**
 * Finds each group's log in the records of the shared log. The underlying log has already been checked. A record that
 * does not fit was written by another program, or by a faulty one, and is refused.
 */

import { entrySizeAt } from "../../core/entry.js";
import { LogState } from "../../storage/wal/log-state.js";
import { type EntryRun, StorageError } from "../../traits/storage.js";
import { GROUP_DAMAGE_HINT } from "./errors.js";
import {
  countEntries,
  decodeCheckpoint,
  decodeHardState,
  decodeRecord,
  type GroupRecord,
  noteIn,
  RecordKind,
} from "./format.js";
import { GroupLog } from "./group-log.js";

/** A checkpoint whose copied entries are not complete yet. If a crash cut them off, the group's records continue from
 * the previous checkpoint, and the next one replaces this one. */
interface Unfinished {
  readonly log: GroupLog;
  /** Index of the last expected entry. */
  readonly last: number;
}

export class Replay {
  /** The groups, in the order in which their records begin. */
  readonly groups = new Map<number, GroupLog>();
  /** Bytes of all records so far. */
  position = 0;
  readonly #directory: string;
  readonly #unfinished = new Map<number, Unfinished>();
  /** Groups whose records so far followed a checkpoint that is gone; a later one must follow. */
  readonly #headless = new Set<number>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Takes the next entries of the underlying log. */
  apply({ bytes, first }: EntryRun): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let carrier = first;
    for (let at = 0; at < bytes.length; carrier++) {
      const record = decodeRecord(view, at);
      const violation = record === undefined ? "is not a record of a group" : this.#take(record, carrier, bytes, view);
      if (violation !== undefined) {
        const what = `entry ${carrier} of the log in ${this.#directory} ${violation}`;
        throw new StorageError(
          `${what}: this is not the log of a group host. Give the host a folder of its own.`,
          this.#directory,
        );
      }
      const size = entrySizeAt(view, at);
      this.position += size;
      at += size;
    }
  }

  /** Checks the log as a whole. */
  finish(): void {
    const [group] = this.#headless;
    if (group === undefined) return;
    const what = `the log in ${this.#directory} lacks the beginning of group ${group}`;
    throw new StorageError(`${what}. ${GROUP_DAMAGE_HINT}.`, this.#directory);
  }

  /** @returns what is wrong with the record, or undefined if nothing is. */
  #take(record: GroupRecord, carrier: number, bytes: Uint8Array, view: DataView): string | undefined {
    const { group, kind } = record;
    if (kind === RecordKind.checkpoint) {
      return this.#begin(record, carrier, view, noteIn(bytes.subarray(record.from, record.to)));
    }
    if (kind === RecordKind.copied) return this.#copy(record, carrier, bytes.subarray(record.from, record.to));
    if (kind === RecordKind.removed) {
      this.groups.delete(group);
      this.#headless.delete(group);
      return undefined;
    }
    const log = this.groups.get(group);
    if (log !== undefined) return change(log, record, carrier, bytes, view);
    this.#headless.add(group);
    return undefined;
  }

  #begin(record: GroupRecord, carrier: number, view: DataView, note: Uint8Array): string | undefined {
    const log = new GroupLog(record.group, carrier, this.position, note);
    const said = new LogState();
    decodeCheckpoint(view, record, said);
    if (said.last < said.compacted) return "is a checkpoint that ends before it begins";
    if (said.known) log.state.setHardState(said.term, said.vote);
    log.state.compacted = said.compacted;
    log.state.last = said.compacted;
    this.#unfinished.set(record.group, { log, last: said.last });
    this.#finishCheckpoint(record.group);
    return undefined;
  }

  #copy({ group, index }: GroupRecord, carrier: number, entries: Uint8Array): string | undefined {
    const unfinished = this.#unfinished.get(group);
    // Its checkpoint was cut off, so the copies are useless.
    if (unfinished === undefined) {
      if (!this.groups.has(group)) this.#headless.add(group);
      return undefined;
    }
    const violation = append(unfinished.log, index, carrier, entries);
    this.#finishCheckpoint(group);
    return violation;
  }

  #finishCheckpoint(group: number): void {
    const unfinished = this.#unfinished.get(group);
    if (unfinished === undefined || unfinished.log.state.last < unfinished.last) return;
    this.#unfinished.delete(group);
    this.#headless.delete(group);
    this.groups.delete(group);
    this.groups.set(group, unfinished.log);
  }
}

/** @returns what is wrong with the record, or undefined if nothing is. */
function change(
  log: GroupLog,
  record: GroupRecord,
  carrier: number,
  bytes: Uint8Array,
  view: DataView,
): string | undefined {
  switch (record.kind) {
    case RecordKind.hardState: {
      const { term, vote } = decodeHardState(view, record.from);
      log.state.setHardState(term, vote);
      return undefined;
    }
    case RecordKind.entries:
      return append(log, record.index, carrier, bytes.subarray(record.from, record.to));
    case RecordKind.truncate:
      log.truncate(record.index);
      return undefined;
    case RecordKind.compact:
      log.compact(record.index);
      return undefined;
    default:
      return `is a record of unknown kind ${record.kind}`;
  }
}

function append(log: GroupLog, first: number, carrier: number, entries: Uint8Array): string | undefined {
  const violation = log.state.checkAppend(first);
  if (violation !== undefined) return `holds ${violation} of group ${log.group}`;
  const count = countEntries(entries);
  if (count === 0) return "holds bytes that are not whole entries";
  log.append(first, count, carrier, entries.length);
  return undefined;
}
