/** The randomness of generators. Their choices are recorded, and a lower choice means a simpler input. */

import { Random } from "../../base/random.js";

const WORD = 2 ** 32;

export class RecordedRandom extends Random {
  source = new Random(0);
  #planned: readonly number[] = [];
  readonly #draws: number[] = [];
  #count = 0;

  constructor() {
    super(0);
  }

  /** Repeats the planned choices, and takes further ones from the source. */
  begin(source: Random, planned: readonly number[]): void {
    this.source = source;
    this.#planned = planned;
    this.#count = 0;
  }

  /** The choices since `begin`. */
  draws(): readonly number[] {
    return this.#draws.slice(0, this.#count);
  }

  override next(): number {
    // The constructor of Random draws before the fields exist.
    return #draws in this ? this.below(WORD) : 0;
  }

  override below(bound: number): number {
    const planned = this.#planned[this.#count];
    const choice =
      planned === undefined || !(bound > 0) ? this.source.below(bound) : Math.min(planned, Math.ceil(bound) - 1);
    this.#draws[this.#count++] = choice;
    return choice;
  }
}
