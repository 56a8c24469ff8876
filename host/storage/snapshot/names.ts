/**
 * Decides which name a store's snapshots have. `jest -u` deletes every `.snap` file in a project, but releases up to
 * 2.0.0 read no other name. So a store keeps `.snap` while its member may go back to such a release, and then renames
 * its files for good.
 *
 *   replicas and servers   until the cluster version rises
 *   a host of groups       unless the directory of its log has the mark
 *   any other node         unless it is alone, or the store's directory has the mark
 *
 * The mark is an empty file. A directory gets it when it is new, or from the operator after an upgrade.
 */

import { succeeds } from "../../base/runtime.js";
import { listIfThere } from "../fs/directory-kind.js";
import type { FileSystem } from "../fs/file-system.js";
import { isOldSnapshot, RENAME_MARK, snapshotFile, snapshotIndex } from "../fs/snapshot-names.js";

export class SnapshotNames {
  /** The names that new snapshots get. "found" follows the files that exist, and nothing follows "new". */
  #choice: "found" | "old" | "new" = "found";
  /** Whether the node's owner chooses, instead of the node. */
  #isImposed = false;
  /** The indexes of the files that have the old name; undefined until the directory was listed. */
  #old: Set<number> | undefined;
  #renaming: Promise<unknown> = Promise.resolve();

  /** @param close closes the file of a snapshot, because Windows renames no open file */
  constructor(
    private readonly fs: FileSystem,
    private readonly directory: string,
    private readonly close: (index: number) => void,
  ) {}

  /** Takes note of the names in the directory. */
  scan(names: readonly string[]): Set<number> {
    const snapshots = names.filter((name) => snapshotIndex(name) !== undefined);
    if (!snapshots.every(isOldSnapshot)) this.#choice = "new";
    this.#old = new Set(snapshots.filter(isOldSnapshot).flatMap((name) => snapshotIndex(name) ?? []));
    return this.#old;
  }

  /** The file of a stored snapshot. */
  fileOf(index: number): string {
    return snapshotFile(this.directory, index, this.#oldIndexes().has(index));
  }

  /** The file for a snapshot that is committed in this tick. It replaces a snapshot of the same index. */
  add(index: number): string {
    const old = this.#oldIndexes();
    if (this.#choice === "old" || (this.#choice === "found" && old.size > 0)) old.add(index);
    return this.fileOf(index);
  }

  /** Call this before a snapshot's file is removed. */
  forget(index: number): void {
    this.#old?.delete(index);
  }

  /** Chooses the names in the place of the node. Old names stay until {@link renew}. */
  impose(choice: "old" | "new"): void {
    this.#isImposed = true;
    if (this.#choice !== "new") this.#choice = choice;
  }

  /**
   * Call this when a node starts. It chooses the names unless they are imposed, and renames the files that need it.
   * @param isFinal whether the node cannot be part of an upgrade, because it is new or alone
   */
  async choose(isFinal: boolean): Promise<void> {
    const isMarked = !this.#isImposed && (await settleMark(this.fs, this.directory, isFinal));
    if (isMarked || this.#choice === "new") await this.renew();
    else this.#choice = "old";
  }

  /**
   * Gives all snapshots the new name. Never rejects: both names open, and the next start renames the rest.
   * @param barrier resolves when older releases refuse the directory, in which they would otherwise see damage
   */
  async renew(barrier?: Promise<unknown>): Promise<void> {
    const earlier = this.#renaming;
    this.#renaming = succeeds(Promise.all([barrier, earlier]).then(() => this.#renameAll()));
    await this.#renaming;
  }

  /** Resolves when no file is being renamed. */
  async idle(): Promise<void> {
    await this.#renaming;
  }

  async #renameAll(): Promise<void> {
    this.#choice = "new";
    // A store that has not looked at its directory may not own it yet.
    for (const index of this.#old ?? []) {
      if (this.#old?.has(index) !== true) continue;
      this.close(index);
      this.fs.rename(this.fileOf(index), snapshotFile(this.directory, index));
      this.forget(index);
      await this.fs.syncFolder(this.directory);
    }
  }

  #oldIndexes(): Set<number> {
    return this.#old ?? this.scan(listIfThere(this.directory, this.fs));
  }
}

/**
 * Gives a directory the mark if it `isFinal`. A full disk prevents no start, so a failure is ignored.
 * @returns whether the directory's snapshots get the new names
 */
export async function settleMark(fs: FileSystem, directory: string, isFinal: boolean): Promise<boolean> {
  if (listIfThere(directory, fs).includes(RENAME_MARK)) return true;
  const mark = async () => {
    fs.open(`${directory}/${RENAME_MARK}`, "create").close();
    await fs.syncFolder(directory);
  };
  if (isFinal) await succeeds(mark());
  return isFinal;
}
