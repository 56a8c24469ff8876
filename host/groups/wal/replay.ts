/**
 * Finds each group's log in the records of the shared log. The underlying log has already been checked. A record that
 * does not fit was written by another program, or by a faulty one, and is refused.
 */

import { entriesIn } from "../../core/entry.js";
import { type EntryRun, StorageError } from "../../traits/storage.js";
import type { Removal } from "../heads/tombstones.js";
import type { Chunk } from "./chunk.js";
import { foreignLog, GROUP_DAMAGE_HINT } from "./errors.js";
import { decodeRecord, type GroupRecord } from "./format.js";
import { GroupLog } from "./group-log.js";
import { PartialLog } from "./partial-log.js";

/** A checkpoint whose copies are not complete yet. If a crash cut them off, the group's records continue from
 * the previous checkpoint, and the next one replaces this one. */
interface Unfinished {
  readonly log: GroupLog | PartialLog;
  /** Index of the last expected entry. */
  readonly last: number;
}

export class Replay {
  /** The groups, in the order in which their records begin. */
  readonly groups = new Map<number, GroupLog | PartialLog>();
  readonly removals: Removal[] = [];
  /** Whether there are entries in records of version 1. */
  hasUnsealed = false;
  readonly #unfinished = new Map<number, Unfinished>();
  /** Groups whose records so far followed a checkpoint that is gone; a later one must follow. */
  readonly #headless = new Set<number>();

  constructor(
    readonly directory: string,
    /** Bytes of all records so far. */
    public position = 0,
  ) {}

  /** Takes the next entries of the underlying log. */
  apply({ bytes, first }: EntryRun): void {
    let envelope = first;
    for (const entry of entriesIn(bytes)) {
      const record = decodeRecord(entry);
      const violation = typeof record === "string" ? record : this.#take(record, envelope);
      if (violation !== undefined) throw foreignLog(this.directory, envelope, violation);
      this.position += entry.length;
      envelope++;
    }
  }

  /** Checks the log as a whole. */
  finish(): void {
    const [group] = this.#headless;
    if (group === undefined) return;
    const what = `the log in ${this.directory} lacks the beginning of group ${group}`;
    throw new StorageError(`${what}. ${GROUP_DAMAGE_HINT}.`, this.directory);
  }

  /** @returns what is wrong with the record, or undefined if nothing is. */
  #take(record: GroupRecord, envelope: number): string | undefined {
    const { group } = record;
    if ("isSealed" in record && !record.isSealed) this.hasUnsealed = true;
    if (record.type === "removed") {
      this.groups.delete(group);
      this.#headless.delete(group);
      this.removals.push({ group, envelope });
      return undefined;
    }
    if ("head" in record) this.#begin(record, envelope);
    if ("head" in record || record.type === "copy" || record.type === "partialEnd")
      return this.#continue(record, envelope);
    const log = this.groups.get(group);
    if (log instanceof PartialLog) return `changes group ${group}, which has no whole log`;
    if (log === undefined) this.#headless.add(group);
    else if (record.type === "hardState") log.state.setHardState(record.term, record.vote);
    else if (record.type === "truncate") log.truncate(record.index);
    else if (record.type === "compact") log.compact(record.index);
    else if (record.type === "append") return append(log, record.chunks, envelope, record.size);
    return undefined;
  }

  #begin({ group, head, note, type }: Extract<GroupRecord, { head: object }>, envelope: number): void {
    const { position } = this;
    const log =
      type === "partial" ? new PartialLog(group, envelope, position) : new GroupLog(group, envelope, position, note);
    this.#unfinished.set(group, { log, last: head.last });
    if (log instanceof PartialLog) return;
    if (head.known) log.state.setHardState(head.term, head.vote);
    log.state.compact(head.compacted);
  }

  /** Takes a record of an unfinished checkpoint. */
  #continue(record: GroupRecord, envelope: number): string | undefined {
    const { group } = record;
    const unfinished = this.#unfinished.get(group);
    // Its checkpoint was cut off, so the copies are useless.
    if (unfinished === undefined) {
      if (!this.groups.has(group)) this.#headless.add(group);
      return undefined;
    }
    const { last, log } = unfinished;
    if (log instanceof PartialLog) log.take(record, envelope);
    else if (record.type === "copy") {
      const violation = append(log, record.chunks, envelope, record.size);
      if (violation !== undefined) return violation;
    }
    if (log instanceof PartialLog ? record.type !== "partialEnd" : log.state.last < last) return undefined;
    this.#unfinished.delete(group);
    this.#headless.delete(group);
    this.groups.delete(group);
    this.groups.set(group, log);
    return undefined;
  }
}

function append(log: GroupLog, chunks: readonly Chunk[], envelope: number, size: number): string | undefined {
  const violation = log.state.checkAppend(chunks[0]?.first ?? 0);
  if (violation !== undefined) return `holds ${violation} of group ${log.group}`;
  log.append(chunks, envelope, size);
  return undefined;
}
