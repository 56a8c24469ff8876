/**
 * The option `restore`: a backup becomes the first snapshot of a new cluster.
 *
 * All members restore the same file, so each derives the same state and provisional identity without the others. That identity keeps out the
 * old cluster, and members with another file. Each still counts as empty for the roster, which so notices one that restores a second time.
 */

import { FieldWriter } from "../../base/bytes.js";
import { portableCrc32c } from "../../base/portable-crc32c.js";
import { encodeConfiguration } from "../../core/configuration.js";
import { ByteReader } from "../../machine/byte-stream.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import type { Machine } from "../../machine/machine.js";
import { decodeLabel } from "../../member/backup-label.js";
import { RESTORE_HINT } from "../../member/restore-guard.js";
import { TERM_LEAP } from "../../node/recovery.js";
import { beginLogAfter } from "../../storage/offline-writes.js";
import { splitImage } from "../../storage/snapshot/image.js";
import { StorageError } from "../../traits/storage.js";
import { drawIdentity, provisionalIdentity } from "../../transport/cluster-identity.js";
import type { BackupContents, ReplicaParts } from "../parts.js";
import { NO_CODE } from "../state/bundles.js";
import { ClusterVersion, NEWEST_CLUSTER_VERSION } from "../state/cluster-version.js";
import type { SavedVersions } from "../state/versions.js";
import { checkReplicaBackup } from "./backup-check.js";

/**
 * A restored cluster's first term follows from the time of day, so it is also above the terms of an earlier restore of
 * the same backup. At this rate, the clock makes up for the leap of a recovery within a second.
 */
const TERMS_PER_MS = TERM_LEAP / 1000;
const EPOCH = Date.UTC(2025, 0, 1);
/** Leaves half of the safe integers for later terms. The clock gets there in the year 2167. */
const MAX_FIRST_TERM = 2 ** 52;

/** The fields of a snapshot's head (state/interpreter.ts) that a restore changes, or `inspect` shows. */
interface Head {
  readonly format: number;
  readonly time: number;
  readonly versions: SavedVersions;
  readonly skipRules?: readonly unknown[];
  readonly isUnproven?: true;
}

/** Restores the backup on a member that has never run. After a crash in here, the next start does it all again. */
export async function restoreIfNew(parts: ReplicaParts, machine: Machine): Promise<void> {
  const { id, record, restore, snapshots } = parts;
  const { restoredIndex } = record.facts;
  if (restore === undefined) {
    if (restoredIndex === undefined || record.hasRun) return;
    throw new StorageError(
      `the restore into ${snapshots.place} was interrupted: start member ${id} with restore again`,
    );
  }
  if (record.hasRun || (await lastIndexOf(parts)) > (restoredIndex ?? 0)) return skipRestore(parts, restore);
  const backup = restore();
  try {
    checkReplicaBackup(backup, machine);
    await write(parts, backup, machine);
  } finally {
    backup.close();
    await snapshots.close();
  }
}

/** Handles `restore` on a member that has run. It does nothing there, so a newly added backup is reported. */
async function skipRestore(parts: ReplicaParts, open: () => BackupContents): Promise<void> {
  const { events, id, record } = parts;
  const { hasLog, minLeaderIndex, restoredIndex } = record.facts;
  if (restoredIndex !== undefined && (indexOf(open) ?? restoredIndex) === restoredIndex) return;
  const mayFound = restoredIndex === undefined && !hasLog && minLeaderIndex === undefined && !record.isDamaged;
  // The node reports a log that cannot be opened.
  if (mayFound && (await lastIndexOf(parts).catch(() => undefined)) === 0)
    throw new StorageError(
      `member ${id} has started without restore, and would found an empty cluster: ${RESTORE_HINT}`,
    );
  const message = `member ${id} has data of its own, so restore does nothing. To go back to that backup, ${RESTORE_HINT}`;
  events?.notice({ kind: "restore-ignored", message });
}

/** The index of a backup; undefined if the file is gone, or is no backup. */
function indexOf(open: () => BackupContents): number | undefined {
  try {
    const backup = open();
    backup.close();
    return backup.info.index;
  } catch {
    return undefined;
  }
}

