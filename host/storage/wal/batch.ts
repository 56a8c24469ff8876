/**
 * The records collected between two syncs, in their final form. Only the fields that depend on their position in a
 * segment are missing; they are filled in when the batch is sealed.
 *
 * The buffer is reused, and grows to the size of the largest batch so far. The caller limits the size of a batch: the
 * core holds every entry that is not durable in its window, so a batch is at most a few windows large.
 */

import { Entry, EntryFrame, EntryKind } from "../../core/abi.js";
import { entrySizeAt } from "../../core/entry.js";
import type { EntryPosition } from "../../traits/machine.js";
import {
  beginRecord,
  getInteger,
  HARD_STATE_BYTES,
  putInteger,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordSize,
  sealRecord,
} from "./format.js";
import { RecordIndex } from "./record-index.js";

const INITIAL_BYTES = 64 * 1024;
/** A buffer larger than this is released after use, because the burst that needed it is over. */
const RETAINED_BYTES = 8 * 1024 * 1024;
/** No batch is larger, because segments are addressed with 32 bits. This is far above any window, so reaching it is a
 * bug. */
export const MAX_BATCH_BYTES = 1024 * 1024 * 1024;

export class Batch {
  bytes = new Uint8Array(INITIAL_BYTES);
  view = new DataView(this.bytes.buffer);
  /** Bytes used. */
  end = 0;
  /** The records with entries; offsets are positions in `bytes`. */
  readonly index = new RecordIndex();
  /** Index of the highest entry ever added, even if it was truncated later; 0 if there is none. */
  highest = 0;
  /** The term of the entry that was added last. */
  lastTerm = 0;
  /** The configuration entry that was added last. */
  configuration: EntryPosition | undefined;

  addHardState(term: number, vote: number): void {
    const body = this.add(RecordKind.hardState, HARD_STATE_BYTES, 0);
    putInteger(this.view, body, term);
    this.view.setUint32(body + 8, vote, true);
    this.view.setUint32(body + 12, 0, true);
  }

  addTruncate(from: number): void {
    this.add(RecordKind.truncate, 0, from);
  }

  addCompact(index: number): void {
    this.add(RecordKind.compact, 0, index);
  }

  /**
   * Adds a run of entries. Each gets a record, so that damage to it costs no other. Throws and changes nothing if the run does not consist
   * of whole entries.
   * @returns the number of entries in it.
   */
  addEntries(first: number, entries: Uint8Array): number {
    const view = new DataView(entries.buffer, entries.byteOffset, entries.byteLength);
    const count = countEntries(view);
    this.reserve(count * RECORD_HEADER_BYTES + entries.length);
    // The run goes behind the room for all headers, and each entry moves down into its record. That allocates no view for each.
    const run = this.end + count * RECORD_HEADER_BYTES;
    this.bytes.set(entries, run);
    for (let at = 0, index = first; at < entries.length; index++) {
      const size = entrySizeAt(view, at);
      this.index.push(index, this.end);
      this.bytes.copyWithin(this.add(RecordKind.entries, size, index), run + at, run + at + size);
      this.lastTerm = getInteger(view, at + Entry.term);
      if (entries[at + Entry.kind] === EntryKind.CONFIGURATION) this.configuration = { index, term: this.lastTerm };
      at += size;
    }
    this.highest = Math.max(this.highest, first + count - 1);
    return count;
  }

  /** Fills in the position of each record: the batch is written at `offset` of the segment with this salt, which is
   * durable below `durable`. */
  seal(salt: number, offset: number, durable: number): void {
    for (let at = 0; at < this.end; ) {
      at += sealRecord(this.bytes, this.view, at, { salt, offset: offset + at, durable });
    }
  }

  /** Empties the batch. */
  reset(): void {
    if (this.bytes.length > RETAINED_BYTES) this.replaceBuffer(INITIAL_BYTES);
    this.end = 0;
    this.index.clear();
    this.highest = 0;
    this.configuration = undefined;
  }

  /**
   * Adds a record without its body.
   * @returns the position of the body.
   */
  private add(kind: number, length: number, index: number): number {
    this.reserve(RECORD_HEADER_BYTES + length);
    const at = this.end;
    beginRecord(this.view, at, kind, length, index);
    this.end = at + recordSize(this.view, at);
    return at + RECORD_HEADER_BYTES;
  }

  private reserve(more: number): void {
    const needed = this.end + more;
    if (needed <= this.bytes.length) return;
    if (needed > MAX_BATCH_BYTES) throw new Error(`${needed} bytes wait for one sync, more than ${MAX_BATCH_BYTES}`);
    let size = this.bytes.length;
    while (size < needed) size *= 2;
    const used = this.bytes.subarray(0, this.end);
    this.replaceBuffer(size);
    this.bytes.set(used);
  }

  private replaceBuffer(size: number): void {
    this.bytes = new Uint8Array(size);
    this.view = new DataView(this.bytes.buffer);
  }
}

function countEntries(run: DataView): number {
  let count = 0;
  let at = 0;
  for (; at + EntryFrame.HEADER <= run.byteLength; count++) at += entrySizeAt(run, at);
  if (at === run.byteLength && count > 0) return count;
  throw new Error(`append of ${run.byteLength} bytes that are not a run of whole entries`);
}
