/** A replica's data directory: its log, its snapshots, its record, and `machine/` for the files of a durable machine. */

import type { Machine } from "../machine/machine.js";
import { RECORD_FILE, ReplicaRecord } from "../member/directory/replica-record.js";
import { CheckedFileSystem } from "../storage/fs/checked-file-system.js";
import type { FileSystem } from "../storage/fs/file-system.js";
import { NodeFileSystem } from "../storage/fs/node-file-system.js";
import { OwnerFile } from "../storage/fs/owner-file.js";
import { DiskSnapshotStore } from "../storage/snapshot/disk.js";
import { type WalOptions, WalStorage } from "../storage/wal/wal.js";
import type { NodeId } from "../traits/transport.js";
import { fullNameOf, type ReplicaData } from "./parts.js";
import { OutcomeFile } from "./state/outcome-file.js";

/** Locks the directory first, so that a second process does not even open the machine's store. */
export async function openDataDirectory(
  directory: string,
  machine: Machine,
  id: NodeId,
  options: Pick<WalOptions, "random" | "segmentBytes"> & { readonly fileSystem?: FileSystem } = {},
): Promise<ReplicaData> {
  const { fileSystem = new NodeFileSystem() } = options;
  const checked = new CheckedFileSystem(fileSystem);
  await checked.makeFolder(directory);
  const lock = await checked.lockWhenFree(directory);
  try {
    const record = new ReplicaRecord(new OwnerFile(directory, fileSystem, RECORD_FILE), fullNameOf(machine), id);
    const describeLoss = () =>
      record.hasRun ? `${directory} holds member ${id}, but its log (wal-*.log) is missing` : undefined;
    const syncListeners = new Set<(ms: number) => void>();
    const onSync = (ms: number) => {
      for (const listener of syncListeners) listener(ms);
    };
    return {
      record,
      disk: { directory, syncListeners },
      storage: new WalStorage({ ...options, directory, fileSystem, lock, onSync, describeLoss }),
      snapshots: new DiskSnapshotStore({ directory, fileSystem }),
      outcomes: new OutcomeFile(directory, fileSystem),
      directory: async () => {
        await checked.makeFolder(`${directory}/machine`);
        return `${directory}/machine`;
      },
      release: () => lock.release(),
    };
  } catch (error) {
    lock.release();
    throw error;
  }
}
