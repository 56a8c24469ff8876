/** A replica's data directory: its log, its snapshots, its record, and `machine/` for the files of a durable machine. */

import type { Machine } from "../../machine/machine.js";
import { lockDirectory } from "../../member/directory/lock.js";
import { RECORD_FILE, ReplicaRecord } from "../../member/directory/replica-record.js";
import { TORN_TAIL } from "../../member/notices.js";
import type { NodeNotice } from "../../node/options.js";
import { CheckedFileSystem } from "../../storage/fs/checked-file-system.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { OwnerFile } from "../../storage/fs/owner-file.js";
import { DiskSnapshotStore } from "../../storage/snapshot/disk.js";
import { type WalOptions, WalStorage } from "../../storage/wal/wal.js";
import type { NodeId } from "../../traits/transport.js";
import { ProgressFile } from "../faulty-code/progress-file.js";
import { clusterOf, fullNameOf, type ReplicaData } from "../parts.js";
import { OutcomeFile } from "../state/outcome-file.js";
import { ResponseFiles } from "../state/response-files.js";

/** Opens a replica's data directory. It locks that first, so a second process does not even open the store. */
export async function openDataDirectory(
  directory: string,
  machine: Machine,
  id: NodeId,
  options: Pick<WalOptions, "random" | "segmentBytes"> & { readonly fileSystem?: FileSystem } = {},
): Promise<ReplicaData> {
  const { fileSystem = new NodeFileSystem() } = options;
  const checked = new CheckedFileSystem(fileSystem);
  const lock = await lockDirectory(directory, { kind: "replica", cluster: clusterOf(machine), id }, fileSystem);
  try {
    const record = new ReplicaRecord(new OwnerFile(directory, fileSystem, RECORD_FILE), fullNameOf(machine), id);
    const describeLoss = () =>
      record.hasRun ? `${directory} holds member ${id}, but its log (wal-*.log) is missing` : undefined;
    const syncListeners = new Set<(ms: number) => void>();
    const noticeListeners = new Set<(notice: NodeNotice) => void>();
    const onNotice = () => {
      for (const listener of noticeListeners) listener(TORN_TAIL);
    };
    const onSync = (ms: number) => {
      for (const listener of syncListeners) listener(ms);
    };
    return {
      record,
      disk: { directory, syncListeners, noticeListeners },
      storage: new WalStorage({ ...options, directory, fileSystem, lock, onSync, onNotice, describeLoss }),
      snapshots: new DiskSnapshotStore({ directory, fileSystem }),
      responses: new ResponseFiles(directory, fileSystem),
      outcomes: new OutcomeFile(directory, fileSystem),
      progress: new ProgressFile(directory, fileSystem),
      directory: async () => {
        await checked.makeFolder(`${directory}/machine`);
        return `${directory}/machine`;
      },
      expectOwner: () => lock.expectHeld?.(),
      release: () => lock.release(),
    };
  } catch (error) {
    lock.release();
    throw error;
  }
}
