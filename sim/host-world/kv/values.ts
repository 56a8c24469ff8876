/** The values that clients write: each is unique, and says who wrote it. */

import type { Value } from "../../checkers/history.js";
import type { Rng } from "../kernel/rng.js";

/** One value in this many is long, so that log writes span several sectors and pages of a disk. */
const LONG = 8;
/** The most characters of a long value: two of them fit into a command that compares. */
const MAX_LENGTH = 1700;

/** Draws a value to write, which is sometimes long. It begins with `name`, which must be unique. */
export function drawValue(name: string, random: Rng): string {
  return random.oneIn(LONG) ? name.padEnd(1 + random.below(MAX_LENGTH), "-") : name;
}

export function bytesOf(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

export function textOf(bytes: Uint8Array | undefined): Value {
  return bytes === undefined ? null : new TextDecoder().decode(bytes);
}
