/** A stable merge sort that runs in short steps, for any number of values. */

/** How many values are merged in one step, and how many bytes may be compared for it. */
const STEP_VALUES = 1000;
const STEP_BYTES = 4 << 20;

export class Sorter<Value> {
  readonly #order: (left: Value, right: Value) => number;
  readonly #limit: number;
  /** The sorted runs that are still to be merged. */
  #runs: Value[][] = [];
  #merging: Generator<undefined, void> | undefined;
  #stepValues = STEP_VALUES;
  /** An upper bound on the number of values that the sorter holds. */
  size = 0;

  /** @param limit how many values are needed: those that come first */
  constructor(order: (left: Value, right: Value) => number, limit: number) {
    this.#order = order;
    this.#limit = limit;
  }

  /** Adds values, few enough to be sorted at once. */
  add(values: readonly Value[]): void {
    if (values.length > 0) this.#runs.push([...values].sort(this.#order).slice(0, this.#limit));
    this.size += Math.min(values.length, this.#limit);
  }

  /** Shortens the steps, if a comparison may read this many bytes. */
  allowFor(bytes: number): void {
    this.#stepValues = Math.min(this.#stepValues, Math.ceil(STEP_BYTES / bytes));
  }

  /**
   * Merges for a short time. Call it once all values have been added.
   * @returns whether there is more to do
   */
  step(): boolean {
    this.#merging ??= this.#merge();
    return this.#merging.next().done !== true;
  }

  /** The first `limit` values in order, once `step` has returned false. */
  get sorted(): readonly Value[] {
    return this.#runs[0] ?? [];
  }

  *#merge(): Generator<undefined, void> {
    let values = 0;
    while (this.#runs.length > 1) {
      const merged: Value[][] = [];
      for (let at = 0; at < this.#runs.length; at += 2) {
        const [left = [], right = []] = this.#runs.slice(at, at + 2);
        const length = Math.min(this.#limit, left.length + right.length);
        const both: Value[] = [];
        for (let l = 0, r = 0; both.length < length; ) {
          const [one, other] = [left[l], right[r]];
          const isLeft = other === undefined || (one !== undefined && this.#order(one, other) <= 0);
          both.push((isLeft ? one : other) as Value);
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
