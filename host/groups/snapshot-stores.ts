/**
 * Which snapshots belong to which group. A snapshot does not name its group, so a store counts as a group's once that
 * group has started on it. A new group starts only on an empty store.
 */

import { resolve } from "node:path";
import { DiskSnapshotStore } from "../storage/snapshot/disk.js";
import type { SnapshotStore } from "../storage/snapshot/store.js";
import { StorageError } from "../traits/storage.js";
import type { GroupStates } from "./states.js";
import type { GroupWal } from "./wal/wal.js";

export class SnapshotStores {
  readonly #stores = new Map<number, SnapshotStore>();
  /** The inverse of `#stores`, by {@link identityOf}. */
  readonly #owners = new Map<unknown, number>();

  constructor(
    private readonly wal: GroupWal,
    private readonly states: GroupStates,
  ) {}

  of(group: number): SnapshotStore | undefined {
    return this.#stores.get(group);
  }

  /** Records that a group has started on a store. A closed group that had left the store empty loses it. */
  assign(group: number, store: SnapshotStore): void {
    this.forget(this.#ownerOf(store) ?? group);
    this.forget(group);
    this.#stores.set(group, store);
    this.#owners.set(identityOf(store), group);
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

  /** The store as a group's node gets it. Unless its snapshots can be that group's, it opens only if it has none. */
  guard(group: number, store: SnapshotStore): SnapshotStore {
    const { states, wal } = this;
    const owner = this.#ownerOf(store) ?? group;
    if (states.of(owner) !== "closed") this.expectOwn(group, store);
    if (owner === group && this.#hasLog(group)) return store;
    let isChecked = false;
    return overriding(store, {
      open: async () => {
        const stored = await store.open();
        isChecked ||= stored.length === 0;
        if (isChecked) return stored;
        this.expectOwn(group, store);
        throw new StorageError(
          `group ${group} is new on this host, but ${store.place} has snapshots. If they are another group's, give ` +
            `this one a store of its own. If a removed group left them, call remove(${group}, { snapshots })`,
        );
      },
      begin: (position) => {
        const writer = store.begin(position);
        if (wal.storage(group).durable > 0) return writer;
        // A leader's snapshot must not reach the disk before the group's first record, or a restart would refuse it.
        return overriding(writer, { commit: () => wal.flush().then(() => writer.commit()) });
      },
    });
  }

  /** Deletes a group's snapshots. The newest goes last, so that the group can run if a crash comes before that. */
  async empty(group: number, store: SnapshotStore): Promise<void> {
    store.reserve?.();
    try {
      const stored = await store.open();
      const isUnknown = (one: number) => this.states.of(one) === "closed" && !this.#stores.has(one);
      const suspects = this.#mayOwn(group, store, stored) ? [] : this.wal.groups.filter(isUnknown);
      const other = suspects.find((one) => this.#continues(one, stored));
      if (other !== undefined) {
        throw new StorageError(
          `the snapshots in ${store.place} do not fit group ${group}, and may be those of group ${other}. Add that ` +
            "group first, to show that it has a store of its own, or delete the files yourself",
        );
      }
      for (const index of stored.toReversed()) await store.remove(index);
    } finally {
      await store.close();
    }
  }

  #mayOwn(group: number, store: SnapshotStore, stored: readonly number[]): boolean {
    if (this.#ownerOf(store) === group) return true;
    if (this.of(group) instanceof DiskSnapshotStore) return false;
    return this.wal.expectWritable().isDamaged(group) || this.#continues(group, stored);
  }

  /** Whether a group's log could continue one of these snapshots. */
  #continues(group: number, stored: readonly number[]): boolean {
    const { compacted, last } = this.wal.expectWritable().state(group);
    return stored.some((index) => compacted <= index && index <= last);
  }

  #hasLog(group: number): boolean {
    const log = this.wal.expectWritable();
    return log.has(group) || log.isDamaged(group);
  }

  #ownerOf(store: SnapshotStore | undefined): number | undefined {
    return this.#owners.get(identityOf(store));
  }
}

/** Equal for two stores with the same snapshots. */
function identityOf(store: SnapshotStore | undefined): unknown {
  return store instanceof DiskSnapshotStore ? resolve(store.place) : store;
}

/** A view of an object, with some methods replaced. */
function overriding<T extends object>(target: T, methods: Partial<T>): T {
  const get = (_: T, name: string | symbol) => {
    const value: unknown = Reflect.get(methods, name) ?? Reflect.get(target, name);
    return typeof value === "function" ? value.bind(target) : value;
  };
  return new Proxy({} as T, { get });
}
