/**
 * A pod's volume. Each node that the pod has been has a directory in it, named by the node's id:
 *
 *   3141592653/   node.json, log and snapshots of the present node
 *   2718281828/   a former node; its file `removed` names the cluster that removed it
 *
 * A former node's directory is deleted only once a voter of that very cluster runs on this volume. Everything else stays, also an
 * operator's files in that directory.
 */

import { join } from "node:path";
import {
  hasLog,
  hasNodeFile,
  hasSnapshot,
  isNodeFile,
  isNodeRecordLost,
  type NodeRecord,
  readNodeRecord,
  UnfinishedDirectoryError,
} from "../../member/directory/node-record.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { replaceFile } from "../../storage/fs/replace-file.js";
import { readIfThere } from "../../storage/fs/small-file.js";
import { parseAddress, type SocketAddress } from "../../transport/address.js";
import { formatCluster, NO_IDENTITY } from "../../transport/cluster-identity.js";

/** The lowest random node id, above those that people choose. Random ids never repeat, so none has to be recorded. */
const MIN_DRAWN_ID = 1_000_000;
const MAX_ID = 0xffffffff;
const ID = /^[1-9]\d{0,9}$/;
const REMOVED_FILE = "removed";

export interface PodVolumeOptions {
  readonly path: string;
  readonly fileSystem: FileSystem;
  /** Deletes a file, or a directory with its contents. */
  readonly deleteTree: (path: string) => Promise<void>;
  /** When a directory was created. On a volume whose former nodes have no mark, the newest one runs. */
  readonly createdAt?: (directory: string) => number;
}

export interface StoredNode {
  readonly id: number;
  readonly data: string;
  readonly origin: NodeRecord["origin"];
  /** The identity of its cluster, if it has learned one. */
  readonly identity: bigint;
  /** The HTTP addresses of the other pods at its last start. */
  readonly others: readonly SocketAddress[];
}

export class PodVolume {
  constructor(private readonly options: PodVolumeOptions) {}

  /** The pod's current node; undefined if it has none, or only former ones. */
  async present(): Promise<StoredNode | undefined> {
    const { createdAt = () => 0, fileSystem, path } = this.options;
    await fileSystem.makeFolder(path);
    const nodes = this.#ids().flatMap((id) => (this.#removedBy(id) === undefined ? (this.#read(id) ?? []) : []));
    return nodes.filter((node) => node !== "unfinished").sort((a, b) => createdAt(b.data) - createdAt(a.data))[0];
  }

  /** The identity of the cluster that removed a former node, which may be unknown; undefined if there is no former node. */
  formerCluster(): bigint | undefined {
    const identities = this.#ids().flatMap((id) => this.#removedBy(id) ?? []);
    return identities.find((identity) => identity !== NO_IDENTITY) ?? identities[0];
  }

  /** The newest node that has lost node.json and its copy, and still has a log or a snapshot. The directory's name is its id. */
  unnamedNode(): Pick<StoredNode, "id" | "data"> | undefined {
    const { createdAt = () => 0, fileSystem } = this.options;
    return this.#ids()
      .filter((id) => id >= MIN_DRAWN_ID && id <= MAX_ID && this.#read(id) === undefined)
      .map((id) => ({ id, data: this.#directory(id) }))
      .filter(({ data }) => readNodeRecord(data, fileSystem) === undefined)
      .filter(({ data }) => hasLog(data, fileSystem) || hasSnapshot(data, fileSystem))
      .sort((a, b) => createdAt(b.data) - createdAt(a.data))[0];
  }

  /** A directory with a log or a snapshot whose node.json is damaged, and has no copy. It may hold the only data of a cluster. */
  damagedDirectory(): string | undefined {
    const { fileSystem } = this.options;
    // A first start that was interrupted leaves a log without node.json.
    const isDamaged = (directory: string) =>
      hasLog(directory, fileSystem) && hasNodeFile(directory, fileSystem)
        ? isNodeRecordLost(directory, fileSystem)
        : hasSnapshot(directory, fileSystem);
    return this.#ids()
      .filter((id) => this.#read(id) === undefined)
      .map((id) => this.#directory(id))
      .find(isDamaged);
  }

  /** The id and directory of a new node. */
  draw(randomBytes: (length: number) => Uint8Array): Pick<StoredNode, "id" | "data"> {
    const id = MIN_DRAWN_ID + (Buffer.from(randomBytes(4)).readUInt32LE() % (MAX_ID - MIN_DRAWN_ID));
    return { id, data: this.#directory(id) };
  }

  /** Records that the cluster with this identity has committed the removal of a node. Its data stays. */
  markRemoved(id: number, identity: bigint): Promise<void> {
    const file = join(this.#directory(id), REMOVED_FILE);
    return replaceFile(file, `${formatCluster(identity)}\n`, this.options.fileSystem);
  }

  /**
   * Deletes the nodes that a cluster has removed, and what an interrupted restore left. Call it when `own` is a voter of that cluster.
   * @returns the ids of the deleted nodes, and of the other nodes that stay
   */
  async deleteObsolete(own: number, identity: bigint): Promise<{ deleted: number[]; kept: number[] }> {
    const result = { deleted: [] as number[], kept: [] as number[] };
    for (const id of this.#ids().filter((other) => other !== own)) {
      const node = this.#read(id);
      const isObsolete = node === "unfinished" || (identity !== NO_IDENTITY && this.#removedBy(id) === identity);
      if (isObsolete) await this.#delete(id, node === "unfinished" ? "node.json" : REMOVED_FILE);
      if (isObsolete || node !== undefined) result[isObsolete ? "deleted" : "kept"].push(id);
    }
    return result;
  }

  /** @param proof the file that is deleted last: after a crash, the rest must not pass for a node */
  async #delete(id: number, proof: string): Promise<void> {
    const { deleteTree, fileSystem } = this.options;
    const directory = this.#directory(id);
    const names = fileSystem.list(directory).filter((name) => name !== proof);
    for (const name of names.filter(isNodeFile)) await deleteTree(join(directory, name));
    await fileSystem.syncFolder(directory);
    await deleteTree(names.every(isNodeFile) ? directory : join(directory, proof));
  }

  /** @returns "unfinished" where a restore was interrupted, and undefined for a directory that is no node's */
  #read(id: number): StoredNode | "unfinished" | undefined {
    const data = this.#directory(id);
    try {
      const found = readNodeRecord(data, this.options.fileSystem);
      if (found?.id !== id) return undefined;
      const others = found.start?.join.map(parseAddress) ?? [];
      return { id, data, origin: found.origin, identity: BigInt(found.identity ?? NO_IDENTITY), others };
    } catch (error) {
      if (error instanceof UnfinishedDirectoryError) return id < MIN_DRAWN_ID ? undefined : "unfinished";
      throw error;
    }
  }

  #removedBy(id: number): bigint | undefined {
    const bytes = readIfThere(join(this.#directory(id), REMOVED_FILE), this.options.fileSystem);
    const [identity] = /^0x[0-9a-f]{16}$/m.exec(Buffer.from(bytes ?? []).toString()) ?? [];
    return identity === undefined ? undefined : BigInt(identity);
  }

  #directory(id: number): string {
    return join(this.options.path, String(id));
  }

  #ids(): number[] {
    // A file system without directories lists whole paths.
    const names = this.options.fileSystem.list(this.options.path).map((name) => name.split("/")[0] ?? "");
    return [...new Set(names)].filter((name) => ID.test(name)).map(Number);
  }
}
