/** The operator's commands for a stopped server. Each is prepared while the node still runs. */

import { CLUSTER_VERSION, encodeRequest, NOBODY } from "../../../host/kv/request.js";
import { StoppedMember } from "../../../host/recovery/stopped-member.js";
import { backupOwnerOf } from "../../../host/replica/parts.js";
import { openDataDirectory } from "../../../host/replica/start/data-directory.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import { recover } from "../../../host/storage/wal/recovery.js";
import { damageEntry } from "../disk/log-damage.js";
import { MixUps, OTHER_ID, OTHER_MACHINE } from "../disk/mix-ups.js";
import type { Rng } from "../kernel/rng.js";
import type { Backup } from "./backup.js";
import type { ServerContext } from "./context.js";
import type { Program, ServerHost } from "./host.js";

const REPLICA_PATH = "/replica";
/** The entry that raises the cluster version. All requests depend on it, but its loss breaks no promise to a client. */
const VERSION_ENTRY = encodeRequest({ kind: "clusterVersion", version: CLUSTER_VERSION }, NOBODY);

/** A program that makes the node the only member, like `metalraft recover`. Its log may be damaged first. */
export function recoveryOf(world: ServerContext, host: ServerHost, random: Rng): Program {
  const { directory, own } = nodeOf(host);
  let acceptsLoss: boolean | undefined;
  return async ({ fileSystem, incarnation, runtime }) => {
    acceptsLoss ??= !random.oneIn(4) && (await loseVersion(host, directory, fileSystem, random));
    const options = { id: own.id, directory, fileSystem, acceptsLoss, random: () => incarnation.random() };
    const stopped = new StoppedMember({ ...options, timeOfDay: runtime.timeOfDay() });
    const { loss } = await stopped.read();
    await stopped.write([own]);
    if (loss !== undefined && loss.dropped.length > 0) world.probe("servers recovered with a loss");
  };
}

/**
 * Damages the entry that raised the cluster version, and deletes the snapshots if the log has all their entries.
 * @returns whether the log had the entry
 */
async function loseVersion({ volume }: ServerHost, directory: string, files: FileSystem, random: Rng) {
  const isWhole = (await recover(files, directory))?.replay.state.compacted === 0;
  if (!damageEntry(volume, directory, VERSION_ENTRY, random)) return false;
  for (const { name } of isWhole ? volume.snapshots() : []) {
    if (name.startsWith(`${directory}/`)) volume.changeName({ remove: name });
  }
  volume.settle();
  return true;
}

export function mixUpsOf(world: ServerContext, host: ServerHost, backup: Backup): Program {
  const { directory, own } = nodeOf(host);
  return async (process) => {
    const mixUps = new MixUps(world, host.volume, process);
    const start = (id: number, data: string) => process.startUnreachable({ id, data, origin: "joined", members: [] });
    await mixUps.startReplica(directory, OTHER_MACHINE, own.id);
    await mixUps.recoverAsAnother(directory);
    await mixUps.restore(backup, [backup.image], [backupOwnerOf(OTHER_MACHINE)]);
    await mixUps.expectRefusal("a start as another server", () => start(OTHER_ID, directory));
    const replica = await openDataDirectory(REPLICA_PATH, OTHER_MACHINE, own.id, { fileSystem: process.fileSystem });
    await replica.record.update({});
    replica.release?.();
    await mixUps.expectRefusal("a server's start in a replica's directory", () => start(own.id, REPLICA_PATH));
  };
}

function nodeOf({ id, process, up }: ServerHost) {
  const directory = process?.data;
  const own = up?.node.members().find((member) => member.id === up.status.id);
  if (directory === undefined || own === undefined) throw new Error(`node ${id} is no running member`);
  return { directory, own };
}
