/** A mutation fuzzer. Each input follows from a seed and its number alone, so a finding can be repeated by itself. */

import { Random } from "../../sim/base/random.js";

export interface Target {
  /** Valid inputs, from which the others are made. */
  samples(): Promise<readonly Uint8Array[]> | readonly Uint8Array[];
  /**
   * Parses an input, and checks the result. Any exception is a finding.
   * @param random for choices such as where the input is cut into chunks
   * @returns false if the parser has refused it in its documented way
   */
  parse(input: Buffer, random: Random): Promise<boolean> | boolean;
}

export interface Finding {
  readonly number: number;
  readonly input: Buffer;
  readonly error: unknown;
}

export interface Outcome {
  readonly accepted: number;
  readonly refused: number;
  readonly finding: Finding | undefined;
}

const MAX_MUTATIONS = 4;
const MAX_RUN_BYTES = 32;
/** Values at which lengths, counts and signs go wrong. */
const BOUNDARIES = [7n, 8n, 15n, 16n, 31n, 32n, 48n, 53n, 63n, 64n].flatMap((bits) => [(1n << bits) - 1n, 1n << bits]);

/** Runs the inputs from `first` on, until the first finding. Input 0 and the next ones are the samples themselves. */
export async function fuzz(target: Target, seed: number, first: number, count: number): Promise<Outcome> {
  const samples = await target.samples();
  let [accepted, refused] = [0, 0];
  for (let number = first; number < first + count; number++) {
    const random = new Random((Math.imul(seed, 0x9e3779b1) + number) >>> 0);
    const pick = () => Buffer.from(samples[random.below(samples.length)] ?? []);
    const sample = samples[number];
    let input: Buffer = sample === undefined ? pick() : Buffer.from(sample);
    for (let left = sample === undefined ? 1 + random.below(MAX_MUTATIONS) : 0; left > 0; left--)
      input = mutate(input, pick, random);
    try {
      if (await target.parse(Buffer.from(input), random)) accepted++;
      else if (sample === undefined) refused++;
      else throw new Error("a valid sample was refused");
    } catch (error) {
      return { accepted, refused, finding: { number, input, error } };
    }
  }
  return { accepted, refused, finding: undefined };
}

function mutate(bytes: Buffer, pickSample: () => Buffer, random: Random): Buffer {
  const at = random.below(bytes.length + 1);
  const length = 1 + random.below(MAX_RUN_BYTES);
  const replaced = (removed: number, inserted: Uint8Array) =>
    Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + removed)]);
  switch (random.below(10)) {
    case 0:
      return bytes.subarray(0, at);
    case 1:
      return replaced(length, Buffer.of());
    case 2: {
      const other = pickSample();
      const from = random.below(other.length + 1);
      return replaced(random.oneIn(2) ? length : 0, other.subarray(from, from + length));
    }
    case 3:
    case 4: {
      const word = Buffer.alloc(8);
      word.writeBigUInt64LE(BigInt.asUintN(64, BOUNDARIES[random.below(BOUNDARIES.length)] ?? 0n));
      const field = word.subarray(0, 1 << random.below(4));
      return replaced(field.length, random.oneIn(4) ? field.reverse() : field);
    }
    case 5:
    case 6:
      return replaced(1, Buffer.of((bytes[at] ?? 0) + random.below(9) - 4));
    default:
      return replaced(1, Buffer.of((bytes[at] ?? 0) ^ (1 << random.below(8))));
  }
}

/** The input in chunks, as a stream may deliver it. */
export function chunksOf(input: Buffer, random: Random): Buffer[] {
  const chunks: Buffer[] = [];
  for (let at = 0; at < input.length; at += chunks.at(-1)?.length ?? 0) {
    chunks.push(input.subarray(at, at + 1 + random.below(random.oneIn(2) ? 8 : input.length)));
  }
  return chunks;
}

/** @returns false if `parse` throws an error of this class; any other error is a finding */
export async function accepts(
  rejection: abstract new (...args: never[]) => Error,
  parse: () => unknown,
): Promise<boolean> {
  try {
    await parse();
    return true;
  } catch (error) {
    if (error instanceof rejection) return false;
    throw error;
  }
}
