/** Starts replicas where there are files and sockets: in Node, Bun and Deno. */

import type { Machine } from "../../machine/machine.js";
import { openBackup, writeBackup } from "../../member/backup-file.js";
import { kindsIn } from "../../storage/fs/directory-kind.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import type { Replica } from "../api.js";
import { type BackupContents, backupOwnerOf } from "../parts.js";
import { openDataDirectory } from "./data-directory.js";
import { type ReplicaOptions, startOn } from "./start.js";
import { connectOverTcp } from "./tcp-connection.js";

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
  options: ReplicaOptions = {},
): Promise<Replica<Machine<State, C, Q, Caller>>> {
  const platform = { openData: openDataDirectory, connect: connectOverTcp, writeBackup, prepareRestore };
  return startOn(platform, machine as Machine, options) as Promise<never>;
}

function prepareRestore(file: string, machine: Machine, directory: string | undefined): () => BackupContents {
  const open = () => openBackup(file, backupOwnerOf(machine));
  if (directory === undefined || kindsIn(directory, new NodeFileSystem()).length > 0) return open;
  const backup = open();
  try {
    backup.check();
  } finally {
    backup.close();
  }
  return open;
}
