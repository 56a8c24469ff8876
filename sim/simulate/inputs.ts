/** Draws inputs from the user's generators: functions, or arbitraries of fast-check. */

import { reasonOf } from "../../host/base/fs-errors.js";
import { copyData } from "../../host/machine/codec.js";
import type { Random } from "../base/random.js";
import type { Generator } from "./options.js";
import { type Outside, withOutside } from "./outside-reads.js";

/** An arbitrary prefers its edge cases in one draw of so many. */
const BIAS = 3;

/**
 * Call it within `interceptOutsideReads`.
 * @returns a copy, so that a generator may return the same object twice
 * @throws {TypeError} if the generator reads a clock, or any randomness but its own
 */
export function drawInput(name: string, generator: Generator<unknown>, random: Random): unknown {
  // With varying numbers, a generator that draws until it likes one comes to its end.
  const outside: Outside = { now: 0, random: () => random.float() };
  let input: unknown;
  try {
    input = withOutside(outside, () =>
      typeof generator === "function"
        ? generator(random)
        : generator.generate(new ArbitraryRandom(random) as never, BIAS).value,
    );
  } catch (error) {
    throw new Error(`generate.${name} threw: ${reasonOf(error)}`, { cause: error });
  }
  if (outside.read !== undefined) {
    throw new TypeError(
      `generate.${name} reads ${outside.read}, so the same seed would give another run: draw from its argument, as in ` +
        "(random) => random.below(10). The time of day in a run starts at Date.UTC(2030, 0)",
    );
  }
  return copyData(input, `generate.${name}`, "input");
}

/** The `Random` that arbitraries draw from. */
class ArbitraryRandom {
  constructor(private readonly random: Random) {}

  clone(): ArbitraryRandom {
    return new ArbitraryRandom(this.random.fork());
  }

  next(bits: number): number {
    return this.nextInt(0, 2 ** bits - 1);
  }

  nextBoolean(): boolean {
    return this.random.oneIn(2);
  }

  nextInt(min = -(2 ** 31), max = 2 ** 31 - 1): number {
    return Number(this.nextBigInt(BigInt(min), BigInt(max)));
  }

  nextBigInt(min: bigint, max: bigint): bigint {
    const size = max - min + 1n;
    // One word more than the size needs keeps the bias below 2^-32.
    let drawn = BigInt(this.random.next());
    for (let rest = size; rest > 0n; rest >>= 32n) drawn = (drawn << 32n) | BigInt(this.random.next());
    return min + (drawn % size);
  }

  nextDouble(): number {
    return this.random.float();
  }
}
