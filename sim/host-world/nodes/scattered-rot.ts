/**
 * Rot on any number of nodes at once. The only limit is the promise under test: each committed entry keeps one intact copy somewhere, in
 * a log or in a snapshot. The cluster must then heal by itself.
 *
 * The rot spares entries that are not known to be committed, and one copy in `last-batch`. If either is gone on a quorum, no node can
 * tell what was committed, and the cluster rightly stops. A log loses the sectors at its end only when its node is killed.
 */

import { basename } from "node:path";
import { entriesIn } from "../../../host/core/entry.js";
import * as wal from "../../../host/storage/wal/format.js";
import { LAST_BATCH_NAME } from "../../../host/storage/wal/last-batch.js";
import { segmentNumber } from "../../../host/storage/wal/segment.js";
import type { IndexRange } from "../../../host/traits/repair.js";
import { type Inode, type Rot, SECTOR } from "../disk/inode.js";
import { EventLabel } from "../kernel/event-queue.js";
import type { NodeContext, SimulatedHost } from "./context.js";

/** Scattered rot comes in one of three periods of this many ms, as it rules out other damage and member changes. */
const PERIOD_MS = 15_000;
/** The ms for which a node is cut off: enough to restart, find rot, and give up asking its peers for the entries. */
const ISOLATION_MS = 8000;
/** One case of scattered rot in this many destroys the ends of logs. */
const LOG_ENDS = 12;
const END_SECTORS = 3;

/** A record with entries, at the bytes [from, to) of its segment. */
interface EntryRecord extends IndexRange {
  readonly from: number;
  readonly to: number;
}

/**
 * Damages a file of a host, if a copy of everything remains.
 * @returns what it did; undefined if nothing
 */
export function scatterRot(world: NodeContext, host: SimulatedHost): string | undefined {
  if (Math.floor(world.milliseconds / PERIOD_MS) % 3 !== 0) return;
  const members = world.hosts.filter(({ id }) => world.members.includes(id));
  if (world.operator.isBusy || !members.includes(host) || members.some(({ volume }) => volume.isUnreliable)) return;
  // The files of a rewrite in progress are about to be the only ones.
  if (host.volume.count(/\.repair$/) > 0) return;
  if (isolate(world, host)) return `its process, and its network for ${ISOLATION_MS} ms`;
  const ends = loseLogEnds(world, host, members);
  if (ends.length > 0) return `the end of its log, in a kill of nodes ${ends.join(", ")}`;
  const drawn = host.volume.drawRot();
  if (drawn === undefined) return;
  const { inode, name, rot } = drawn;
  // It is being renamed or removed.
  if (host.volume.names.get(name) !== inode) return;
  if (basename(name) === LAST_BATCH_NAME && inode.rots.length > 0) return;
  const committed = world.applications.last;
  const records = isSegment(name) ? recordsOf(inode) : [];
  const hit = records.filter(({ from, to }) => from < rot.at + rot.bytes.length && to > rot.at);
  if (hit.some(({ last }) => last > committed)) return;
  const isFollowed = records.some(({ from, last }) => from >= rot.at + rot.bytes.length && last <= committed);
  // A bit of a header can be corrected, but a second one cannot.
  if (isSegment(name) && !isFollowed && (rot.bytes.length > 1 || inode.rots.length > 0)) return;
  if (!leavesCopies(world, members, inode, rot)) return;
  inode.scatter(rot);
  if (rot.isUnreadable === true) world.probe("unreadable sectors");
  return `${rot.bytes.length === 1 ? "a bit" : "a sector"} at byte ${rot.at} of ${basename(name)}`;
}

function leavesCopies(world: NodeContext, members: readonly SimulatedHost[], inode: Inode, rot: Rot): boolean {
  inode.rots.push(rot);
  const hasCopies = hasEverything(members, world.applications.last);
  inode.rots.pop();
  return hasCopies;
}

/**
 * Kills a node and as many others as possible, before their checkpoints follow, and garbles the last sectors of their logs.
 * @returns their ids
 */
