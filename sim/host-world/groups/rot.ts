/**
 * Rot in the files of group hosts. On a minority of the hosts it may hit anything. On any number of hosts at once, its only limit is the
 * promise under test: each committed entry of each group keeps one intact copy, in a log or in a snapshot.
 *
 * Rot spares what no host can decide: a sector that only the last batch has, until the table of heads confirms that batch, because its loss
 * looks like a torn write. On a majority it also spares entries that are not known to be committed, and one copy of each row of the journal.
 */

import { basename } from "node:path";
import { entriesIn } from "../../../host/core/entry.js";
import { HEADS_NAME, JOURNAL_NAME, parseHeads } from "../../../host/groups/heads/head-files.js";
import { decodeRecord } from "../../../host/groups/wal/format.js";
import { PAGE_BYTES } from "../../../host/storage/fs/bad-sectors.js";
import { snapshotIndex } from "../../../host/storage/fs/snapshot-names.js";
import * as wal from "../../../host/storage/wal/format.js";
import { segmentNumber } from "../../../host/storage/wal/segment.js";
import { DIRECTORY } from "../disk/directory.js";
import { type Inode, type Rot, SECTOR } from "../disk/inode.js";
import type { Volume } from "../disk/volume.js";
import { type GroupContext, type HostOnDisk, snapshotDirectory } from "./context.js";

const HEADS = `${DIRECTORY}/${HEADS_NAME}`;
const JOURNAL = `${DIRECTORY}/${JOURNAL_NAME}`;
/** One in this many cases of rot on a minority also destroys all copies of some rows of the table of heads. */
const WITH_TABLES = 4;
/** The most cases of bit rot that are drawn for one host in one burst. */
const MAX_DRAWS = 4;
/** One in this many bursts of bit rot aims at the ends of the logs. */
const AT_ENDS = 2;
const MAX_END_SECTORS = 3;

type Drawn = ReturnType<Volume["drawRot"]>;

/** An entry of a group, at the bytes [from, to) of its segment. */
interface StoredEntry {
  readonly group: number;
  readonly index: number;
  readonly from: number;
  readonly to: number;
}

/** A record of the underlying log, at the bytes [from, to) of its segment. */
interface StoredRecord {
  readonly from: number;
  readonly to: number;
  readonly firstEnvelope: number;
  readonly envelopes: number;
  readonly entries: readonly StoredEntry[];
}

/** Applies bit rot to a disk, without regard to copies on other hosts. Returns whether it did. */
export function rotAnywhere(volume: Volume): boolean {
  const { random } = volume.options;
  const drawn = random.oneIn(2 * AT_ENDS) ? drawEnd(volume) : volume.drawRot();
  if (drawn === undefined || (drawn.rot.bytes.length > 1 && !leavesSign(volume, drawn))) return false;
  const isAtEnd = reachesEnd(volume, drawn);
  drawn.inode.rot(drawn.rot);
  // Without the table, a lost end may pass for a torn write.
  if (isAtEnd || !random.oneIn(WITH_TABLES)) return true;
  const [heads, journal] = [volume.names.get(HEADS), volume.names.get(JOURNAL)];
  if (heads === undefined || journal === undefined || heads.durable.length === 0) return true;
  const rot = heads.drawRot(random);
  const twin = 2 * rot.at - (rot.at % PAGE_BYTES);
  for (const [inode, at] of [
    [heads, rot.at],
    [journal, twin],
    [journal, twin + PAGE_BYTES],
  ] as const)
    if (at + rot.bytes.length <= inode.durable.length) inode.rot({ ...rot, at });
  return true;
}

/** Bit rot on several hosts at one moment, at which all of them run and are undamaged. */
export class RotBurst {
  /** The entries that each host has lost, as "group/index". */
  readonly #lost = new Map<HostOnDisk, Set<string>>();
  /** The hosts that have lost the end of their log, and those among them whose last batch may hold uncommitted entries. */
  readonly endless = new Set<HostOnDisk>();
  readonly #unsure = new Set<HostOnDisk>();
  readonly aimsAtEnds: boolean;

  constructor(
    private readonly world: GroupContext,
    private readonly hosts: readonly HostOnDisk[],
  ) {
    this.aimsAtEnds = world.random.oneIn(AT_ENDS);
  }

