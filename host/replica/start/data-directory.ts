/** A replica's data directory: its log, its snapshots, its record, and `machine/` for the files of a durable machine. */

import { accessSync, closeSync, constants, existsSync, mkdtempSync, openSync, rmdirSync } from "node:fs";
import { codeOf, describeFileError } from "../../base/fs-errors.js";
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
import { StorageError } from "../../traits/storage.js";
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

/** SQLite silently opens a read-only database, so only the first command would fail, without naming the file. */
export function expectWritableDatabase(directory: string): void {
  const database = `${directory}/machine/state.db`;
  if (!existsSync(database)) return;
  for (const file of [database, `${database}-wal`, `${database}-shm`])
    expectWritable(file, () => closeSync(openSync(file, "r+")));
  expectWritable(`${directory}/machine`, () => rmdirSync(mkdtempSync(database)));
}

/**
 * @param probe confirms a refusal, because `access` ignores the capabilities of a process. It runs only then, because
 * closing a file drops SQLite's locks on it
 */
function expectWritable(path: string, probe: () => void): void {
  try {
    accessSync(path, constants.W_OK);
  } catch {
    try {
      probe();
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw new StorageError(describeFileError("write", path, error), path);
    }
  }
}