function loseLogEnds(world: NodeContext, first: SimulatedHost, members: readonly SimulatedHost[]): number[] {
  const { random } = first.volume.options;
  if (!world.faults.has("kill") || !random.oneIn(LOG_ENDS)) return [];
  const ids: number[] = [];
  for (const host of new Set([first, ...members])) {
    const { id, log, up, volume } = host;
    const [newest = ""] = [...volume.names.keys()].filter(isSegment).sort().reverse();
    const inode = volume.names.get(newest);
    const isSettled = up !== undefined && log.last === log.lastDurable && log.last <= world.applications.last;
    if (inode === undefined || !isSettled || volume.count(/\.repair$/) > 0) break;
    const { bytes: durable } = inode.durable;
    const at = Math.max(0, Math.ceil(durable.length / SECTOR) - 1 - random.below(END_SECTORS)) * SECTOR;
    const before = durable.slice(at);
    const rot = { at, before, bytes: before.map(() => random.below(256)) };
    if (!leavesCopies(world, members, inode, rot)) break;
    host.end("kill");
    volume.settle();
    inode.scatter(rot);
    ids.push(id);
  }
  if (2 * ids.length > members.length) world.probe("log ends lost on a majority");
  return ids;
}

/**
 * Restarts a node whose log is longer than its window, and cuts it off. It cannot apply that log without a leader, so
 * further rot hits entries that are only on its disk.
 * @returns whether it did so
 */
function isolate(world: NodeContext, host: SimulatedHost): boolean {
  const { faults, hosts, milliseconds, network, queue, settings } = world;
  const { lastIndex = 0, snapshotIndex = 0 } = host.up?.node.status ?? {};
  const isLong = lastIndex - snapshotIndex > 1.5 * settings.capacity.windowEntries;
  const hasTime = (milliseconds % PERIOD_MS) + ISOLATION_MS < PERIOD_MS;
  if (!isLong || !hasTime || !network.isWhole || !faults.has("kill") || !faults.has("partition")) return false;
  for (const { id } of hosts.filter((other) => other !== host)) {
    network.cut(host.id, id);
    network.cut(id, host.id);
  }
  queue.at(queue.now + ISOLATION_MS * 1000, EventLabel.CHAOS, host.id, () => network.heal());
  host.end("kill");
  return true;
}

function isSegment(name: string): boolean {
  return segmentNumber(basename(name)) !== undefined;
}

/** Whether the newest intact snapshot and the intact entries after it reach `committed`. Data that a node is about to remove does not count. */
function hasEverything(members: readonly SimulatedHost[], committed: number): boolean {
  let base = 0;
  const intact = new Set<number>();
  for (const { applied, log, volume } of members) {
    const [newest] = volume.snapshots();
    if (newest !== undefined && volume.isIntact(newest.name)) base = Math.max(base, newest.index);
    const lost = [...volume.names].flatMap(([name, inode]) => (isSegment(name) ? lostEntries(inode) : []));
    for (let index = (newest?.index ?? 0) + 1; index <= Math.min(applied, log.lastDurable); index++) {
      if (!lost.some(({ first, last }) => first <= index && index <= last)) intact.add(index);
    }
  }
  const needed = Math.max(committed, ...members.map(({ applied }) => applied));
  for (let index = base + 1; index <= needed; index++) if (!intact.has(index)) return false;
  return true;
}

function lostEntries(inode: Inode): IndexRange[] {
  const isHit = ({ from, to }: EntryRecord, { at, bytes }: Rot) => from < at + bytes.length && to > at;
  return inode.rots.length === 0
    ? []
    : recordsOf(inode).filter((record) => inode.rots.some((rot) => isHit(record, rot)));
}

/** The records of a segment as they were before any rot. */
function recordsOf(inode: Inode): EntryRecord[] {
  const bytes = inode.durable.bytes.slice();
  for (const { at, before } of inode.rots.toReversed())
    bytes.set(before.subarray(0, Math.max(0, bytes.length - at)), Math.min(at, bytes.length));
  const view = new DataView(bytes.buffer);
  const records: EntryRecord[] = [];
  for (let from = wal.SEGMENT_HEADER_BYTES, to = 0; from + wal.RECORD_HEADER_BYTES <= bytes.length; from = to) {
    to = from + wal.recordSize(view, from);
    if (to > bytes.length) break;
    if (wal.recordKind(view, from) !== wal.RecordKind.entries) continue;
    const first = wal.recordIndex(view, from);
    const { length } = [...entriesIn(bytes.subarray(from + wal.RECORD_HEADER_BYTES, to))];
    records.push({ from, to, first, last: first + length - 1 });
  }
  return records;
}
