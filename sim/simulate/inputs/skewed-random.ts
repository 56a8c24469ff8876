/** The choices of generators in a skewed solo run. Ids that a generator draws at random must stay unique. */

import { Random } from "../../base/random.js";

/** There are favourites among up to so many values. They are ignored in one choice of so many. */
const MAX_SKEWED_BOUND = 32;
const CHOICES_PER_EXCEPTION = 8;
/** An input with more choices among the same values may be spelling an id. */
const MAX_REPEATS = 4;
const CHOICES_PER_END = 16;
/** The bound of `next` and `float`. */
const WORD = 2 ** 32;

/**
 * Among a few values, it mostly makes the same choice. So one user or key gets a long series of calls, as a hot one does.
 * Of a wide range, it takes each end once.
 */
export class SkewedRandom extends Random {
  /** By bound. Some have none. */
  readonly #favourites = Array.from({ length: MAX_SKEWED_BOUND + 1 }, (_, bound) =>
    super.below(4) === 0 ? undefined : super.below(bound),
  );
  /** By bound, the ends that have not been taken. */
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
