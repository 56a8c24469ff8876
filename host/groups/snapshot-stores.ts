/**
 * Which snapshots belong to which group. A snapshot does not name its group, so a store counts as a group's once that
 * group has started on it. A new group may start from snapshots, unless they are another group's, or a removal has
 * left them. A removal that does not know the store notes that in an empty file beside the log.
 */

import { warn } from "../base/warning.js";
import { DiskSnapshotStore } from "../storage/snapshot/disk.js";
import type { SnapshotStore } from "../storage/snapshot/store.js";
import { StorageError } from "../traits/storage.js";
import type { GroupStates } from "./states.js";
import { StoreRecords } from "./store-records.js";
import type { GroupWal } from "./wal/wal.js";

export class SnapshotStores {
  /** The groups that have started, including those without a store. */
  readonly #stores = new Map<number, SnapshotStore | undefined>();
  /** The inverse of `#stores`, by {@link identityOf}. */
  readonly #owners = new Map<unknown, number>();
  readonly #records: StoreRecords;

  constructor(
    private readonly wal: GroupWal,
    private readonly states: GroupStates,
  ) {
    this.#records = new StoreRecords(wal);
  }

  of(group: number): SnapshotStore | undefined {
    return this.#stores.get(group);
  }

  /** Records that a group has started on a store. A closed group that had left the store empty loses it. */
  assign(group: number, store: SnapshotStore | undefined): void {
    if (store === undefined) {
      this.#stores.set(group, this.of(group));
      return;
    }
    this.forget(this.#ownerOf(store) ?? group);
    this.forget(group);
    this.#stores.set(group, store);
    this.#owners.set(identityOf(store), group);
    this.#records.setOwner(store, group);
  }

  /** Resolves when what `assign` and `empty` have recorded is written. */
  idle(): Promise<void> {
    return this.#records.idle();
  }

  forget(group: number): void {
    this.#owners.delete(identityOf(this.of(group)));
    this.#stores.delete(group);
  }

  /** @throws {StorageError} if the store is another group's */
  expectOwn(group: number, store: SnapshotStore | undefined): void {
    const owner = this.#ownerOf(store) ?? group;
    if (owner === group) return;
    throw new StorageError(
      `${store?.place} has the snapshots of another node of this process, that of group ${owner}: give group ` +
        `${group} a store of its own`,
    );
  }

  /** The store as a group's node gets it. Unless the group's log goes with it, it is checked when it first opens. */
  guard(group: number, store: SnapshotStore): SnapshotStore {
    const { states, wal } = this;
    const owner = this.#ownerOf(store) ?? group;
    if (states.of(owner) !== "closed") this.expectOwn(group, store);
    if (owner === group && this.#hasLog(group)) return store;
    let isChecked = false;
    return overriding(store, {
      open: async () => {
        const stored = await store.open();
        if (!isChecked && stored.length > 0) this.#checkInitial(group, store, stored);
        isChecked = true;
        return stored;
      },
      begin: (position) => {
        const writer = store.begin(position);
        if (wal.storage(group).durable > 0) return writer;
        // A leader's snapshot must not reach the disk before the group's first record, or a restart might refuse it.
        return overriding(writer, { commit: () => wal.flush().then(() => writer.commit()) });
      },
    });
  }

  /** Deletes a group's snapshots. The newest goes last, so that the group can run if a crash comes before that. */
  async empty(group: number, store: SnapshotStore | undefined): Promise<void> {
    if (store === undefined) {
      if (!this.#stores.has(group) && this.#hasLog(group)) await this.#setLeftovers(group, true);
      return;
    }
    store.reserve?.();
    try {
      const stored = await store.open();
      this.#expectNoEarlierOwner(group, store, stored);
      for (const index of stored.toReversed()) await store.remove(index);
      if (this.#records.ownerOf(store) === group) this.#records.setOwner(store, undefined);
    } finally {
      await store.close();
    }
    if (this.#hasLeftovers(group)) await this.#setLeftovers(group, false);
  }

  /** Refuses the snapshots that a new group finds in its store, or warns that it starts from them. */
  #checkInitial(group: number, store: SnapshotStore, stored: readonly number[]): void {
    this.expectOwn(group, store);
    this.#expectNoEarlierOwner(group, store, stored);
    const found = `group ${group} is new on this host, but ${store.place} has snapshots`;
    const hint = `If a removed group left them, call remove(${group}, { snapshots })`;
    if (this.#hasLeftovers(group)) throw new StorageError(`${found}. ${hint}`);
    warn("snapshots-without-log", `${found}, and the group starts from them. ${hint}`);
  }

  /** Refuses the snapshots of a group that used this store before a restart, and is not added yet. */
  #expectNoEarlierOwner(group: number, store: SnapshotStore, stored: readonly number[]): void {
    const owner = this.#records.ownerOf(store) ?? group;
    if (owner === group || this.of(owner) !== undefined || !this.#continues(owner, stored)) return;
    throw new StorageError(
      `${store.place} has the snapshots of group ${owner}: give group ${group} a store of its own. If group ${owner} ` +
        "has moved to another directory, add it first",
    );
  }

  /** Whether a removal of this group may have left snapshots. */
  #hasLeftovers(group: number): boolean {
    return this.wal.fileSystem.list(this.wal.expectWritable().directory).includes(leftoversName(group));
  }

  async #setLeftovers(group: number, hasLeftovers: boolean): Promise<void> {
    const { fileSystem } = this.wal;
    const { directory } = this.wal.expectWritable();
    const file = `${directory}/${leftoversName(group)}`;
    if (!hasLeftovers) await fileSystem.remove(file);
    else if (!this.#hasLeftovers(group)) fileSystem.open(file, "create").close();
    await fileSystem.syncFolder(directory);
  }

  /** Whether a group's log could continue one of these snapshots. */
  #continues(group: number, stored: readonly number[]): boolean {
    const log = this.wal.expectWritable();
    const { compacted, last } = log.state(group);
    return stored.some((index) => log.isDamaged(group) || (compacted <= index && index <= last));
  }

  #hasLog(group: number): boolean {
    const log = this.wal.expectWritable();
    return log.has(group) || log.isDamaged(group);
  }

  #ownerOf(store: SnapshotStore | undefined): number | undefined {
    return this.#owners.get(identityOf(store));
  }
}

function leftoversName(group: number): string {
  return `leftovers-${group}`;
}

/** Equal for two stores with the same snapshots. */
function identityOf(store: SnapshotStore | undefined): unknown {
  return store instanceof DiskSnapshotStore ? store.identity : store;
}

/** A view of an object, with some methods replaced. */
function overriding<T extends object>(target: T, methods: Partial<T>): T {
  const get = (_: T, name: string | symbol) => {
    const value: unknown = Reflect.get(methods, name) ?? Reflect.get(target, name);
    return typeof value === "function" ? value.bind(target) : value;
  };
  return new Proxy({} as T, { get });
}
