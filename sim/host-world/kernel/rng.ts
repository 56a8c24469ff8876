/**
 * A source of randomness that counts how much was drawn, and can be moved to any position in its sequence. So a fault
 * that is injected again draws the same details as before, whatever else was removed.
 */

import { Random } from "../../base/random.js";

export class Rng {
  #random: Random;
  #drawn = 0;

  /** If `goesBack` is false, the position only moves forward, so no number comes twice, as identities require. */
  constructor(
    private readonly seed: number,
    private readonly goesBack = true,
  ) {
    this.#random = new Random(seed);
  }

  /** How many numbers have been drawn so far. */
  get drawn(): number {
    return this.#drawn;
  }

  /** Moves to the position in the sequence after this many numbers. */
  moveTo(drawn: number): void {
    if (drawn < this.#drawn) {
      if (!this.goesBack) return;
      this.#random = new Random(this.seed);
      this.#drawn = 0;
    }
    while (this.#drawn < drawn) this.next();
  }

  /** Draws the next number, like `Random.next`, and counts it. */
  next(): number {
    this.#drawn++;
    return this.#random.next();
  }

  below(bound: number): number {
    this.#drawn++;
    return this.#random.below(bound);
  }

  oneIn(times: number): boolean {
    this.#drawn++;
    return this.#random.oneIn(times);
  }

  pick<Value>(values: readonly Value[]): Value {
    return values[this.below(values.length)] as Value;
  }
}
