/** One group's storage: its part of the shared log. */

import { lacksDescriptor } from "../../base/fs-errors.js";
import type { HardState, OwnerNote, Recovered, Storage, StorageEvents } from "../../traits/storage.js";
import { READ_COMPACTED, READ_FAILED, READ_LATER } from "../../traits/storage.js";
import { encodeNote } from "./format.js";
import { GroupRepair, groupDamage, type RepairOwner } from "./group-repair.js";
import type { SharedLog } from "./shared-log.js";

/** The part of the shared log that a group's storage uses. */
export interface GroupOwner extends RepairOwner {
  /** The log while it is open. */
  readonly log: SharedLog | undefined;
  /** Set once a write or sync has failed. */
  readonly failure: Error | undefined;
  /** Sequence number of the newest write to the log. */
  readonly sequence: number;
  /** Called by a group's storage when it has written something that is not durable yet. */
  wrote(storage: GroupStorage): void;
  /** Asks for everything written to become durable. */
  sync(): void;
}

export class GroupStorage implements Storage {
  readonly owner: OwnerNote = {
    read: () => new TextDecoder().decode(this.#owner.expectWritable().note(this.#group)).trimEnd() || undefined,
    write: async (text) => this.#owner.expectWritable().setNote(this.#group, encodeNote(text)),
  };
  readonly repair: GroupRepair;
  readonly #owner: GroupOwner;
  readonly #group: number;
  #events: StorageEvents | undefined;
  #written = 0;
  #durable = 0;
  /** For each write that is not durable yet, its sequence number in the shared log. */
  #waiting: number[] = [];
  /** Ends the wait of `close`. It is set only while the storage closes. */
  #closed: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(owner: GroupOwner, group: number) {
    this.#owner = owner;
    this.#group = group;
    this.repair = new GroupRepair(owner, group, () => (this.isOpen ? owner.log : undefined));
  }

  get isOpen(): boolean {
    return this.#events !== undefined;
  }

  get written(): number {
    return this.#written;
  }

  get durable(): number {
    return this.#durable;
  }

  async open(events: StorageEvents): Promise<Recovered> {
    if (this.#events !== undefined) throw new Error(`the storage of group ${this.#group} is already open`);
    const log = this.#owner.expectWritable();
    log.verify(this.#group);
    if (log.isDamaged(this.#group)) throw groupDamage(log, this.#group);
    this.#events = events;
    this.#written = 0;
    this.#durable = 0;
    const { compacted, hardState, lastIndex } = log.state(this.#group);
    const group = this.#group;
    return { hardState, compacted, entries: { [Symbol.iterator]: () => log.runs(group) }, lastIndex };
  }

  writeHardState({ term, vote }: HardState): void {
    this.#log().hardState(this.#group, term, vote);
    this.#wrote();
  }

  truncate(from: number): void {
    this.#log().truncate(this.#group, from);
    this.#wrote();
  }

  append(first: number, entries: Uint8Array): void {
    this.#log().append(this.#group, first, entries);
    this.#wrote();
  }

  compact(index: number): void {
    const log = this.#log();
    if (index <= log.state(this.#group).compacted) return;
    log.compact(this.#group, index);
    this.#wrote();
  }

  read(index: number, count: number, into: Uint8Array): number {
    const log = this.#log();
    if (this.#owner.failure !== undefined) return READ_FAILED;
    const { compacted, last } = log.state(this.#group);
    if (index <= compacted) return READ_COMPACTED;
    if (index > last) throw new Error(`read of entry ${index}, after last index ${last}`);
    try {
      const length = log.read(this.#group, index, count, into);
      return length === READ_LATER && this.#events?.damaged === undefined ? READ_FAILED : length;
    } catch (error) {
      if (lacksDescriptor(error)) return READ_LATER;
      throw error;
    }
  }

  sync(): void {
    this.#log();
    this.#owner.sync();
  }

  close(): Promise<void> {
    if (this.#events === undefined) return Promise.resolve();
    this.#closing ??= this.#close().finally(() => {
      this.#closing = undefined;
    });
    return this.#closing;
  }

  /**
   * Acknowledges the writes to the shared log up to `sequence` as durable.
   * @returns whether all writes of this storage are durable now
   */
  acknowledge(sequence: number): boolean {
    const reached = this.#waiting.findIndex((each) => each > sequence);
    const count = reached < 0 ? this.#waiting.length : reached;
    if (count > 0) {
      this.#waiting.splice(0, count);
      this.#durable += count;
      this.#events?.durable(this.#durable);
    }
    if (this.#waiting.length > 0) return false;
    this.#closed?.();
    return true;
  }

  /** Tells the group's node that the shared log has completed one of several syncs. */
  progressed(): void {
    this.#events?.progressed?.();
  }

  /** Tells the group's node that damage has taken some of its entries. */
  lose(log: SharedLog): void {
    const events = this.#closing === undefined ? this.#events : undefined;
    const error = groupDamage(log, this.#group);
    if (events?.damaged === undefined) events?.failed(error);
    else events.damaged(error);
  }

  /** Tells the group's node that a write or sync has failed. */
  fail(error: Error): void {
    this.#events?.failed(error);
    this.#closed?.();
  }

  async #close(): Promise<void> {
    if (this.#waiting.length > 0 && this.#owner.failure === undefined) {
      const settled = new Promise<void>((resolve) => {
        this.#closed = resolve;
      });
      this.#owner.sync();
      await settled;
    }
    this.#waiting = [];
    this.repair.scrubSnapshots = undefined;
    this.#events = undefined;
    this.#closed = undefined;
  }

  #log(): SharedLog {
    const { log } = this.#owner;
    if (this.#events === undefined || this.#closing !== undefined || log === undefined) {
      throw new Error(`the storage of group ${this.#group} is not open`);
    }
    return log;
  }

  #wrote(): void {
    this.#written++;
    this.#waiting.push(this.#owner.sequence);
    this.#owner.wrote(this);
  }
}
