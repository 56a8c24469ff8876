/** A snapshot store on disk that reports each completed snapshot. */

import { DiskSnapshotStore, type DiskSnapshotStoreOptions } from "../../../storage/snapshot/disk.js";
import type { SnapshotInfo, SnapshotWriter } from "../../../storage/snapshot/store.js";
import type { EntryPosition } from "../../../traits/machine.js";

export class ReportedSnapshots extends DiskSnapshotStore {
  readonly #onBegin: (position: EntryPosition) => (info: SnapshotInfo) => void;

  /** @param onBegin is told that a snapshot is begun, and returns what to do once it is complete */
  constructor(options: DiskSnapshotStoreOptions, onBegin: (position: EntryPosition) => (info: SnapshotInfo) => void) {
    super(options);
    this.#onBegin = onBegin;
  }

  override begin(position: EntryPosition): SnapshotWriter {
    const writer = super.begin(position);
    const done = this.#onBegin(position);
    return {
      get waiting() {
        return writer.waiting;
      },
      write: (bytes) => writer.write(bytes),
      commit: async () => {
        const info = await writer.commit();
        done(info);
        return info;
      },
      abort: () => writer.abort(),
    };
  }
}
