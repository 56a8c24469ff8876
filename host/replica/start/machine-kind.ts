/**
 * A data directory belongs either to a machine in memory or to a durable one. The other kind would replay the log with
 * its own commands, and then write snapshots that the owner cannot load. The first of these that exists shows the kind:
 *
 *   the newest intact snapshot   has a plain state, or a store's
 *   the record                   notes the kind; a stored record may lack it until the first snapshot
 *   machine/state.db             is SQLite's. Any other file in machine/ may be the application's own
 */

import { DEFINITION, ISOLATION } from "../../machine/durable-store.js";
import type { Machine } from "../../machine/machine.js";
import { hasPlainStore } from "../../machine/plain.js";
import type { ReplicaRecord } from "../../member/directory/replica-record.js";
import { listIfThere } from "../../storage/fs/directory-kind.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { snapshotIndex } from "../../storage/fs/snapshot-names.js";
import { SnapshotFile } from "../../storage/snapshot/file.js";
import { StorageError } from "../../traits/storage.js";
import { holdsPlainState } from "../operations/backup-check.js";

const fileSystem = new NodeFileSystem();

/**
 * Checks that a locked directory belongs to this kind of machine. It stages the kind in the record if the directory is
 * new or a snapshot has shown the kind, but writes nothing.
 * @throws {StorageError}
 */
export function claimForKind(directory: string, machine: Machine, record: ReplicaRecord): void {
  const isDurable = machine.isDurable === true;
  const noted = record.hasRun ? record.facts.isDurable : undefined;
  if (noted === isDurable || !(isDurable || hasPlainStore(machine))) return;
  const names = listIfThere(directory, fileSystem);
  const files = names.includes("machine") ? listIfThere(`${directory}/machine`, fileSystem) : [];
  const hasStore = names.includes("machine") && (record.hasRun || files.length > 0);
  // A store other than SQLite may have any format, even one that looks plain.
  const mayLookPlain = isDurable && hasStore && !(ISOLATION in Object(Reflect.get(machine, DEFINITION)));
  const saved = mayLookPlain ? undefined : isSnapshotDurable(directory, names);
  const found = saved ?? noted ?? (isDurable || files.includes("state.db"));
  if (found !== isDurable) throw new StorageError(describeMismatch(directory, machine, saved ?? noted), directory);
  if (!record.hasRun || (saved !== undefined && !record.isDamaged)) record.stage({ isDurable });
}

/** Whether the newest intact snapshot is that of a durable machine; undefined if there is none. */
function isSnapshotDurable(directory: string, names: readonly string[]): boolean | undefined {
  const snapshots = names.filter((name) => snapshotIndex(name) !== undefined);
  for (const name of snapshots.sort().reverse()) {
    let file: SnapshotFile | undefined;
    try {
      file = SnapshotFile.open(fileSystem, `${directory}/${name}`);
      return !holdsPlainState(file);
    } catch {
      // The node reports a damaged snapshot, and repairs it.
    } finally {
      file?.close();
    }
  }
  return undefined;
}

/** @param isDurable the directory's kind; undefined if only machine/ shows it */
function describeMismatch(directory: string, { name }: Machine, isDurable: boolean | undefined): string {
  const [found, own] = isDurable === false ? ["a machine in memory", "durable"] : ["a durable machine", "in memory"];
  const doubt =
    isDurable === undefined ? " If a durable machine has only run here by mistake, move machine/ out of it." : "";
  return (
    `${directory} holds the data of ${found}, and machine "${name}" is ${own} in this program: give it another ` +
    `directory. Nothing was changed.${doubt} To move the state, as from memory to SQLite, start the earlier machine ` +
    "on this directory, read its state with a query, and send that in commands to the new machine on an empty directory"
  );
}
