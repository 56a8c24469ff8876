/**
 * Finds the partial logs of all groups in a damaged shared log, from its records, the gaps between them, and the table of heads. This file holds
 * the rules by which a host knows what each group may have acknowledged; docs/adr/R38-repair-of-groups.md argues them.
 */

import type { FileSystem } from "../../storage/fs/file-system.js";
import type { LogScan } from "../../traits/repair.js";
import { EMPTY_HEAD, type Head, hasLaterVote } from "../heads/head.js";
import { applyChanges, type StoredHeads } from "../heads/head-files.js";
import type { Removal } from "../heads/tombstones.js";
import { Envelopes } from "./envelopes.js";
import { type GroupImage, type GroupRecord, LACKS_GROUPS } from "./format.js";
import { PartialLog } from "./partial-log.js";

/** Records that are read before other work continues. */
const RECORDS_PER_TICK = 1024;

export interface GroupScanOptions {
  readonly fs: FileSystem;
  readonly directory: string;
  /** The scan of the underlying log. */
  readonly scan: LogScan;
  readonly table: StoredHeads;
  readonly tombstones: readonly Removal[];
}

/** Envelopes that are lost, after those that the table covers. */
interface Gap {
  readonly first: number;
  readonly envelopes: number;
  /** The groups whose next entries show that they had a record here. */
  readonly owners: number[];
}

/** @throws {StorageError} if this is not the log of a group host, or the disk fails */
export async function scanGroups(options: GroupScanOptions): Promise<GroupScan> {
  const envelopes = new Envelopes(options.scan, options.directory);
  const first = await new GroupScan(options, envelopes, []).run();
  const explained = first.gaps.filter((gap) => gap.owners.length === gap.envelopes);
  return explained.length === 0 ? first : new GroupScan(options, envelopes, explained).run();
}

export class GroupScan {
  readonly groups = new Map<number, PartialLog>();
  readonly gaps: Gap[] = [];
  /** The index of the last envelope that was read. */
  last: number;
  /** Whether a gap, or an earlier one, may hide all records of a group. */
  lacksGroups: boolean;
  readonly #options: GroupScanOptions;
  readonly #envelopes: Envelopes;
  readonly #explained: ReadonlyMap<number, Gap>;
  /** The envelope of each group's last removal. */
  readonly #removals: Map<number, number>;
  /** Each group's last index after its latest record, and the number of gaps before that. */
  readonly #ends = new Map<number, { readonly last: number; readonly gaps: number }>();
  #next: number;
  #hasPassedTable: boolean;
  /** Whether the log has acknowledged writes that the table lacks. The table bounds nothing then. */
  #isTableStale = false;

  /** @param explained gaps that hide one record of each owner, and so nothing else */
  constructor(options: GroupScanOptions, envelopes: Envelopes, explained: readonly Gap[]) {
    const { scan, table, tombstones } = options;
    this.#options = options;
    this.#envelopes = envelopes;
    this.#explained = new Map(explained.map((gap) => [gap.first, gap]));
    this.#removals = new Map(tombstones.map(({ envelope, group }) => [group, envelope]));
    this.last = scan.compacted;
    this.lacksGroups = scan.vote === LACKS_GROUPS;
    this.#next = scan.compacted + 1;
    // Every group was written again after such a table, unless it was removed.
    this.#hasPassedTable = table.envelope < scan.compacted;
  }

