/**
 * Rot in the files of group hosts. On a minority of the hosts it may hit anything. On any number of hosts at once, its only limit is the
 * promise under test: each committed entry of each group keeps one intact copy, in a log or in a snapshot.
 *
 * As for single nodes (nodes/scattered-rot.ts), rot on any number of hosts spares the end of the log, and entries that are not known to be committed.
 */

import { basename } from "node:path";
import { entriesIn } from "../../../host/core/entry.js";
import { decodeRecord } from "../../../host/groups/wal/format.js";
import { parseHeads } from "../../../host/groups/wal/head-table.js";
import { snapshotIndex } from "../../../host/storage/snapshot/format.js";
import * as wal from "../../../host/storage/wal/format.js";
import { segmentNumber } from "../../../host/storage/wal/segment.js";
import { DIRECTORY } from "../disk/directory.js";
import type { Inode, Rot } from "../disk/inode.js";
import type { Volume } from "../disk/volume.js";
import { type GroupContext, type HostOnDisk, snapshotDirectory } from "./context.js";

const TABLES = [`${DIRECTORY}/heads`, `${DIRECTORY}/heads.copy`];
/** One in so many rots of a minority takes both tables of heads as well. */
const WITH_TABLES = 4;
/** Rots that are drawn for one host in one burst, at most. */
const MAX_DRAWS = 4;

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
  readonly firstCarrier: number;
  readonly carriers: number;
  readonly entries: readonly StoredEntry[];
}

/** Rot without regard to other copies. It spares only the last sectors, whose loss may pass for a torn write. */
export function rotAnywhere(volume: Volume): boolean {
  const { random } = volume.options;
  const drawn = volume.drawRot();
  if (drawn === undefined || (drawn.rot.bytes.length > 1 && !isBeforeEnd(volume, drawn.name, drawn.rot))) return false;
  drawn.inode.rot(drawn.rot);
  if (!random.oneIn(WITH_TABLES)) return true;
  const tables = TABLES.flatMap((name) => volume.names.get(name) ?? []).filter(({ durable }) => durable.length > 0);
  const rot = tables[0]?.drawRot(random);
  for (const inode of tables)
    if (rot !== undefined && rot.at + rot.bytes.length <= inode.durable.length) inode.rot(rot);
  return true;
}

/** Rot on several hosts at one moment, at which all of them run and are whole. */
export class RotBurst {
  /** The entries that each host has lost, as "group/index". */
  readonly #lost = new Map<HostOnDisk, Set<string>>();

  constructor(
    private readonly world: GroupContext,
    private readonly hosts: readonly HostOnDisk[],
  ) {}

  /** @returns what it did; undefined if nothing */
  hit(host: HostOnDisk): string | undefined {
    const draws = 1 + this.world.random.below(MAX_DRAWS);
    const done = Array.from({ length: draws }, () => this.#tryRot(host)).filter((what) => what !== undefined);
    return done.length === 0 ? undefined : done.join(" and ");
  }

  #tryRot(host: HostOnDisk): string | undefined {
    const { volume } = host;
    const drawn = volume.drawRot();
    // A file that is being renamed or removed is spared.
    if (drawn === undefined || volume.names.get(drawn.name) !== drawn.inode || drawn.name.endsWith(".new")) return;
    const { inode, name, rot } = drawn;
    if (!isBeforeEnd(volume, name, rot)) return;
    if (TABLES.includes(name) && TABLES.some((other) => other !== name && !volume.isIntact(other))) return;
    const hit = isSegment(name) ? lostEntries(inode, rot) : [];
    if (hit.some(({ group, index }) => index > (this.world.records[group]?.applications.last ?? 0))) return;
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
    return `${rot.bytes.length === 1 ? "a bit" : "a sector"} at byte ${rot.at} of ${name}`;
  }

  /** Whether the newest intact snapshot and the intact entries after it reach the last entry that was applied. */
  #hasEverything(group: number): boolean {
    const intact = new Set<number>();
    let base = 0;
    let needed = this.world.records[group]?.applications.last ?? 0;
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

/** Whether the file is no segment, or the rot ends before the last record that both durable tables of heads cover. */
function isBeforeEnd(volume: Volume, name: string, rot: Rot): boolean {
  if (!isSegment(name)) return !name.endsWith(".repair");
  const carriers = TABLES.map((table) => {
    const inode = volume.names.get(table);
    const isDurable = inode !== undefined && (volume.isIntact(table) || inode.rots.length > 0);
    return isDurable ? parseHeads(beforeRot(inode), new Uint8Array(0)).carrier : 0;
  });
  const covered = Math.min(...carriers);
  const isCovered = ({ carriers, firstCarrier }: StoredRecord) => firstCarrier + carriers - 1 <= covered;
  return [...volume.names].some(
    ([other, inode]) =>
      isSegment(other) &&
      other >= name &&
      recordsOf(inode).some(
        (record) => isCovered(record) && (other > name || record.from >= rot.at + rot.bytes.length),
      ),
  );
}

/** A flipped bit in an entry takes only that entry, if its carrier has a record of its own. Any other rot may take whole records. */
function lostEntries(inode: Inode, { at, bytes }: Rot): StoredEntry[] {
  const isHit = ({ from, to }: StoredEntry | StoredRecord) => from < at + bytes.length && to > at;
  return recordsOf(inode)
    .filter(isHit)
    .flatMap(({ carriers, entries }) =>
      carriers === 1 && bytes.length === 1 && entries.some(isHit) ? entries.filter(isHit) : entries,
    );
}

function beforeRot(inode: Inode): Uint8Array {
  const bytes = inode.durable.bytes.slice();
  for (const { at, before } of inode.rots.toReversed()) bytes.set(before, at);
  return bytes;
}

/** The records with carriers in a segment, as they were before any rot. */
function recordsOf(inode: Inode): StoredRecord[] {
  const bytes = beforeRot(inode);
  const view = new DataView(bytes.buffer);
  const records: StoredRecord[] = [];
  for (let from = wal.SEGMENT_HEADER_BYTES, to = 0; from + wal.RECORD_HEADER_BYTES <= bytes.length; from = to) {
    to = from + wal.recordSize(view, from);
    if (to > bytes.length) break;
    if (wal.recordKind(view, from) !== wal.RecordKind.entries) continue;
    const carriers = [...entriesIn(bytes.subarray(from + wal.RECORD_HEADER_BYTES, to))];
    records.push({
      from,
      to,
      firstCarrier: wal.recordIndex(view, from),
      carriers: carriers.length,
      entries: carriers.flatMap(entriesOf),
    });
  }
  return records;
}

function entriesOf(carrier: Uint8Array): StoredEntry[] {
  const record = decodeRecord(carrier);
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
