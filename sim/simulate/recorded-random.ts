/** The randomness of generators. Their choices are recorded, and a lower choice means a simpler input. */

import { Random } from "../base/random.js";

const WORD = 2 ** 32;

export class RecordedRandom extends Random {
  source = new Random(0);
  #planned: readonly number[] = [];
  #draws: number[] = [];

  constructor() {
    super(0);
  }

  /**
   * Repeats the planned choices, and takes further ones from the source.
   * @returns the list that receives all choices
   */
  begin(source: Random, planned: readonly number[]): readonly number[] {
    this.source = source;
    this.#planned = planned;
    this.#draws = [];
    return this.#draws;
  }

  override next(): number {
    // The constructor of Random draws before the fields exist.
    return #draws in this ? this.below(WORD) : 0;
  }

  override below(bound: number): number {
    const planned = this.#planned[this.#draws.length];
    const choice =
      planned === undefined || !(bound > 0) ? this.source.below(bound) : Math.min(planned, Math.ceil(bound) - 1);
    this.#draws.push(choice);
    return choice;
  }
}

/** The `Random` that the arbitraries of fast-check draw from. */
export class ArbitraryRandom {
  constructor(private readonly random: Random) {}

  clone(): ArbitraryRandom {
    return new ArbitraryRandom(this.random.fork());
  }

  next(bits: number): number {
    return this.nextInt(0, 2 ** bits - 1);
  }

  nextBoolean(): boolean {
    return !this.random.oneIn(2);
  }

  nextInt(min = -(2 ** 31), max = 2 ** 31 - 1): number {
    return Number(this.nextBigInt(BigInt(min), BigInt(max)));
  }

  /** It counts from 0 if the range has it, so that inputs shrink towards 0. */
  nextBigInt(min: bigint, max: bigint): bigint {
    const size = max - min + 1n;
    let drawn = BigInt(this.random.below(Math.min(WORD, Number(size))));
    // One word more than the size needs keeps the bias below 2^-32.
    if (size > WORD) for (let rest = size; rest > 0n; rest >>= 32n) drawn = (drawn << 32n) | BigInt(this.random.next());
    return min + ((drawn + (min < 0n && max >= 0n ? -min : 0n)) % size);
  }

  nextDouble(): number {
    return this.random.float();
  }
}
