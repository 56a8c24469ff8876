/**
 * Remembers across restarts which group last started on a snapshot directory. A record is an empty file
 * `snapshot-owners/<hash of the path>-<group>` beside the log. Records only serve to refuse mistakes, so one that
 * cannot be read or written is left out, and no group fails or waits for it.
 */

import { succeeds } from "../base/runtime.js";
import { createSha256 } from "../base/system.js";
import { DiskSnapshotStore } from "../storage/snapshot/disk.js";
import type { SnapshotStore } from "../storage/snapshot/store.js";
import type { GroupWal } from "./wal/wal.js";

const DIRECTORY = "snapshot-owners";
const HASH_BYTES = 16;
const NAME = /^([0-9a-f]+)-(\d+)$/;

export class StoreRecords {
  /** By the hash of the path. */
  #owners: Map<string, number> | undefined;
  #hasDirectory = false;
  #writes: Promise<unknown> = Promise.resolve();

  constructor(private readonly wal: GroupWal) {}

  ownerOf(store: SnapshotStore): number | undefined {
    const hash = this.#hashOf(store);
    return hash === undefined ? undefined : this.#read().get(hash);
  }

  /** Records a store's group, or that it has none. */
  setOwner(store: SnapshotStore, group: number | undefined): void {
    const hash = this.#hashOf(store);
    if (hash === undefined) return;
    const owners = this.#read();
    const previous = owners.get(hash);
    if (previous === group) return;
    if (group === undefined) owners.delete(hash);
    else owners.set(hash, group);
    this.#writes = succeeds(this.#writes.then(() => this.#write(hash, previous, group)));
  }

  /** Resolves when no record is being written. */
  async idle(): Promise<void> {
    await this.#writes;
  }

  get #directory(): string {
    return `${this.wal.expectWritable().directory}/${DIRECTORY}`;
  }

  #read(): Map<string, number> {
    if (this.#owners !== undefined) return this.#owners;
    this.#owners = new Map();
    try {
      for (const name of this.wal.fileSystem.list(this.#directory)) {
        const [, hash, group] = NAME.exec(name) ?? [];
        if (hash !== undefined) this.#owners.set(hash, Number(group));
      }
    } catch {
      // The directory is missing until the first record is written.
    }
    return this.#owners;
  }

  async #write(hash: string, previous: number | undefined, group: number | undefined): Promise<void> {
    const { fileSystem } = this.wal;
    const directory = this.#directory;
    if (!this.#hasDirectory) await fileSystem.makeFolder(directory);
    this.#hasDirectory = true;
    if (previous !== undefined) await fileSystem.remove(`${directory}/${hash}-${previous}`);
    if (group !== undefined) fileSystem.open(`${directory}/${hash}-${group}`, "create").close();
  }

  /** Undefined for a store that a later process could not recognise. */
  #hashOf(store: SnapshotStore): string | undefined {
    const path = store instanceof DiskSnapshotStore ? store.pathOn(this.wal.fileSystem) : undefined;
    if (path === undefined) return undefined;
    const sha256 = createSha256();
    sha256.update(Buffer.from(path));
    return Buffer.from(sha256.digest()).toString("hex", 0, HASH_BYTES);
  }
}
