/**
 * The expected contents of a node's log: everything written to its storage, and how far that was reported durable. It
 * is compared with what is found when the log is opened again. It belongs to a disk, and outlives the processes.
 */

import { Entry, EntryKind } from "../../../host/core/abi.js";
import { entrySizeAt } from "../../../host/core/entry.js";
import { LogState } from "../../../host/storage/wal/log-state.js";
import type { Recovered } from "../../../host/traits/storage.js";

/** A write, as a change to a log. An append is made up to the index `last`, because a crash may keep only its first entries. */
type LogWrite = (log: LogImage, last?: number) => void;

/** How a log that was found compares with the record. */
export interface Finding {
  /**
   * The verdict. `whole`: everything reported durable is there. `short`: it ends before that, but within what the last
   * sync covered. `old`: it ends before the last sync. `alien`: it was never written like this.
   */
  readonly kind: "whole" | "short" | "old" | "alien";
  readonly detail: string;
  /** After a repair has replaced the log: the durable log before that, and the new one. */
  readonly repair?: { readonly before: LogView; readonly after: LogView };
}

export interface LogView {
  readonly term: number;
  /** The term of an entry; undefined if there is none, "snapshot" if the log begins after it. */
  termAt(index: number): number | "snapshot" | undefined;
}

class LogImage {
  readonly entries = new Map<number, Uint8Array>();

  constructor(readonly state = new LogState()) {}

  static of(recovered: Recovered): LogImage {
    const image = new LogImage();
    const { state } = image;
    image.setHardState(recovered.hardState.term, recovered.hardState.vote);
    state.compacted = recovered.compacted;
    state.last = Math.max(recovered.compacted, recovered.lastIndex);
    for (const { bytes, first } of recovered.entries) image.put(first, bytes);
    return image;
  }

  clone(): LogImage {
    const copy = new LogImage(this.state.clone());
    for (const [index, entry] of this.entries) copy.entries.set(index, entry);
    return copy;
  }

  setHardState(term: number, vote: number): void {
    this.state.setHardState(term, vote);
  }

  append(first: number, bytes: Uint8Array, last = Number.POSITIVE_INFINITY): void {
    this.state.last = this.put(first, bytes);
    if (last >= first && last < this.state.last) this.truncate(last + 1);
  }

  truncate(from: number): void {
    this.state.truncate(from);
    for (const index of [...this.entries.keys()]) if (index > this.state.last) this.entries.delete(index);
  }

  compact(to: number): void {
    if (to <= this.state.compacted) return;
    this.state.compact(to);
    for (const index of [...this.entries.keys()]) if (index <= to) this.entries.delete(index);
  }

  equals({ entries, state }: LogImage): boolean {
    const own = this.state;
    const isSame =
      own.term === state.term &&
      own.vote === state.vote &&
      own.compacted === state.compacted &&
      own.last === state.last;
    if (!isSame || this.entries.size !== entries.size) return false;
    for (const [index, entry] of this.entries) {
      const other = entries.get(index);
      if (other === undefined || Buffer.compare(entry, other) !== 0) return false;
    }
    return true;
  }

  get term(): number {
    return this.state.term;
  }

  termAt(index: number): number | "snapshot" | undefined {
    if (index <= this.state.compacted) return "snapshot";
    const entry = this.entries.get(index);
    if (entry === undefined) return undefined;
    return Number(new DataView(entry.buffer, entry.byteOffset).getBigUint64(Entry.term, true));
  }

  describe(): string {
    const { compacted, last, term, vote } = this.state;
    return `term ${term}, vote ${vote}, entries ${compacted + 1} to ${last}`;
  }

  private put(first: number, bytes: Uint8Array): number {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let index = first;
    for (let at = 0; at < bytes.length; ) {
      const size = entrySizeAt(view, at);
      this.entries.set(index++, bytes.slice(at, at + size));
      at += size;
    }
    return index - 1;
  }
}

