/** The inputs that `simulate` gives a typed machine by default. */

import { type Call, type Field, isScalar, maxBytesOf, objectOf, rangeOf, SCALAR_BYTES } from "./schema.js";

interface Random {
  below(bound: number): number;
  float(): number;
}

const TEXTS = ["", "a", "b", "two words", "é☃"];

/** The highest power of 2 that each float holds. */
const MAX_EXPONENTS = { f32: 127, f64: 1023 };

/**
 * Draws a value for a field. Most values are small, so that they pass a machine's assertions and collide. Others come
 * from the type's whole range, or are its limits.
 */
function draw(random: Random, { enum: named, type }: Field): unknown {
  const members = Object.values(named?.members ?? {});
  if (members.length > 0) return members[random.below(members.length)];
  const kind = random.below(10);
  const [isAnywhere, isLimit] = [kind === 7 || kind === 8, kind === 9];
  if (!isScalar(type)) {
    const fitting = TEXTS.filter((text) => Buffer.byteLength(text) <= maxBytesOf(type));
    return isLimit ? "x".repeat(maxBytesOf(type)) : fitting[random.below(fitting.length)];
  }
  if (type === "bool") return random.below(2) === 0;
  if (type === "f32" || type === "f64") {
    if (!isAnywhere && !isLimit) return random.below(40) / 4;
    const exponent = isLimit ? random.below(2 * MAX_EXPONENTS[type]) - MAX_EXPONENTS[type] + 1 : random.below(24);
    const value = (random.float() - 0.5) * 2 * 2 ** exponent;
    return type === "f32" ? Math.fround(value) : value;
  }
  const [min, max] = rangeOf(type);
  let value: bigint;
  if (isLimit) value = [min, max, min < 0 ? -1n : max / 2n][random.below(3)] ?? max;
  else if (isAnywhere) {
    const bits = (BigInt(random.below(2 ** 32)) << 32n) | BigInt(random.below(2 ** 32));
    // Half of these are spread evenly over the range, and half over its orders of magnitude.
    value = (min + (bits % (max - min + 1n))) >> BigInt(random.below(2) * random.below(8 * SCALAR_BYTES[type]));
  } else value = BigInt(random.below(random.below(4) === 0 ? 128 : 8));
  return SCALAR_BYTES[type] === 8 ? value : Number(value);
}

export function generatorOf({ parameters }: Call): (random: Random) => unknown {
  return (random) => (parameters.length === 0 ? undefined : objectOf(parameters, (field) => draw(random, field)));
}