  async run(): Promise<this> {
    const { fs, table } = this.#options;
    let count = 0;
    for (const [envelope, record] of this.#envelopes.all()) {
      this.#take(record, envelope);
      if (++count % RECORDS_PER_TICK === 0) await fs.pause?.();
    }
    const { upperBound } = this.#envelopes;
    // If the table proves the bound wrong, the log does not say where it ended.
    this.#skipTo(upperBound < table.envelope ? Number.POSITIVE_INFINITY : upperBound + 1);
    if (this.gaps.length > 0 && !this.#isTableStale && table.isComplete) this.#adoptLastBatch();
    else if (this.gaps.length > 0) this.lacksGroups = true;
    else if (this.last === table.pending?.envelope) this.#adoptLastBatch();
    else if (this.last < (table.pending?.envelope ?? 0)) this.#restoreVotes();
    return this;
  }

  imageOf(partial: PartialLog): GroupImage {
    const { head, isExact, note } = partial;
    return { head, note, isExact, chunks: partial.chunks((run) => this.#envelopes.read(run)) };
  }

  /** Whether the group is known to have been removed at this envelope or later. */
  #isRemoved(group: number, envelope: number): boolean {
    return envelope <= (this.#removals.get(group) ?? 0);
  }

  #take(record: GroupRecord, envelope: number): void {
    const { group } = record;
    this.#skipTo(envelope);
    this.#next++;
    this.last = envelope;
    this.#isTableStale ||= this.#outdatesTable(record, envelope);
    if (this.#isRemoved(group, envelope)) return;
    if (record.type === "removed") {
      this.groups.delete(group);
      this.#ends.delete(group);
      this.#removals.set(group, envelope);
      return;
    }
    const end = this.#ends.get(group);
    if (record.type === "append" && end?.gaps === this.gaps.length - 1 && (record.chunks[0]?.first ?? 0) > end.last + 1)
      this.gaps.at(-1)?.owners.push(group);
    const partial = this.#partialLogOf(group);
    partial.take(record, envelope);
    if (this.#hasPassedTable) this.#ends.set(group, { last: partial.head.last, gaps: this.gaps.length });
  }

  /** Whether a record proves the table of heads stale. Copies do not: a rebuild writes them before its table. */
  #outdatesTable({ type }: GroupRecord, envelope: number): boolean {
    const { scan, table } = this.#options;
    const isReported = (type === "append" || type === "hardState") && envelope <= (scan.confirmed ?? 0);
    return isReported && envelope > (table.pending ?? table).envelope;
  }

  /** Records that all envelopes from the next one up to `envelope`, exclusive, are lost. */
  #skipTo(envelope: number): void {
    const { table } = this.#options;
    if (!this.#hasPassedTable && envelope > table.envelope) {
      this.#adopt(table.heads);
      for (const { group, origin } of table.heads.values()) this.groups.get(group)?.forgetBefore(origin);
      this.#next = Math.max(this.#next, table.envelope + 1);
      this.#hasPassedTable = true;
    }
    const first = this.#next;
    if (envelope <= first) return;
    this.#next = envelope;
    const explained = this.#explained.get(first);
    for (const group of explained?.owners ?? []) this.groups.get(group)?.gap({ hidesVotes: false });
    if (explained !== undefined) return;
    for (const partial of this.groups.values()) partial.gap({ hidesVotes: true });
    if (this.#hasPassedTable) this.gaps.push({ first, envelopes: envelope - first, owners: [] });
  }

  /** Adopts the heads of the log's last batch, which may have been reported durable. No later batch was. */
  #adoptLastBatch(): void {
    const { heads, pending } = this.#options.table;
    const latest = new Map(heads);
    if (pending !== undefined) applyChanges(latest, pending);
    this.#adopt(latest);
    // Otherwise the earlier runs stay: they are the only ones if this batch began to write their group again.
    for (const group of pending?.removed ?? []) this.groups.get(group)?.forgetBefore(latest.get(group)?.origin ?? 0);
  }

  /** Takes the terms and votes of a batch that seems torn: see SharedLog.restoreVotes. */
  #restoreVotes(): void {
    for (const later of this.#options.table.pending?.heads ?? []) {
      const { group, term, vote } = later;
      const head = this.groups.get(group)?.head ?? { ...EMPTY_HEAD, group, isVoteKnown: !this.lacksGroups };
      if (head.isVoteKnown && hasLaterVote(later, head))
        this.#partialLogOf(group).adopt({ ...head, known: true, term, vote });
    }
  }

  /** Takes `heads` as the complete list of groups, with their heads. */
  #adopt(heads: ReadonlyMap<number, Head>): void {
    for (const group of this.groups.keys()) if (!heads.has(group)) this.groups.delete(group);
    for (const head of heads.values()) {
      if (!this.#isRemoved(head.group, head.origin)) this.#partialLogOf(head.group).adopt(head);
    }
  }

  #partialLogOf(group: number): PartialLog {
    const partial = this.groups.get(group) ?? new PartialLog(group);
    this.groups.set(group, partial);
    return partial;
  }
}
