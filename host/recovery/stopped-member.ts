/**
 * The disaster recovery of any kind of member: its directory becomes that of a new cluster. node/stopped-node.ts rewrites the log, and
 * this file adds the member's records.
 *
 * The identity is renewed before the log changes. A crash in between leaves a member that reaches nobody, and can be recovered again.
 * In the other order, the old members could overwrite it.
 */

import { directoryOf } from "../base/directory-option.js";
import { warnOfUnknownOptions } from "../base/warning.js";
import type { MemberInfo } from "../core/configuration.js";
import {
  checkRecoveredMembers,
  StoppedNode,
  type StoppedNodeOptions,
  type StoppedState,
  type WrittenConfiguration,
} from "../node/stopped-node.js";
import { NodeFileSystem } from "../storage/fs/node-file-system.js";
import { StorageError } from "../traits/storage.js";
import { readRecord, type StoppedRecord } from "./records.js";

export interface StoppedMemberOptions extends StoppedNodeOptions {
  /** The cluster's name from now on. A replica's cannot change. */
  readonly cluster?: bigint | undefined;
}

const OPTIONS = [
  "id",
  "directory",
  "folder",
  "fileSystem",
  "acceptsLoss",
  "storage",
  "random",
  "cluster",
] satisfies (keyof StoppedMemberOptions)[];

/**
 * The directory of a stopped node, locked until `release`.
 * @example
 * const stopped = new StoppedNode({ id: 1, directory: "data/1" });
 * await stopped.write([{ id: 1, address: "10.0.0.1:7001" }]).finally(() => stopped.release());
 */
export class StoppedMember {
  readonly #options: StoppedMemberOptions;
  readonly #node: StoppedNode;

  /** Locks the directory. Throws a StorageError if there is no such directory, or the node is running. */
  constructor(options: StoppedMemberOptions) {
    this.#options = options;
    this.#node = new StoppedNode(options);
    warnOfUnknownOptions("StoppedNode", options, OPTIONS);
  }

  release(): void {
    this.#node.release();
  }

  /**
   * Reads everything, and changes nothing.
   * @throws {StorageError} if the directory is another member's, has no log, or is damaged and no loss is accepted.
   */
  async read(): Promise<StoppedState> {
    await this.#record();
    return this.#node.read();
  }

  /**
   * Draws a new identity for the cluster, appends a configuration to the log in a new term, and makes both durable.
   * @param members must include this node as a voter that is not a witness, because only it has data
   * @throws {BadConfigurationError} for invalid members, before anything is written
   * @throws {StorageError} as `read` does, and if the disk fails; you may call it again
   */
  async write(members: readonly MemberInfo[]): Promise<WrittenConfiguration> {
    const { cluster, id, random = Math.random } = this.#options;
    const own = checkRecoveredMembers(id, members);
    const record = await this.#record();
    await record.renew({ own, before: await this.#node.read(), cluster, random });
    return this.#node.write(members, record.standIns);
  }

  async #record(): Promise<StoppedRecord> {
    const { cluster, fileSystem = new NodeFileSystem(), id } = this.#options;
    const directory = directoryOf(this.#options);
    const record = await readRecord(directory, fileSystem);
    if ((record.id ?? id) !== id)
      throw new StorageError(`${directory} holds the data of node ${record.id}, not of node ${id}`, directory);
    if (cluster !== undefined && record.fixedName !== undefined)
      throw new StorageError(`the cluster cannot be renamed: ${record.fixedName}. Leave --cluster out`, directory);
    return record;
  }
}
