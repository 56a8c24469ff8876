/** The indexes of the recent commands that have thrown on this member, for a tie-break (node/repair/verdict.ts). */

import type { Failures } from "../../node/repair/verdict.js";

/** The most indexes that are kept. A difference is compared within seconds. */
const MAX_KEPT = 1 << 16;

export class RecentFailures implements Failures {
  readonly #indexes: number[] = [];
  #forgotten = 0;

  /** @param loadedAt gives the index up to which the state was loaded, and not computed in this run */
  constructor(private readonly loadedAt: () => number) {}

  get knownAfter(): number {
    return Math.max(this.#forgotten, this.loadedAt());
  }

  add(index: number): void {
    if (this.#indexes.push(index) > MAX_KEPT) this.#forgotten = this.#indexes.splice(0, MAX_KEPT / 2).at(-1) as number;
  }

  count(after: number, last: number): number {
    return this.#indexes.filter((index) => index > after && index <= last).length;
  }
}
