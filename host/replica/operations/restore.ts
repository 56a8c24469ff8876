/**
 * The option `restore`: a backup becomes the first snapshot of a new cluster.
 *
 * All members restore the same file, so each derives the same snapshot and identity without the others. The identity keeps out the old
 * cluster, and members with another file. Each still counts as empty for the roster, which so notices one that restores a second time.
 */

import { portableCrc32c } from "../../base/portable-crc32c.js";
import { encodeConfiguration } from "../../core/configuration.js";
import { decodeLabel } from "../../member/backup-label.js";
import { TERM_LEAP } from "../../node/recovery.js";
import { splitImage } from "../../storage/snapshot/image.js";
import { StorageError } from "../../traits/storage.js";
import { drawIdentity, NO_IDENTITY } from "../../transport/cluster-identity.js";
import type { BackupContents, ReplicaParts } from "../parts.js";

/** Fills a member that has never run. After a crash in here, the next start does all of it again. */
export async function restoreIfNew(parts: ReplicaParts): Promise<void> {
  const { events, id, record, restore, snapshots } = parts;
  const { restoredIndex } = record.facts;
  if (restore === undefined) {
    if (restoredIndex === undefined || record.hasRun) return;
    throw new StorageError(
      `the restore into ${snapshots.place} was interrupted: start member ${id} with restore again`,
    );
  }
  if (record.hasRun || (await hasEntries(parts))) {
    const message = `member ${id} has data of its own, so restore does nothing: to go back to a backup, give an empty directory`;
    if (restoredIndex === undefined) events?.notice({ kind: "restore-ignored", message });
    return;
  }
  const backup = restore();
  try {
    await write(parts, backup);
  } finally {
    backup.close();
    await snapshots.close();
  }
}

/** It also creates the log, without which a snapshot would look like the remains of a damaged directory. */
async function hasEntries({ record, storage }: ReplicaParts): Promise<boolean> {
  const { lastIndex } = await storage.open({ durable: () => undefined, failed: () => undefined });
  await storage.close();
  return lastIndex > (record.facts.restoredIndex ?? 0);
}

async function write(parts: ReplicaParts, backup: BackupContents): Promise<void> {
  const { members, record, snapshots } = parts;
  const { index, term } = backup.info;
  const pieces = backup.pieces();
  const first: Uint8Array = pieces.next().value ?? new Uint8Array(0);
  const state = splitImage(first.subarray(decodeLabel(first, backup.name)?.bytes))?.machine;
  if (state === undefined) throw new StorageError(`${backup.name} is no backup of a replica`, backup.name);
  if ((record.facts.restoredIndex ?? index) !== index)
    throw new StorageError(`${snapshots.place} holds a part of another backup than ${backup.name}: empty it`);
  const configuration = encodeConfiguration(members);
  await record.update({ restoredIndex: index, intactIndex: index });
  await record.keepIdentity(identityOf(parts, first, configuration));
  await snapshots.open();
  // Terms are fencing tokens, and the old cluster has gone on since the backup.
  const writer = snapshots.begin({ index, term: term + TERM_LEAP });
  await writer.write(configuration);
  await writer.write(state);
  for (const piece of pieces) await writer.write(piece);
  await writer.commit();
}

/** @param start of the backup, which holds its index, its time and the old identity */
function identityOf({ members, runtime }: ReplicaParts, start: Uint8Array, configuration: Uint8Array): bigint {
  if (members.length === 1) return drawIdentity((length) => Uint8Array.from({ length }, () => runtime.random() * 256));
  const identity = (BigInt(portableCrc32c(start)) << 32n) | BigInt(portableCrc32c(configuration));
  return identity === NO_IDENTITY ? 1n : identity;
}
