/**
 * Finds the remains of all groups in a damaged shared log, from its records, the gaps between them, and the table of heads. This file holds
 * the rules by which a host knows what each group may have acknowledged; docs/adr/R38-repair-of-groups.md argues them.
 */

import type { FileSystem } from "../../storage/fs/file-system.js";
import type { LogSurvey } from "../../traits/repair.js";
import { EMPTY_HEAD, type Head, hasLaterVote } from "../heads/head.js";
import { applyChanges, type StoredHeads } from "../heads/head-files.js";
import type { Removal } from "../heads/tombstones.js";
import { Carriers } from "./carriers.js";
import { type GroupImage, type GroupRecord, LACKS_GROUPS } from "./format.js";
import { Remains } from "./remains.js";

/** Records that are read before other work continues. */
const RECORDS_PER_TICK = 1024;

export interface GroupSurveyOptions {
  readonly fs: FileSystem;
  readonly directory: string;
  /** Of the underlying log. */
  readonly survey: LogSurvey;
  readonly table: StoredHeads;
  readonly tombstones: readonly Removal[];
}

/** Carriers that are lost, after those that the table covers. */
interface Gap {
  readonly first: number;
  readonly carriers: number;
  /** The groups whose next entries show that they had a record here. */
  readonly owners: number[];
}

/** @throws {StorageError} if this is not the log of a group host, or the disk fails */
export async function surveyGroups(options: GroupSurveyOptions): Promise<GroupSurvey> {
  const carriers = new Carriers(options.survey, options.directory);
  const first = await new GroupSurvey(options, carriers, []).run();
  const explained = first.gaps.filter((gap) => gap.owners.length === gap.carriers);
  return explained.length === 0 ? first : new GroupSurvey(options, carriers, explained).run();
}

export class GroupSurvey {
  readonly groups = new Map<number, Remains>();
  readonly gaps: Gap[] = [];
  /** The index of the last carrier that was read. */
  last: number;
  /** Whether a gap, or an earlier one, may hide all records of a group. */
  lacksGroups: boolean;
  readonly #options: GroupSurveyOptions;
  readonly #carriers: Carriers;
  readonly #explained: ReadonlyMap<number, Gap>;
  /** The carrier of each group's last removal. */
  readonly #removals: Map<number, number>;
  /** Each group's last index after its latest record, and the number of gaps before that. */
  readonly #ends = new Map<number, { readonly last: number; readonly gaps: number }>();
  #next: number;
  #hasPassedTable: boolean;

  /** @param explained gaps that hide one record of each owner, and so nothing else */
  constructor(options: GroupSurveyOptions, carriers: Carriers, explained: readonly Gap[]) {
    const { survey, table, tombstones } = options;
    this.#options = options;
    this.#carriers = carriers;
    this.#explained = new Map(explained.map((gap) => [gap.first, gap]));
    this.#removals = new Map(tombstones.map(({ carrier, group }) => [group, carrier]));
    this.last = survey.compacted;
    this.lacksGroups = survey.vote === LACKS_GROUPS;
    this.#next = survey.compacted + 1;
    // Every group was written again after such a table, unless it was removed.
    this.#hasPassedTable = table.carrier < survey.compacted;
  }

  async run(): Promise<this> {
    const { fs, table } = this.#options;
    let count = 0;
    for (const [carrier, record] of this.#carriers.all()) {
      this.#take(record, carrier);
      if (++count % RECORDS_PER_TICK === 0) await fs.pause?.();
    }
    const { upperBound } = this.#carriers;
    // If the table proves the bound wrong, the log does not say where it ended.
    this.#skipTo(upperBound < table.carrier ? Number.POSITIVE_INFINITY : upperBound + 1);
    if (this.gaps.length > 0 && table.isComplete) this.#adoptLastBatch();
    else if (this.gaps.length > 0) this.lacksGroups = true;
    else if (this.last === table.pending?.carrier) this.#adoptLastBatch();
    else if (this.last < (table.pending?.carrier ?? 0)) this.#restoreVotes();
    return this;
  }

  imageOf(remains: Remains): GroupImage {
    const { head, isExact, note } = remains;
    return { head, note, isExact, chunks: remains.chunks((run) => this.#carriers.read(run)) };
  }

  /** Whether the group is known to have been removed at this carrier or later. */
  #isRemoved(group: number, carrier: number): boolean {
    return carrier <= (this.#removals.get(group) ?? 0);
  }

  #take(record: GroupRecord, carrier: number): void {
    const { group } = record;
    this.#skipTo(carrier);
    this.#next++;
    this.last = carrier;
    if (this.#isRemoved(group, carrier)) return;
    if (record.type === "removed") {
      this.groups.delete(group);
      this.#ends.delete(group);
      this.#removals.set(group, carrier);
      return;
    }
    const end = this.#ends.get(group);
    if (record.type === "append" && end?.gaps === this.gaps.length - 1 && (record.chunks[0]?.first ?? 0) > end.last + 1)
      this.gaps.at(-1)?.owners.push(group);
    const remains = this.#remainsOf(group);
    remains.take(record, carrier);
    if (this.#hasPassedTable) this.#ends.set(group, { last: remains.head.last, gaps: this.gaps.length });
  }

  /** The carriers from the next one up to this one, exclusive, are lost. */
  #skipTo(carrier: number): void {
    const { table } = this.#options;
    if (!this.#hasPassedTable && carrier > table.carrier) {
      this.#adopt(table.heads);
      for (const { group, origin } of table.heads.values()) this.groups.get(group)?.forgetBefore(origin);
      this.#next = Math.max(this.#next, table.carrier + 1);
      this.#hasPassedTable = true;
    }
    const first = this.#next;
    if (carrier <= first) return;
    this.#next = carrier;
    const explained = this.#explained.get(first);
    for (const group of explained?.owners ?? []) this.groups.get(group)?.gap({ hidesVotes: false });
    if (explained !== undefined) return;
    for (const remains of this.groups.values()) remains.gap({ hidesVotes: true });
    if (this.#hasPassedTable) this.gaps.push({ first, carriers: carrier - first, owners: [] });
  }

  /** The log's last batch is whole, or its end is damaged. So that batch may have been reported durable. No later one was. */
  #adoptLastBatch(): void {
    const { heads, pending } = this.#options.table;
    const latest = new Map(heads);
    if (pending !== undefined) applyChanges(latest, pending);
    this.#adopt(latest);
    // Otherwise the earlier runs stay: they are the only ones if this batch began to write their group again.
    for (const group of pending?.removed ?? []) this.groups.get(group)?.forgetBefore(latest.get(group)?.origin ?? 0);
  }

  /** See SharedLog.restoreVotes. */
  #restoreVotes(): void {
    for (const later of this.#options.table.pending?.heads ?? []) {
      const { group, term, vote } = later;
      const head = this.groups.get(group)?.head ?? { ...EMPTY_HEAD, group, isVoteKnown: !this.lacksGroups };
      if (head.isVoteKnown && hasLaterVote(later, head))
        this.#remainsOf(group).adopt({ ...head, known: true, term, vote });
    }
  }

  /** These are all groups. */
  #adopt(heads: ReadonlyMap<number, Head>): void {
    for (const group of this.groups.keys()) if (!heads.has(group)) this.groups.delete(group);
    for (const head of heads.values()) {
      if (!this.#isRemoved(head.group, head.origin)) this.#remainsOf(head.group).adopt(head);
    }
  }

  #remainsOf(group: number): Remains {
    const remains = this.groups.get(group) ?? new Remains(group);
    this.groups.set(group, remains);
    return remains;
  }
}
