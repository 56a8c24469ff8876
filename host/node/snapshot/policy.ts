/**
 * The schedule of automatic snapshots, and of telling the core of them.
 *
 * The core sends followers the newest snapshot that it knows, and compacts the log up to it. So it is told of the next one only
 * when no follower is still receiving the last one or the log after it. Otherwise such a follower would have to start again
 * each time, and over a slow line under load it would never finish.
 */

import type { CoreNode } from "../../core/node.js";
import { DEFAULT_SNAPSHOT_BYTES, DEFAULT_SNAPSHOT_ENTRIES, type SnapshotThresholds } from "../options.js";
import { isCatchingUp } from "../peers.js";

/** Before the next automatic snapshot, the log must grow by this share of the last snapshot, not counting its first bytes. */
const LOG_SHARE = 0.5;
const SMALL_STATE_BYTES = 8 << 20;
const MIB = 1 << 20;
/** Clients write little if the log takes longer than this to grow by a MiB, in ms. */
const QUIET_MS = 3000;
/** While clients write little, this share of each threshold is enough, so the next start has less to apply. */
const QUIET_SHARE = 0.25;
/** Only a log longer than this is snapshotted early. A shorter one is applied within a fraction of a second. */
const SHORT_LOG_BYTES = 8 << 20;
/** While a follower is catching up, the log may grow to this many times the size of the last snapshot, or of the limit in bytes if
 * that is larger. This suffices if writes use up to four fifths of the bandwidth: the rest carries the snapshot and the new
 * entries. Entries before a snapshot are kept for slow followers, and may take as much. */
const MAX_KEPT = 4;

export class SnapshotSchedule {
  readonly #entries: number;
  readonly #bytes: number;
  /** The index of the last attempt to take a snapshot. The next automatic one counts from here. */
  #base = 0;
  /** Bytes of entries appended since the last attempt to take a snapshot. */
  #grown = 0;
  /** Bytes of entries after the snapshot that the core knows. */
  #kept = 0;
  /** When the log last reached a full MiB. */
  #passedMib = 0;
  /** The average size of the entries between the last two attempts to take a snapshot. */
  #entryBytes = 0;

  constructor(thresholds: SnapshotThresholds) {
    this.#entries = thresholds.entries ?? DEFAULT_SNAPSHOT_ENTRIES;
    this.#bytes = thresholds.bytes ?? DEFAULT_SNAPSHOT_BYTES;
  }

  /** Starts the schedule from the snapshot of this index, which `grown` bytes of entries follow. */
  starts(index: number, grown: number, now: number): void {
    this.#passedMib = now;
    this.#base = index;
    this.#grown = grown;
    this.#kept = grown;
  }

  /** Records that this many bytes of entries were appended. */
  appended(bytes: number, now: number): void {
    if ((this.#grown % MIB) + bytes >= MIB) this.#passedMib = now;
    this.#grown += bytes;
    this.#kept += bytes;
  }

  /** Records that a snapshot of the state as of this index is being taken. */
  begins(index: number): void {
    this.#entryBytes = this.#grown / Math.max(1, index - this.#base);
    this.#base = index;
    this.#grown = 0;
  }

  /** Records that the core now knows the last snapshot that was taken. */
  told(): void {
    this.#kept = this.#grown;
  }

  /** How many entries before the last snapshot to keep; `size` is that of the one before. */
  entriesToKeep({ plan }: CoreNode, size: number): number {
    return Math.min(plan.keepEntries, Math.floor(this.#room(size) / Math.max(1, this.#entryBytes)));
  }

  /** Whether the next automatic snapshot is due; `size` is that of the last one. */
  isDue(applied: number, size: number, now: number): boolean {
    const share = this.#grown >= SHORT_LOG_BYTES && now - this.#passedMib >= QUIET_MS ? QUIET_SHARE : 1;
    const byEntries = this.#entries > 0 && applied - this.#base >= share * this.#entries;
    const byBytes = this.#bytes > 0 && this.#grown >= share * this.#bytes;
    // A large state is not written again before the log has grown by a good part of its size. That bounds the bytes
    // written per byte of log.
    return (byEntries || byBytes) && this.#grown >= share * LOG_SHARE * (size - SMALL_STATE_BYTES);
  }

  /** Whether a follower would have to start again if the core learned of a snapshot of this index, and the log may still grow.
   * `size` is that of the snapshot that the core knows. */
  isHeldBack(core: CoreNode, index: number, size: number, now: number): boolean {
    return this.#kept < this.#room(size) && isCatchingUp(core, index - this.entriesToKeep(core, size), now);
  }

  /** Bytes that the log may take for followers that lag behind. */
  #room(size: number): number {
    return MAX_KEPT * Math.max(this.#bytes === 0 ? DEFAULT_SNAPSHOT_BYTES : this.#bytes, size);
  }
}
