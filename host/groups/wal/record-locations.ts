/**
 * The locations of a group's entries in the shared log. For each record with entries, this stores its first index, the index
 * of the entry that contains the record, and its bytes, in ascending order, with 12 bytes per record. Truncation
 * removes records from the end. Compaction removes none, because the group's next checkpoint begins a new list.
 */

const INITIAL_RECORDS = 4;
/** The unit in which record sizes are stored. The size of every entry is a multiple of it. */
const UNIT = 8;

export interface Location {
  /** Index of the record's first entry. */
  readonly first: number;
  /** Index of its last entry that is still part of the log. */
  readonly last: number;
  /** The index of the envelope: the underlying log's entry that contains the record. */
  readonly envelope: number;
  /** Bytes of its body. */
  readonly bytes: number;
}

export class RecordLocations {
  #count = 0;
  /** First index and envelope of the oldest record; the others are stored relative to these. Because the log is cut off
   * when most of it is garbage, it holds fewer than 2^32 records after any checkpoint. */
  #base = 0;
  #origin = 0;
  #firsts = new Uint32Array(INITIAL_RECORDS);
  #envelopes = new Uint32Array(INITIAL_RECORDS);
  /** For each record, the total size of the records up to it, in units of `UNIT`. */
  #ends = new Uint32Array(INITIAL_RECORDS);

  /** Adds a record whose first index and envelope are above those of all others. */
  push(first: number, envelope: number, bytes: number): void {
    const at = this.#count;
    if (at === this.#firsts.length) this.#grow();
    if (at === 0) {
      this.#base = first;
      this.#origin = envelope;
    }
    this.#firsts[at] = first - this.#base;
    this.#envelopes[at] = envelope - this.#origin;
    this.#ends[at] = (at === 0 ? 0 : (this.#ends[at - 1] ?? 0)) + bytes / UNIT;
    this.#count = at + 1;
  }

  /** Removes the records that begin at or after `from`. */
  truncate(from: number): void {
    while (this.#count > 0 && this.#first(this.#count - 1) >= from) this.#count--;
  }

  clear(): void {
    this.#count = 0;
  }

  /** The record that holds the entry at `index`; `last` is the log's last index. */
  find(index: number, last: number): Location {
    const slot = this.#slot(index);
    if (slot < 0) throw new Error(`entry ${index} is in the log but in no record`);
    return {
      first: this.#first(slot),
      last: slot + 1 < this.#count ? this.#first(slot + 1) - 1 : last,
      envelope: this.#origin + (this.#envelopes[slot] ?? 0),
      bytes: ((this.#ends[slot] ?? 0) - this.#endBefore(slot)) * UNIT,
    };
  }

  /** Bytes of the records with the entries from `index` on, and the number of these records. */
  sizeFrom(index: number): { readonly bytes: number; readonly records: number } {
    if (this.#count === 0) return { bytes: 0, records: 0 };
    const slot = Math.max(0, this.#slot(index));
    const bytes = ((this.#ends[this.#count - 1] ?? 0) - this.#endBefore(slot)) * UNIT;
    return { bytes, records: this.#count - slot };
  }

  #first(slot: number): number {
    return this.#base + (this.#firsts[slot] ?? 0);
  }

  #endBefore(slot: number): number {
    return slot === 0 ? 0 : (this.#ends[slot - 1] ?? 0);
  }

  /** The last record that begins at or before `index`; -1 if there is none. */
  #slot(index: number): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#first(middle) <= index) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  #grow(): void {
    this.#firsts = doubled(this.#firsts);
    this.#envelopes = doubled(this.#envelopes);
    this.#ends = doubled(this.#ends);
  }
}

function doubled(array: Uint32Array<ArrayBuffer>): Uint32Array<ArrayBuffer> {
  const larger = new Uint32Array(array.length * 2);
  larger.set(array);
  return larger;
}
