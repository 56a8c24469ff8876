/** A table of integers in one growing array, row after row. A long run has hundreds of thousands of rows. */

const FIRST_ROWS = 64;

export class Table {
  #cells: Int32Array;
  #length = 0;

  constructor(readonly width: number) {
    this.#cells = new Int32Array(width * FIRST_ROWS);
  }

  /** The number of rows. */
  get length(): number {
    return this.#length;
  }

  at(row: number, column: number): number {
    return this.#cells[row * this.width + column] as number;
  }

  set(row: number, column: number, value: number): void {
    this.#cells[row * this.width + column] = value;
  }

  push(row: ArrayLike<number>): void {
    const start = this.#length++ * this.width;
    if (start + this.width > this.#cells.length) this.#grow();
    this.#cells.set(row, start);
  }

  /** Whether the last row holds these numbers, the first column aside. */
  endsWith(row: ArrayLike<number>): boolean {
    if (this.#length === 0) return false;
    const start = (this.#length - 1) * this.width;
    for (let i = 1; i < this.width; i++) if (this.#cells[start + i] !== row[i]) return false;
    return true;
  }

  /** The last row whose first column is at most `value`, in a table in which it never falls; -1 if there is none. */
  find(value: number): number {
    let low = 0;
    let high = this.#length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.at(middle, 0) <= value) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** A table of its own with the first rows of this one. */
  fork(rows: number): Table {
    const copy = new Table(this.width);
    copy.#length = Math.min(rows, this.#length);
    copy.#cells = this.#cells.slice(0, Math.max(copy.#length, FIRST_ROWS) * this.width);
    return copy;
  }

  #grow(): void {
    const longer = new Int32Array(this.#cells.length * 2);
    longer.set(this.#cells);
    this.#cells = longer;
  }
}
