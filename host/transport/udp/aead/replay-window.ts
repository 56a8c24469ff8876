/**
 * The replay window of a session: each sequence number counts once, and one that is far behind the newest is refused
 * (RFC 6479).
 */

const WORDS = 8;
const BITS = 32 * WORDS;
/** How far a sequence number may lag behind the newest. One word of the bitmap is lost at the edge. */
export const REPLAY_WINDOW = BITS - 32;

export class ReplayWindow {
  readonly #seen = new Uint32Array(WORDS);
  #newest = 0;

  /** Whether a sequence number may be new. It is not recorded, because the datagram may be forged. */
  mayBeNew(number: number): boolean {
    if (number > this.#newest) return true;
    return number > 0 && number + REPLAY_WINDOW > this.#newest && (this.#wordOf(number) & bitOf(number)) === 0;
  }

  note(number: number): void {
    const from = Math.floor(this.#newest / 32);
    const to = Math.floor(number / 32);
    for (let word = from + 1; word <= Math.min(to, from + WORDS); word++) this.#seen[word % WORDS] = 0;
    this.#newest = Math.max(this.#newest, number);
    this.#seen[to % WORDS] = this.#wordOf(number) | bitOf(number);
  }

  #wordOf(number: number): number {
    return this.#seen[Math.floor(number / 32) % WORDS] ?? 0;
  }
}

function bitOf(number: number): number {
  return 1 << (number % 32);
}
