/** The inputs that `simulate` gives a typed machine by default. */

import { type Call, type Field, isScalar, maxBytesOf, objectOf, rangeOf, SCALAR_BYTES } from "./schema.js";

interface Random {
  below(bound: number): number;
  float(): number;
}

const TEXTS = ["", "a", "b", "two words", "é☃"];

/** Mostly small values, which pass a machine's assertions and meet each other; now and then the limits of the type. */
function draw(random: Random, type: Field["type"]): unknown {
  const isRare = random.below(10) === 0;
  if (!isScalar(type)) {
    const fitting = TEXTS.filter((text) => Buffer.byteLength(text) <= maxBytesOf(type));
    return isRare ? "x".repeat(maxBytesOf(type)) : fitting[random.below(fitting.length)];
  }
  if (type === "bool") return random.below(2) === 0;
  if (type === "f32" || type === "f64")
    return isRare ? Math.fround((random.float() - 0.5) * 2e6) : random.below(40) / 4;
  const [min, max] = rangeOf(type);
  const value = isRare
    ? ([min, max, min < 0 ? -1n : max / 2n][random.below(3)] ?? max)
    : BigInt(random.below(random.below(4) === 0 ? 128 : 8));
  return SCALAR_BYTES[type] === 8 ? value : Number(value);
}

export function generatorOf({ parameters }: Call): (random: Random) => unknown {
  return (random) => (parameters.length === 0 ? undefined : objectOf(parameters, ({ type }) => draw(random, type)));
}