export class LogRecord {
  /** Whether a repair has begun to replace the log since it was last opened. */
  isRepaired = false;
  /** The log before the batch that became durable last. */
  #base = new LogImage();
  /** The writes of the batch that became durable last, followed by those that are not durable. */
  #writes: LogWrite[] = [];
  /** How many of `#writes` are durable. */
  #durable = 0;
  /** The sequence number of the first of `#writes`, minus one. */
  #sequence = 0;

  write(change: LogWrite): void {
    this.#writes.push(change);
  }

  setHardState(term: number, vote: number): void {
    this.write((log) => log.setHardState(term, vote));
  }

  append(first: number, entries: Uint8Array): void {
    const copy = entries.slice();
    this.write((log, last) => log.append(first, copy, last));
  }

  truncate(from: number): void {
    this.write((log) => log.truncate(from));
  }

  compact(index: number): void {
    this.write((log) => log.compact(index));
  }

  /** Records that the writes up to this sequence number were reported durable. */
  durable(sequence: number): void {
    const count = sequence - this.#sequence;
    if (count <= this.#durable) return;
    for (const write of this.#writes.splice(0, this.#durable)) write(this.#base);
    this.#sequence += this.#durable;
    this.#durable = count - this.#durable;
  }

  /** Compares the log that was found on the disk with the record. */
  checks(recovered: Recovered): Finding {
    const found = LogImage.of(recovered);
    const log = this.#base.clone();
    let reached = log.equals(found) ? 0 : -1;
    let promised = log.describe();
    for (const [i, write] of this.#writes.entries()) {
      const part = log.state.last < found.state.last && reached < i ? log.clone() : undefined;
      write(log);
      if (part !== undefined && found.state.last < log.state.last) {
        write(part, found.state.last);
        if (part.equals(found)) reached = i;
      }
      if (log.equals(found)) reached = i + 1;
      if (i + 1 === this.#durable) promised = log.describe();
    }
    const detail = `found ${found.describe()}; promised ${promised}`;
    if (reached >= this.#durable) return { kind: "whole", detail };
    const kind = reached >= 0 ? "short" : this.#isOlder(found) ? "old" : "alien";
    return this.isRepaired
      ? { kind, detail, repair: { before: this.#written(this.#durable), after: found } }
      : { kind, detail };
  }

  /** The newest configuration in the log up to an index, in base64; undefined if there is none. */
  configurationAt(index: number): { readonly index: number; readonly configuration: string } | undefined {
    const log = this.#written();
    let newest = 0;
    for (const [at, entry] of log.entries) {
      if (at <= index && at > newest && entry[Entry.kind] === EntryKind.CONFIGURATION) newest = at;
    }
    const entry = log.entries.get(newest);
    if (entry === undefined) return undefined;
    const length = new DataView(entry.buffer, entry.byteOffset).getUint32(Entry.length, true);
    const payload = entry.subarray(Entry.size, Entry.size + length);
    return { index: newest, configuration: Buffer.from(payload).toString("base64") };
  }

  /** Index of the last entry that was written. */
  get last(): number {
    return this.#written().state.last;
  }

  /** Index of the last entry that was reported durable. */
  get lastDurable(): number {
    return this.#written(this.#durable).state.last;
  }

  /** Returns a lookup of entries' terms. It gives undefined for none, and "snapshot" if the log begins later. */
  terms(): (index: number) => number | "snapshot" | undefined {
    const log = this.#written();
    return (index) => log.termAt(index);
  }

  /** Continues the record from the log that was found on the disk. */
  adopt(recovered: Recovered): void {
    // First, because it reads the disk, which may fail.
    this.#base = LogImage.of(recovered);
    this.isRepaired = false;
    this.#writes = [];
    this.#durable = 0;
    this.#sequence = 0;
  }

  /** The log after `count` of the recent writes; by default after all, durable or not. */
  #written(count = this.#writes.length): LogImage {
    const log = this.#base.clone();
    for (const write of this.#writes.slice(0, count)) write(log);
    return log;
  }

  /** Whether a log that differs from the record could be an earlier state of it. */
  #isOlder({ state }: LogImage): boolean {
    const { state: base } = this.#base;
    return state.term <= base.term && state.last <= base.last && state.compacted <= base.compacted;
  }
}