/** The log's last index. It also creates the log: a snapshot alone would look like the rest of a damaged directory. */
async function lastIndexOf({ storage }: ReplicaParts): Promise<number> {
  const { lastIndex } = await storage.open({ durable: () => undefined, failed: () => undefined });
  await storage.close();
  return lastIndex;
}

/** Reads a backup's head. Also returns a reader of all that follows it, and the checksum of the backup's start. */
export async function readHead(backup: BackupContents) {
  const pieces = backup.pieces();
  const first: Uint8Array = pieces.next().value ?? new Uint8Array(0);
  const state = splitImage(first.subarray(decodeLabel(first, backup.name)?.bytes))?.machine;
  if (state === undefined) throw new StorageError(`${backup.name} is no backup of a replica`, backup.name);
  const checksum = portableCrc32c(first);
  const reader = new ByteReader(copies(state, pieces));
  return { checksum, head: decodeData(await reader.value()) as Head, reader };
}

async function write(parts: ReplicaParts, backup: BackupContents, machine: Machine): Promise<void> {
  const { members, record, snapshots, storage } = parts;
  const { index, term } = backup.info;
  const { checksum, head: saved, reader } = await readHead(backup);
  if ((record.facts.restoredIndex ?? index) !== index)
    throw new StorageError(`${snapshots.place} holds a part of another backup than ${backup.name}: empty it`);
  const identity = identityOf(parts, checksum, term);
  // A member that gets this snapshot from a peer must not take the old identity from it.
  const fields = { ...withoutCode(saved, machine), identity };
  const head = new FieldWriter();
  head.value(encodeData(fields));
  // Members that have always differed would do so again after the restore.
  const isProven = saved.format >= ClusterVersion.PINNED && saved.isUnproven !== true;
  const restoredUnder = parts.runtime.maxClusterVersion ?? NEWEST_CLUSTER_VERSION;
  await record.update({ restoredIndex: index, restoredUnder, intactIndex: index, ...(isProven && { isProven }) });
  await record.keepIdentity(fields.identity);
  await snapshots.open();
  // Terms are fencing tokens, and the old cluster has gone on since the backup.
  const position = { index, term: term + TERM_LEAP };
  const writer = snapshots.begin(position);
  await writer.write(encodeConfiguration(members));
  await writer.write(head.finish());
  for await (const piece of reader.rest()) await writer.write(piece);
  await writer.commit();
  // The snapshot's term must be equal on all members, but the term in which a member begins need not.
  await beginLogAfter(storage, { index, term: Math.max(position.term, termAt(parts.runtime.timeOfDay())) });
}

/** The term for a time of day in ms; 0 or less if the clock is far off. */
function termAt(timeOfDay: number): number {
  const term = Math.floor(timeOfDay - EPOCH) * TERMS_PER_MS;
  return term <= MAX_FIRST_TERM ? term : 0;
}

/** A backup's head without the code that ran before it. With bundles, the new cluster activates its own first. */
function withoutCode(head: Head, machine: Machine): Head {
  const { bundle, ...versions } = head.versions;
  if (machine.bundle === undefined) {
    const format = head.format < ClusterVersion.PINNED ? ClusterVersion.CALLERS : head.format;
    return bundle === undefined ? head : { ...head, format, versions, skipRules: [] };
  }
  if (versions.stateVersion > machine.version) {
    const hint = `restore it with a bundle of version ${versions.stateVersion} or higher`;
    throw new StorageError(
      `the backup has version ${versions.stateVersion}, and bundle ${machine.bundle} has version ${machine.version}: ${hint}`,
    );
  }
  const format = Math.max(head.format, ClusterVersion.BUNDLES);
  return { ...head, format, versions: { ...versions, version: versions.stateVersion, bundle: NO_CODE } };
}

/** Yields copies of a file's pieces, because those share one buffer. */
async function* copies(first: Uint8Array, rest: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield first.slice();
  for (const piece of rest) yield piece.slice();
}

/** The identity of a restored cluster. `checksum` covers the backup's index, its time and the old identity. */
function identityOf({ members, runtime }: ReplicaParts, checksum: number, term: number): bigint {
  if (members.length === 1) return drawIdentity((length) => Uint8Array.from({ length }, () => runtime.random() * 256));
  const origin = `${checksum} ${term} ${members.map(({ id }) => id)}`;
  return provisionalIdentity(portableCrc32c(new TextEncoder().encode(origin)));
}
