/** Draws from the arbitraries of fast-check, and follows their own shrinking, without depending on that library. */

import type { Random } from "../../base/random.js";
import type { Arbitrary } from "../api.js";

/** An arbitrary prefers its edge cases in one draw of this many. */
const BIAS = 3;
/** The most simpler values that are taken from an arbitrary's list, which may be endless. */
const MAX_SIMPLER = 100;

interface Drawn {
  readonly value: unknown;
  readonly context?: unknown;
}

interface Shrinkable extends Arbitrary<unknown> {
  shrink?(value: unknown, context: unknown): Iterable<Drawn>;
}

/**
 * Draws a value from an arbitrary, or follows its shrinking.
 * @param path for each step of shrinking, a position among the simpler values; undefined for a first draw
 * @returns the value; with a path, also the number of its simpler values
 */
export function drawArbitrary(
  arbitrary: Shrinkable,
  random: Random,
  path: readonly number[] | undefined,
): { readonly value: unknown; readonly simpler: number } {
  const simplerThan = ({ context, value }: Drawn, count: number) => {
    const found: Drawn[] = [];
    for (const each of arbitrary.shrink?.(value, context) ?? []) if (found.push(each) === count) break;
    return found;
  };
  let drawn: Drawn = arbitrary.generate(new ArbitraryRandom(random) as never, BIAS);
  for (const position of path ?? []) drawn = simplerThan(drawn, position + 1)[position] ?? drawn;
  return { value: drawn.value, simpler: path === undefined ? 0 : simplerThan(drawn, MAX_SIMPLER).length };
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
