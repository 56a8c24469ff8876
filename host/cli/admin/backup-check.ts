/** The check of a whole backup, for the commands that write, inspect and restore one. */

import { isWholeStoreImage } from "../../kv/restored-image.js";
import { decodeLabel, incompleteBackup } from "../../member/backup-label.js";
import { checkReplicaBackup } from "../../replica/operations/backup-check.js";
import type { SnapshotFile } from "../../storage/snapshot/file.js";

/** Reads the backup of a server or a replica to its end. Throws a StorageError if it is damaged or incomplete. */
export function checkBackup(backup: SnapshotFile): void {
  const label = decodeLabel(backup.pieces().next().value ?? new Uint8Array(0), backup.name);
  if (label !== undefined) checkReplicaBackup(backup);
  else if (!isWholeStoreImage(backup.pieces())) throw incompleteBackup(backup.name);
}
