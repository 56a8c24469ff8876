/**
 * The data directory of a node that bootstraps a cluster with the state of a snapshot, as if it had run and been stopped.
 */

import type { MemberInfo } from "../core/configuration.js";
import { beginLogAfter } from "../storage/offline-writes.js";
import { DiskSnapshotStore } from "../storage/snapshot/disk.js";
import type { SnapshotInfo } from "../storage/snapshot/store.js";
import { type WalOptions, WalStorage } from "../storage/wal/wal.js";
import type { NodeId } from "../traits/transport.js";
import { StoppedNode, type WrittenConfiguration } from "./stopped-node.js";

export interface BootstrapState {
  readonly info: SnapshotInfo;
  /** The snapshot's image, in pieces that are each valid until the next one. */
  pieces(): Iterable<Uint8Array>;
}

/**
 * Writes snapshot and log into a directory that has neither.
 * @param members as for {@link StoppedNode.write}
 * @throws {StorageError} when the snapshot is damaged, or the disk fails
 */
export async function foundDirectory(
  directory: string,
  id: NodeId,
  members: readonly MemberInfo[],
  snapshot: BootstrapState,
  disk: Pick<WalOptions, "fileSystem" | "random"> = {},
): Promise<WrittenConfiguration> {
  await beginLogAfter(new WalStorage({ ...disk, directory }), snapshot.info);
  const location = { directory, ...(disk.fileSystem && { fileSystem: disk.fileSystem }) };
  const node = new StoppedNode({
    ...location,
    id,
    storage: (lock) => new WalStorage({ ...disk, directory, lock }),
  });
  try {
    const store = new DiskSnapshotStore(location);
    const writer = store.begin(snapshot.info);
    try {
      for (const piece of snapshot.pieces()) await writer.write(piece);
      await writer.commit();
    } finally {
      await store.close();
    }
    return await node.write(members);
  } finally {
    node.release();
  }
}
