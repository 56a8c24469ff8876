/** A snapshot store that keeps a snapshot while a backup reads it, although the node has newer ones by then. */

import type { LoadedSnapshot, SnapshotInfo, SnapshotStore, SnapshotWriter } from "../../storage/snapshot/store.js";
import type { EntryPosition } from "../../traits/machine.js";

/** The number of snapshots that a node keeps. It falls back on the older one if the newest is damaged. */
export const KEPT_SNAPSHOTS = 2;

export interface SnapshotPin {
  readonly index: number;
  /** Whether another snapshot of this index has taken the place of the pinned one, perhaps with other bytes. */
  isReplaced: boolean;
}

export class PinnedSnapshots implements SnapshotStore {
  readonly place: string;
  readonly #inner: SnapshotStore;
  readonly #pins = new Set<SnapshotPin>();
  /** Pinned snapshots that the node has removed. After a stop, its next run removes them. */
  readonly #removed = new Set<number>();
  readonly #stored = new Set<number>();

  constructor(inner: SnapshotStore) {
    this.#inner = inner;
    this.place = inner.place;
  }

  /** The indexes of the snapshots that the node keeps. */
  get indexes(): number[] {
    return [...this.#stored];
  }

  /** The index from which the node may replay: it falls back on its older snapshot, or on the start of the log. */
  get oldestBase(): number {
    return this.#stored.size < KEPT_SNAPSHOTS ? 0 : Math.min(...this.#stored);
  }

  /** Keeps a snapshot until `use` has settled. */
  async pin<Result>(index: number, use: (pin: SnapshotPin) => Promise<Result>): Promise<Result> {
    const pin = { index, isReplaced: false };
    this.#pins.add(pin);
    try {
      return await use(pin);
    } finally {
      this.#pins.delete(pin);
      if (this.#removed.delete(index)) await this.remove(index).catch(() => undefined);
    }
  }

  async remove(index: number): Promise<void> {
    this.#stored.delete(index);
    if ([...this.#pins].some((pin) => pin.index === index)) this.#removed.add(index);
    else await this.#inner.remove(index);
  }

  begin(position: EntryPosition): SnapshotWriter {
    // A repair may write a snapshot of the same index, on which the log then relies.
    this.#removed.delete(position.index);
    const writer = this.#inner.begin(position);
    return {
      get waiting() {
        return writer.waiting;
      },
      write: (bytes) => writer.write(bytes),
      abort: () => writer.abort(),
      commit: async () => {
        for (const pin of this.#pins) pin.isReplaced ||= pin.index === position.index;
        const info = await writer.commit();
        this.#stored.add(info.index);
        return info;
      },
    };
  }

  /** Opens the store, and lists its snapshots without the removed ones, which a repair must not find again. */
  async open(): Promise<readonly number[]> {
    const found = (await this.#inner.open()).filter((index) => !this.#removed.has(index));
    this.#stored.clear();
    for (const index of found) this.#stored.add(index);
    return found;
  }

  close(): Promise<void> {
    this.#removed.clear();
    return this.#inner.close();
  }

  reserve(): void {
    this.#inner.reserve?.();
  }

  info(index: number): Promise<SnapshotInfo> {
    return this.#inner.info?.(index) ?? this.#inner.load(index);
  }

  load(index: number): Promise<LoadedSnapshot> {
    return this.#inner.load(index);
  }

  read(index: number, offset: number, into: Uint8Array): number {
    return this.#inner.read(index, offset, into);
  }

  prefetch(index: number, offset: number, length: number): Promise<void> | undefined {
    return this.#inner.prefetch?.(index, offset, length);
  }
}
