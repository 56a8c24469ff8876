/** One group's log in memory: its state, and the locations of its entries in the shared log. */

import { LogState } from "../../storage/wal/log-state.js";
import { BODY, GROUP_BYTES } from "./format.js";
import { RecordLocations } from "./record-locations.js";

export class GroupLog {
  readonly state = new LogState();
  readonly locations = new RecordLocations();
  #liveBytes: number;

  constructor(
    readonly group: number,
    /** Index of the entry with the checkpoint at which the group's records begin. */
    readonly origin: number,
    /** Bytes of log before that entry. */
    readonly position: number,
    /** The checkpoint's note on the owner of this log. */
    readonly note: Uint8Array,
  ) {
    this.#liveBytes = GROUP_BYTES + note.length;
  }

  /** Bytes that a checkpoint and copies of the entries would take. A partly removed record counts as a whole. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  truncate(from: number): void {
    this.state.truncate(from);
    this.locations.truncate(this.state.last + 1);
    this.#measure();
  }

  /** Entries were written in the record of `carrier`. The caller has checked that they follow the last one. */
  append(first: number, count: number, carrier: number, bytes: number): void {
    this.locations.push(first, carrier, bytes);
    this.state.last = first + count - 1;
    this.#liveBytes += BODY + bytes;
  }

  compact(index: number): void {
    this.state.compact(index);
    if (this.state.lastIndex === 0) this.locations.clear();
    this.#measure();
  }

  #measure(): void {
    const { bytes, records } = this.locations.sizeFrom(this.state.compacted + 1);
    this.#liveBytes = GROUP_BYTES + this.note.length + bytes + records * BODY;
  }
}
