/**
 * A node's snapshots. The configuration in each is compared with the log, and with other nodes' snapshots of the same
 * index.
 */

import { splitImage } from "../../../host/storage/snapshot/image.js";
import type {
  LoadedSnapshot,
  SnapshotInfo,
  SnapshotStore,
  SnapshotWriter,
} from "../../../host/storage/snapshot/store.js";
import type { EntryPosition } from "../../../host/traits/machine.js";
import type { LogRecord } from "./log-record.js";

/** The record of the snapshots that were created on a disk. It outlives the processes. */
export class SnapshotRecord {
  /** The snapshots that the node took itself. */
  readonly own = new Set<number>();
  /** The configuration in each snapshot that ever existed, in base64, by index. */
  readonly configurations = new Map<number, string>();

  constructor(
    private readonly log: LogRecord,
    /** The configuration of the first start, in base64; undefined for a node that joins. */
    private readonly bootstrap: string | undefined,
  ) {}

  /** The configuration in effect at an applied index; undefined if it is unknown. */
  configurationAt(index: number): string | undefined {
    const entry = this.log.configurationAt(index);
    const older = [...this.configurations.keys()].filter((known) => known <= index);
    const newest = older.length === 0 ? 0 : Math.max(...older);
    if (entry !== undefined && entry.index > newest) return entry.configuration;
    return newest > 0 ? this.configurations.get(newest) : this.bootstrap;
  }
}

export interface SnapshotChecks {
  readonly record: SnapshotRecord;
  /** Whether the node is taking a snapshot of its own. Called when a snapshot begins. */
  readonly takes: () => boolean;
  readonly isAlive: () => boolean;
  /** Called when a snapshot with this configuration is committed. */
  readonly committed: (index: number, configuration: string) => void;
  readonly broken: (detail: string) => void;
}

export class CheckedSnapshots implements SnapshotStore {
  constructor(
    private readonly inner: SnapshotStore,
    private readonly checks: SnapshotChecks,
  ) {}

  get place(): string {
    return this.inner.place;
  }

  open(): Promise<readonly number[]> {
    return this.inner.open();
  }

  async info(index: number): Promise<SnapshotInfo> {
    return (await this.inner.info?.(index)) ?? (await this.inner.load(index));
  }

  load(index: number): Promise<LoadedSnapshot> {
    return this.inner.load(index);
  }

  read(index: number, offset: number, into: Uint8Array): number {
    return this.inner.read(index, offset, into);
  }

  begin(position: EntryPosition): SnapshotWriter {
    const { checks } = this;
    const { record } = checks;
    const { index } = position;
    const isOwn = checks.takes();
    const expected = isOwn ? record.configurationAt(index) : undefined;
    const writer = this.inner.begin(position);
    const pieces: Uint8Array[] = [];
    return {
      get waiting() {
        return writer.waiting;
      },
      write: (bytes) => {
        pieces.push(bytes.slice());
        return writer.write(bytes);
      },
      commit: async (): Promise<SnapshotInfo> => {
        const info = await writer.commit();
        if (!checks.isAlive()) return info;
        const parts = splitImage(Buffer.concat(pieces));
        const found = parts === undefined ? "" : Buffer.from(parts.configuration).toString("base64");
        if (expected !== undefined && found !== expected) {
          checks.broken(`takes a snapshot of index ${index} with a configuration that is not in force there`);
        }
        if (isOwn) record.own.add(index);
        else record.own.delete(index);
        record.configurations.set(index, found);
        checks.committed(index, found);
        return info;
      },
      abort: () => writer.abort(),
    };
  }

  remove(index: number): Promise<void> {
    return this.inner.remove(index);
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}
