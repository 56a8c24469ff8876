/**
 * Sorts any number of values in short steps: a merge sort. Each value is a number that stands for something. Those that are equal stay
 * in their order.
 */

/** How many values are merged in one step, and how many bytes may be compared for it. */
const STEP_VALUES = 1000;
const STEP_BYTES = 4 << 20;

export class Sorter {
  readonly #order: (left: number, right: number) => number;
  readonly #most: number;
  /** Each is sorted. */
  #runs: ArrayLike<number>[] = [];
  #merging: Generator<undefined, void> | undefined;
  #stepValues = STEP_VALUES;

  /** @param most how many values are needed: those that come first */
  constructor(order: (left: number, right: number) => number, most: number) {
    this.#order = order;
    this.#most = most;
  }

  /** Adds values, few enough to be sorted at once. */
  add(values: readonly number[]): void {
    if (values.length > 0) this.#runs.push([...values].sort(this.#order).slice(0, this.#most));
  }

  /** Shortens the steps, if a comparison may read this many bytes. */
  allowFor(bytes: number): void {
    this.#stepValues = Math.min(this.#stepValues, Math.ceil(STEP_BYTES / bytes));
  }

  /** Continues for a short time, once all values are there. @returns whether there is more to do */
  step(): boolean {
    this.#merging ??= this.#merge();
    return this.#merging.next().done !== true;
  }

  /** The values that come first, once there is nothing more to do. */
  get sorted(): ArrayLike<number> {
    return this.#runs[0] ?? [];
  }

  *#merge(): Generator<undefined, void> {
    let values = 0;
    while (this.#runs.length > 1) {
      const merged: ArrayLike<number>[] = [];
      for (let at = 0; at < this.#runs.length; at += 2) {
        const [left = [], right = []] = this.#runs.slice(at, at + 2);
        const both = new Float64Array(Math.min(this.#most, left.length + right.length));
        for (let i = 0, l = 0, r = 0; i < both.length; i++) {
          const [one, other] = [left[l], right[r]];
          const isLeft = other === undefined || (one !== undefined && this.#order(one, other) <= 0);
          both[i] = (isLeft ? one : other) ?? 0;
          if (isLeft) l++;
          else r++;
          if (++values % this.#stepValues === 0) yield;
        }
        merged.push(both);
      }
      this.#runs = merged;
    }
  }
}