  /** Applies bit rot to one host. Returns a description of it; undefined if nothing was damaged. */
  hit(host: HostOnDisk): string | undefined {
    const { volume } = host;
    const draws = 1 + this.world.random.below(MAX_DRAWS);
    const done = Array.from({ length: draws }, (_, i) =>
      this.#tryRot(host, i === 0 && this.aimsAtEnds ? drawEnd(volume) : volume.drawRot()),
    ).filter((what) => what !== undefined);
    return done.length === 0 ? undefined : done.join(" and ");
  }

  #tryRot(host: HostOnDisk, drawn: Drawn): string | undefined {
    const { volume } = host;
    // A file that is being renamed or removed is spared.
    if (drawn === undefined || volume.names.get(drawn.name) !== drawn.inode || drawn.name.endsWith(".new")) return;
    const { inode, name, rot } = drawn;
    if (!leavesSign(volume, drawn) || (name === JOURNAL && !volume.isIntact(JOURNAL))) return;
    const hit = isSegment(name) ? lostEntries(inode, rot) : [];
    if (hit.some(({ group, index }) => index > this.#committed(group))) return;
    const isAtEnd = reachesEnd(volume, drawn);
    const isAhead = (group: number) => (host.running?.node(group)?.status.lastIndex ?? 0) > this.#committed(group);
    const isUnsure = isAtEnd && this.world.records.some(({ group }) => isAhead(group));
    if (isUnsure && 2 * new Set([...this.#unsure, host]).size >= this.hosts.length) return;
    const before = this.#lost.get(host) ?? new Set();
    this.#lost.set(host, new Set([...before, ...hit.map(({ group, index }) => `${group}/${index}`)]));
    inode.rots.push(rot);
    const hasCopy = this.world.records.every(({ group }) => this.#hasEverything(group));
    inode.rots.pop();
    if (!hasCopy) {
      this.#lost.set(host, before);
      return;
    }
    inode.scatter(rot);
    if (isAtEnd) this.endless.add(host);
    if (isUnsure) this.#unsure.add(host);
    return `${rot.bytes.length === 1 ? "a bit" : `${rot.bytes.length} bytes`} at byte ${rot.at} of ${name}`;
  }

  #committed(group: number): number {
    return this.world.records[group]?.applications.last ?? 0;
  }

  /** Whether the newest intact snapshot and the intact entries after it reach the last entry that was applied. */
  #hasEverything(group: number): boolean {
    const intact = new Set<number>();
    let base = 0;
    let needed = this.#committed(group);
    for (const host of this.hosts) {
      const { applied = 0, durable = 0 } = host.running?.node(group)?.status ?? {};
      const newest = newestSnapshot(host.volume, group);
      if (host.volume.isIntact(newest.name)) base = Math.max(base, newest.index);
      needed = Math.max(needed, applied);
      for (let index = newest.index + 1; index <= Math.min(applied, durable); index++) {
        if (this.#lost.get(host)?.has(`${group}/${index}`) !== true) intact.add(index);
      }
    }
    for (let index = base + 1; index <= needed; index++) if (!intact.has(index)) return false;
    return true;
  }
}

/** The files with scattered rot that a node may still read. It does not know its older snapshots after a restart. */
export function rottenFiles(volume: Volume, groups: number): string[] {
  const newest = Array.from({ length: groups }, (_, group) => newestSnapshot(volume, group).name);
  const isUsed = (name: string) => name.startsWith(DIRECTORY) || newest.includes(name);
  return [...volume.names].filter(([name, { rots }]) => rots.length > 0 && isUsed(name)).map(([name]) => name);
}

function isSegment(name: string): boolean {
  return segmentNumber(basename(name)) !== undefined;
}

function newestSnapshot(volume: Volume, group: number): { readonly name: string; readonly index: number } {
  const names = [...volume.names.keys()].filter((name) => name.startsWith(`${snapshotDirectory(group)}/`));
  const found = names.map((name) => ({ name, index: snapshotIndex(basename(name)) ?? 0 }));
  return found.reduce((a, b) => (b.index > a.index ? b : a), { name: "", index: 0 });
}

/** Draws zeros or garbage for the last sectors of the last segment that has records. */
function drawEnd(volume: Volume): Drawn {
  const { random } = volume.options;
  const segments = [...volume.names].filter(([name, inode]) => isSegment(name) && recordsOf(inode).length > 0);
  const [name, inode] = segments.sort(([a], [b]) => (a < b ? -1 : 1)).at(-1) ?? [];
  if (name === undefined || inode === undefined) return undefined;
  const at = SECTOR * Math.max(0, Math.ceil(inode.durable.length / SECTOR) - 1 - random.below(MAX_END_SECTORS));
  const before = inode.durable.bytes.slice(at);
  const isGarbage = random.oneIn(2);
  return { name, inode, rot: { at, before, bytes: before.map(() => (isGarbage ? random.below(256) : 0)) } };
}

/** Whether the rot changes a file, and in a segment begins within the records that the durable table of heads confirms. */
function leavesSign(volume: Volume, { name, rot }: NonNullable<Drawn>): boolean {
  const changed = rot.bytes.findIndex((byte, i) => byte !== rot.before[i]);
  if (changed < 0 || !isSegment(name)) return changed >= 0 && !name.endsWith(".repair");
  return hasConfirmedRecord(volume, name, ({ to }) => to > rot.at + changed);
}

/** Whether the rot is in a segment, and no confirmed record follows it. */
function reachesEnd(volume: Volume, { name, rot }: NonNullable<Drawn>): boolean {
  return isSegment(name) && !hasConfirmedRecord(volume, name, ({ from }) => from >= rot.at + rot.bytes.length);
}

/** Whether the table of heads confirms a record in a later segment, or one in this segment that `counts` accepts. */
function hasConfirmedRecord(volume: Volume, name: string, counts: (record: StoredRecord) => boolean): boolean {
  const journal = volume.names.get(JOURNAL);
  const isDurable = journal !== undefined && (volume.isIntact(JOURNAL) || journal.rots.length > 0);
  const confirmed = isDurable ? parseHeads(undefined, beforeRot(journal)).envelope : 0;
  const isConfirmed = ({ envelopes, firstEnvelope }: StoredRecord) => firstEnvelope + envelopes - 1 <= confirmed;
  return [...volume.names].some(
    ([other, inode]) =>
      isSegment(other) &&
      other >= name &&
      recordsOf(inode).some((record) => isConfirmed(record) && (other > name || counts(record))),
  );
}

/** The entries that rot destroys: just one for a flipped bit in an envelope with its own record, else whole records. */
function lostEntries(inode: Inode, { at, bytes }: Rot): StoredEntry[] {
  const isHit = ({ from, to }: StoredEntry | StoredRecord) => from < at + bytes.length && to > at;
  return recordsOf(inode)
    .filter(isHit)
    .flatMap(({ envelopes, entries }) =>
      envelopes === 1 && bytes.length === 1 && entries.some(isHit) ? entries.filter(isHit) : entries,
    );
}

function beforeRot(inode: Inode): Uint8Array {
  const bytes = inode.durable.bytes.slice();
  for (const { at, before } of inode.rots.toReversed()) bytes.set(before, at);
  return bytes;
}

/** The records with envelopes in a segment, as they were before any rot. */
function recordsOf(inode: Inode): StoredRecord[] {
  const bytes = beforeRot(inode);
  const view = new DataView(bytes.buffer);
  const records: StoredRecord[] = [];
  for (let from = wal.SEGMENT_HEADER_BYTES, to = 0; from + wal.RECORD_HEADER_BYTES <= bytes.length; from = to) {
    to = from + wal.recordSize(view, from);
    if (to > bytes.length) break;
    if (wal.recordKind(view, from) !== wal.RecordKind.entries) continue;
    const envelopes = [...entriesIn(bytes.subarray(from + wal.RECORD_HEADER_BYTES, to))];
    records.push({
      from,
      to,
      firstEnvelope: wal.recordIndex(view, from),
      envelopes: envelopes.length,
      entries: envelopes.flatMap(entriesOf),
    });
  }
  return records;
}

function entriesOf(envelope: Uint8Array): StoredEntry[] {
  const record = decodeRecord(envelope);
  if (typeof record === "string" || !("chunks" in record)) return [];
  return record.chunks.flatMap(({ bytes = new Uint8Array(0), first }) =>
    Array.from(entriesIn(bytes), ({ byteOffset, length }, i) => ({
      group: record.group,
      index: first + i,
      from: byteOffset,
      to: byteOffset + length,
    })),
  );
}
