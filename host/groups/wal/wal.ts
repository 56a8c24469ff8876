/**
 * One write-ahead log for many groups: one sync makes durable what all of them wrote since the last. It is stored in a
 * log of the single-node kind (host/storage/wal/), and shares its handling of torn tails, damage, failed syncs and
 * locks.
 *
 * This is safe because a crash leaves a prefix of all writes, and so a prefix of each group's writes. And a group's old
 * space is freed only when its new copy is durable (shared-log.ts).
 *
 * Memory: that of the underlying log; 12 bytes for each record of entries since its group's newest checkpoint; two
 * buffers of the size of the largest record; and, after opening, up to 64 MiB of the log until every group in it has
 * written again.
 */

import { type WalOptions, type WalStats, WalStorage } from "../../storage/wal/wal.js";
import { type Storage, StorageError, type StorageEvents } from "../../traits/storage.js";
import { withGroupHint } from "./errors.js";
import { RecoveredRuns } from "./recovered-runs.js";
import { Replay } from "./replay.js";
import { SharedLog } from "./shared-log.js";
import { type GroupOwner, GroupStorage } from "./storage.js";

/** Smaller than a single node's segments, because a log of many small groups is removed in units of this. */
export const DEFAULT_GROUP_SEGMENT_BYTES = 16 * 1024 * 1024;
/** Bytes of groups that are written again before the next sync, so that cleaning does not delay the groups for long. */
const CLEANING_STEP_BYTES = 1024 * 1024;

export interface GroupWalOptions extends WalOptions {
  /** With less garbage than this in the log, in bytes, it is left alone. Default: one segment. */
  readonly garbageBytes?: number;
  /** Runs a sync at the end of the tick, when the groups have written. Default: in the event loop's next round. */
  readonly schedule?: (task: () => void) => void;
}

export interface GroupWalStats extends WalStats {
  /** Bytes of records in the log. */
  readonly logBytes: number;
  /** Bytes of records that are still needed. */
  readonly liveBytes: number;
}

/**
 * The write-ahead log that the groups of a host share.
 * @example
 * const host = new GroupHost({ cluster: 7n, id: 1, transport, wal: new GroupWal({ folder: "data/1" }) });
 */
export class GroupWal implements GroupOwner {
  readonly #directory: string;
  readonly #wal: WalStorage;
  readonly #garbageBytes: number;
  readonly #schedule: (task: () => void) => void;
  readonly #storages = new Map<number, GroupStorage>();
  /** Storages with writes that are not durable yet. */
  readonly #waiting = new Set<GroupStorage>();
  #log: SharedLog | undefined;
  #failure: Error | undefined;
  #syncIsDue = false;

  constructor(options: GroupWalOptions) {
    const { garbageBytes, schedule, segmentBytes = DEFAULT_GROUP_SEGMENT_BYTES, ...rest } = options;
    this.#directory = options.folder;
    // Each group has a note of its own.
    this.#wal = new WalStorage({ ...rest, segmentBytes, notesOwner: false });
    this.#garbageBytes = garbageBytes ?? segmentBytes;
    this.#schedule = schedule ?? setImmediate;
  }

  get log(): SharedLog | undefined {
    return this.#log;
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  get sequence(): number {
    return this.#wal.written;
  }

  /** The groups that the log knows. */
  get groups(): readonly number[] {
    return this.#log?.groups ?? [];
  }

  get stats(): GroupWalStats {
    const { bytes: logBytes = 0, liveBytes = 0 } = this.#log ?? {};
    return { ...this.#wal.stats, logBytes, liveBytes };
  }

  /**
   * Recovers what all groups wrote.
   * @throws StorageError like WalStorage.open, or if this is the log of a single node
   */
  async open(): Promise<void> {
    if (this.#log !== undefined) throw new Error("the log of the groups is already open");
    this.#failure = undefined;
    const events: StorageEvents = {
      durable: (sequence) => this.#durable(sequence),
      failed: (error) => this.#failed(withGroupHint(error)),
    };
    const recovered = await this.#wal.open(events).catch((error: unknown) => {
      throw withGroupHint(error);
    });
    try {
      const replay = new Replay(this.#directory);
      const runs = new RecoveredRuns();
      for (const run of recovered.entries) {
        replay.apply(run);
        runs.keep(run);
      }
      replay.finish();
      const next = Math.max(recovered.lastIndex, recovered.compacted) + 1;
      this.#log = new SharedLog(this.#wal, replay, next, runs);
    } catch (error) {
      await this.#wal.close();
      throw withGroupHint(error);
    }
  }

  /** The storage of a group, always the same object. The group's node opens and closes it. */
  storage(group: number): Storage {
    const present = this.#storages.get(group);
    if (present !== undefined) return present;
    const storage = new GroupStorage(this, group);
    this.#storages.set(group, storage);
    return storage;
  }

  /** Deletes everything that a group wrote; this is durable with the next sync. The group's storage must be closed. */
  remove(group: number): void {
    const log = this.expectWritable();
    if (this.#storages.get(group)?.isOpen === true) throw new Error(`the storage of group ${group} is still open`);
    this.#storages.delete(group);
    log.remove(group);
    this.sync();
  }

  /** @throws {StorageError} if the log has failed */
  expectWritable(): SharedLog {
    if (this.#log === undefined) throw new Error("the log of the groups is not open");
    if (this.#failure === undefined) return this.#log;
    throw new StorageError(`the log of the groups has failed: ${this.#failure.message}`);
  }

  /** Closes the storages of all groups, then the log. */
  async close(): Promise<void> {
    if (this.#log === undefined) return;
    await Promise.all([...this.#storages.values()].map((storage) => storage.close()));
    this.#log = undefined;
    // All records are durable. Their loss must not pass for a torn write.
    this.#wal.repair.committed(Number.POSITIVE_INFINITY);
    await this.#wal.close();
  }

  wrote(storage: GroupStorage): void {
    this.#waiting.add(storage);
  }

  sync(): void {
    if (this.#syncIsDue) return;
    this.#syncIsDue = true;
    this.#schedule(() => {
      this.#syncIsDue = false;
      if (this.#log !== undefined && this.#failure === undefined) this.#wal.sync();
    });
  }

  #durable(sequence: number): void {
    for (const storage of [...this.#waiting]) {
      if (storage.acknowledge(sequence)) this.#waiting.delete(storage);
    }
    if (this.#failure !== undefined || this.#log === undefined) return;
    if (this.#log.clean(this.#garbageBytes, CLEANING_STEP_BYTES)) this.sync();
  }

  #failed(error: Error): void {
    this.#failure = error;
    this.#waiting.clear();
    for (const storage of this.#storages.values()) storage.fail(error);
  }
}
