/** Starts replicas where there are files and sockets: in Node, Bun and Deno. */

import { resolve } from "node:path";
import { sleep } from "../../base/runtime.js";
import { findUnpinnedCommand } from "../../machine/command-text.js";
import type { Machine } from "../../machine/machine.js";
import { openBackup, writeBackup } from "../../member/backup-file.js";
import { PROCESS_RUNTIME } from "../../member/runtime.js";
import { kindsIn } from "../../storage/fs/directory-kind.js";
import { DirectoryInUseError } from "../../storage/fs/lock/directory-lock.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import type { PemInput } from "../../transport/tls/pem-input.js";
import type { Replica } from "../api.js";
import type { Events } from "../events.js";
import { openWatchdog } from "../faulty-code/watchdog.js";
import { checkReplicaBackup } from "../operations/backup-check.js";
import { type BackupContents, backupOwnerOf, type ReplicaData } from "../parts.js";
import { expectWritableDatabase, openDataDirectory } from "./data-directory.js";
import { prepareBundle } from "./kept-bundles.js";
import { claimForKind } from "./machine-kind.js";
import { startIn } from "./open-directories.js";
import { type ReplicaOptions, startOn } from "./start.js";
import { connectOverTcp } from "./tcp-connection.js";

/** ms between two attempts to lock the data directory. */
const RETRY_MS = 100;

/**
 * Starts a member of a cluster that runs a machine. It does not wait for the other members: commands and queries do.
 * @example
 * const replica = await startReplica(counter, {
 *   id: 1,
 *   data: "data/1",
 *   members: { 1: "10.0.0.1:7001", 2: "10.0.0.2:7001", 3: "10.0.0.3:7001" },
 * });
 * await replica.commands.add(5);
 */
export function startReplica<State, C, Q, Caller = unknown>(
  machine: Machine<State, C, Q, Caller>,
  options: ReplicaOptions<PemInput> = {},
): Promise<Replica<Machine<State, C, Q, Caller>>> {
  const platform = {
    openData,
    connect: connectOverTcp,
    writeBackup,
    prepareRestore,
    prepareBundle,
    findUnpinnedCommand,
    startIn,
    openWatchdog,
    locate: resolve,
  };
  return startOn(platform, machine as Machine, options) as Promise<never>;
}

async function openData(
  directory: string,
  machine: Machine,
  id: NodeId,
  options: ReplicaOptions<PemInput>,
  { notices }: Events,
): Promise<ReplicaData> {
  const { lockTimeout = 0, signal } = options;
  const onWaiting = (message: string) => notices.once({ kind: "lock-waits", message });
  const fileSystem = new NodeFileSystem({ onWaiting, ...(signal && { signal }) });
  for (const deadline = PROCESS_RUNTIME.now() + lockTimeout; ; signal?.throwIfAborted()) {
    let data: ReplicaData | undefined;
    try {
      data = await openDataDirectory(directory, machine, id, { fileSystem });
      claimForKind(directory, machine, data.record);
      if (machine.isDurable === true) expectWritableDatabase(directory);
      return data;
    } catch (error) {
      data?.release?.();
      // The signal ends only a wait, and hides no other error.
      if (error instanceof DirectoryInUseError || (error instanceof StorageError && error.cause === signal?.reason))
        signal?.throwIfAborted();
      if (!(error instanceof DirectoryInUseError)) throw error;
      if (PROCESS_RUNTIME.now() >= deadline)
        throw new StorageError(`${error.message} ${lockHint(error, options)}`, error.file);
    }
    await sleep(PROCESS_RUNTIME, RETRY_MS, signal);
  }
}

function lockHint(
  { isOwnProcess }: DirectoryInUseError,
  { development, lockTimeout = 0 }: ReplicaOptions<PemInput>,
): string {
  const waited = lockTimeout > 0 ? `It has not ended within the lockTimeout of ${lockTimeout} ms.` : "";
  if (!isOwnProcess)
    return (
      waited || "If this process replaces that one, as under pm2 reload, give the option lockTimeout to wait for it."
    );
  const cause = development
    ? "The option development cannot stop a replica of another thread or sandbox."
    : "If a development server such as Vite or Next.js has loaded your module again, give the option development.";
  return `${waited} ${cause}`.trim();
}

function prepareRestore(file: string, machine: Machine, directory: string | undefined): () => BackupContents {
  const open = () => openBackup(file, backupOwnerOf(machine));
  if (directory === undefined || kindsIn(directory, new NodeFileSystem()).length > 0) return open;
  const backup = open();
  try {
    checkReplicaBackup(backup, machine);
  } finally {
    backup.close();
  }
  return open;
}
