/** The choices of generators in a skewed solo run. Ids that a generator draws at random must stay unique. */

import { Random } from "../../base/random.js";

/** A choice among up to this many values has a favourite. */
const MAX_SKEWED_BOUND = 32;
const CHOICES_PER_EXCEPTION = 8;
/** The most choices among the same values in one input that use a favourite: more may be spelling an id. */
const MAX_REPEATS = 4;
const CHOICES_PER_END = 16;
/** The bound of `next` and `float`. */
const WORD = 2 ** 32;

/**
 * A source of randomness that mostly makes the same choice among a few values. So one user or key gets a long series of
 * calls, as a hot one does. Of a wide range, it takes each end once.
 */
export class SkewedRandom extends Random {
  /** The favourite choice for each bound. Some bounds have none. */
  readonly #favourites = Array.from({ length: MAX_SKEWED_BOUND + 1 }, (_, bound) =>
    super.below(4) === 0 ? undefined : super.below(bound),
  );
  /** For each wide bound, the ends of its range that have not been chosen yet. */
  readonly #ends = new Map<number, number[]>();
  #lastBound = 0;
  #repeats = 0;

  beginInput(): void {
    this.#repeats = 0;
  }

  override below(bound: number): number {
    return (bound > MAX_SKEWED_BOUND ? this.#end(bound) : this.#favourite(bound)) ?? super.below(bound);
  }

  #favourite(bound: number): number | undefined {
    this.#repeats = bound === this.#lastBound ? this.#repeats + 1 : 1;
    this.#lastBound = bound;
    if (this.#repeats > MAX_REPEATS) this.#favourites[bound] = undefined;
    return super.below(CHOICES_PER_EXCEPTION) === 0 ? undefined : this.#favourites[bound];
  }

  #end(bound: number): number | undefined {
    if (bound === WORD || super.below(CHOICES_PER_END) > 0) return undefined;
    if (!this.#ends.has(bound)) this.#ends.set(bound, [Math.ceil(bound) - 1, 0]);
    return this.#ends.get(bound)?.pop();
  }
}
