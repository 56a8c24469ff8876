/**
 * The index of the records with entries: the first index and the offset of each, in ascending order, with 8 bytes per
 * record. Truncation removes records from the end. A record whose last entries were truncated stays; the first index of
 * the next one says where it ends now.
 */

const INITIAL_RECORDS = 16;

export class RecordIndex {
  private size = 0;
  /** First index of the oldest record; the others are stored relative to it. Within a segment they differ by less than
   * 2^32, because an entry takes at least 16 bytes, and a log that jumps ahead by compaction empties the index. */
  private base = 0;
  private starts = new Uint32Array(INITIAL_RECORDS);
  private offsets = new Uint32Array(INITIAL_RECORDS);

  get count(): number {
    return this.size;
  }

  /** Index of the first entry of the newest record, if there is one. */
  get newest(): number | undefined {
    return this.size > 0 ? this.first(this.size - 1) : undefined;
  }

  /** Index of the first entry of the record in `slot`. */
  first(slot: number): number {
    return this.base + (this.starts[slot] ?? 0);
  }

  offset(slot: number): number {
    return this.offsets[slot] ?? 0;
  }

  /** Adds a record whose first index is above that of all others. */
  push(first: number, offset: number): void {
    if (this.size === this.starts.length) {
      this.starts = doubled(this.starts);
      this.offsets = doubled(this.offsets);
    }
    if (this.size === 0) this.base = first;
    this.starts[this.size] = first - this.base;
    this.offsets[this.size] = offset;
    this.size++;
  }

  /** Removes the records that begin at or after `from`. */
  truncate(from: number): void {
    while (this.size > 0 && this.first(this.size - 1) >= from) this.size--;
  }

  clear(): void {
    this.size = 0;
  }

  copyFrom(other: RecordIndex): void {
    this.size = other.size;
    this.base = other.base;
    this.starts = other.starts.slice();
    this.offsets = other.offsets.slice();
  }

  /** The slot of the first record at or after `offset`; `count` if there is none. */
  findOffset(offset: number): number {
    return this.search((slot) => this.offset(slot) < offset);
  }

  /** The slot of the last record that begins at or before `index`; -1 if there is none. */
  find(index: number): number {
    // Right unless entries share records.
    const own = index - this.base;
    if (own < 0) return -1;
    if (own < this.size && this.starts[own] === own) return own;
    return this.search((slot) => this.first(slot) <= index) - 1;
  }

  /** The first slot that is not before the wanted one. */
  private search(isBefore: (slot: number) => boolean): number {
    let low = 0;
    let high = this.size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(middle)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function doubled(array: Uint32Array<ArrayBuffer>): Uint32Array<ArrayBuffer> {
  const larger = new Uint32Array(array.length * 2);
  larger.set(array);
  return larger;
}
