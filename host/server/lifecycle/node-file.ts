/** The writer of node.json while a server runs: it adds the cluster record to the node's own fields, one write at a time. */

import { UsageError } from "../../base/usage-error.js";
import { CLUSTER_VERSION, IDENTITY_VERSION } from "../../kv/request.js";
import { type NodeRecord, readNodeRecord, writeNodeRecord } from "../../member/directory/node-record.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { formatCluster, NO_IDENTITY } from "../../transport/cluster-identity.js";
import { finalOrNone } from "../../transport/udp/identity.js";
import type { ClusterRecord } from "../cluster/cluster-record.js";

type Recorded = Pick<NodeRecord, "identity" | "boardIdentity" | "clusterVersion">;

export class NodeFile implements ClusterRecord {
  #recorded: Recorded = {};
  #identity = NO_IDENTITY;
  #writes: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly directory: string,
    private readonly fileSystem: FileSystem,
    private readonly own: NodeRecord,
  ) {}

  get identity(): bigint {
    return this.own.transport === "udp" ? BigInt(finalOrNone(this.boardIdentity)) : this.#identity;
  }

  get boardIdentity(): number {
    return this.#recorded.boardIdentity ?? 0;
  }

  /**
   * Reads the record.
   * @param expected the identity for a directory that has none yet
   * @throws {UsageError} if the cluster has a version that this release lacks
   */
  load(expected = NO_IDENTITY): void {
    const { boardIdentity, clusterVersion, identity } = readNodeRecord(this.directory, this.fileSystem) ?? {};
    if (clusterVersion !== undefined && clusterVersion > CLUSTER_VERSION) {
      const versions = `cluster version ${clusterVersion}, and this release knows up to ${CLUSTER_VERSION}`;
      throw new UsageError(`the node in ${this.directory} has ${versions}: start the newer release again`);
    }
    this.#identity = identity === undefined ? expected : BigInt(identity);
    this.#recorded = {
      boardIdentity,
      clusterVersion,
      identity: this.#identity === NO_IDENTITY ? undefined : formatCluster(this.#identity),
    };
  }

  async keepIdentity(identity: bigint): Promise<void> {
    await this.save({ identity: formatCluster(identity), clusterVersion: IDENTITY_VERSION });
    this.#identity = identity;
  }

  keepBoardIdentity(boardIdentity: number): Promise<void> {
    return this.save({ boardIdentity });
  }

  keepVersion(clusterVersion: number): Promise<void> {
    return this.save({ clusterVersion });
  }

  /** Writes the file, unless it has these contents already. The cluster version never goes down. */
  save(change: Recorded = {}): Promise<void> {
    const write = this.#writes.then(async () => {
      const version = Math.max(change.clusterVersion ?? 0, this.#recorded.clusterVersion ?? 0);
      const recorded = {
        identity: change.identity ?? this.#recorded.identity,
        boardIdentity: change.boardIdentity ?? this.#recorded.boardIdentity,
        clusterVersion: version === 0 ? undefined : version,
      };
      await writeNodeRecord(this.directory, { ...this.own, ...recorded }, this.fileSystem);
      this.#recorded = recorded;
    });
    this.#writes = write.catch(() => undefined);
    return write;
  }

  /** Resolves when no write is in flight. */
  async close(): Promise<void> {
    await this.#writes;
  }
}
