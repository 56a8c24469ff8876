/** A u64 crosses the core's boundary as two words of 32 bits. Most numbers are small, and stay integers for the engine. */

const HIGH_WORD = 2 ** 32;

/** The low word of a number. */
export function low(value: number): number {
  return value | 0;
}

/** The high word of a number. */
export function high(value: number): number {
  return value < HIGH_WORD ? 0 : (value / HIGH_WORD) | 0;
}

/** Joins a low and a high word of 32 bits into one number. */
export function join(lowWord: number, highWord: number): number {
  return highWord === 0 && lowWord >= 0 ? lowWord : (highWord >>> 0) * HIGH_WORD + (lowWord >>> 0);
}
