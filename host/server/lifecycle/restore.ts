/** The restore of a backup: it fills the data directory of a new cluster's first node. */

import { jumpAfter, restoredImage } from "../../kv/restored-image.js";
import { markUnfinished, type NodeStart, writeNodeRecord } from "../../member/directory/node-record.js";
import { type BootstrapState, foundDirectory } from "../../node/initial-directory.js";
import type { ServerRuntime } from "../../port/runtime.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import type { SnapshotInfo } from "../../storage/snapshot/store.js";
import { drawIdentity, formatCluster } from "../../transport/cluster-identity.js";
import { formatMember, type MemberSpec, memberInfo } from "./cluster-spec.js";

export interface RestoreTarget {
  /** The directory, which must exist and be empty. */
  readonly data: string;
  readonly cluster: bigint;
  readonly members: readonly MemberSpec[];
  /** Leaves revisions and history as they are in the backup. */
  readonly keepRevisions?: boolean | undefined;
  /** The node's certificate files, if it is to use TLS. */
  readonly tls?: NodeStart["tls"];
}

export interface Restored extends SnapshotInfo {
  /** Whether users have to log in. */
  readonly hasUsers: boolean;
  /** The store's revision. Undefined for a backup in state format 1, which has no revisions. */
  readonly revision: number | undefined;
}

/**
 * Fills a data directory from a backup. Until this resolves, it is marked as unfinished, and no node starts in it.
 * @param own the member that this node is
 * @throws {StorageError} if the disk fails
 */
export async function restoreDirectory(
  backup: BootstrapState,
  { cluster, data, keepRevisions, members, tls }: RestoreTarget,
  { http = "", id, raft }: MemberSpec,
  { fileSystem, runtime }: { readonly fileSystem: FileSystem; readonly runtime: ServerRuntime },
): Promise<Restored> {
  const { info } = backup;
  const { randomBytes } = runtime;
  const options = { timeOfDay: runtime.timeOfDay(), randomBytes, keepsRevisions: keepRevisions };
  const { hasUsers, pieces, revision } = restoredImage(backup.pieces(), options);
  await markUnfinished(data, "metalraft restore", fileSystem);
  const random = () => Buffer.from(randomBytes(4)).readUInt32LE();
  const snapshot = { info: { ...info, index: jumpAfter(info.index, options.timeOfDay) }, pieces: () => pieces };
  await foundDirectory(data, id, members.map(memberInfo), snapshot, { fileSystem, random });
  const start = { listen: raft, http, members: members.map(formatMember), join: [], ...(tls && { tls }) };
  await writeNodeRecord(
    data,
    {
      cluster: `0x${cluster.toString(16)}`,
      // The backup holds the identity of the old cluster, which may still run.
      identity: formatCluster(drawIdentity(randomBytes)),
      id,
      origin: "first",
      transport: "tcp",
      start,
    },
    fileSystem,
  );
  return { ...info, hasUsers, revision };
}
