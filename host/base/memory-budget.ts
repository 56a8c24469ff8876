/**
 * The one total for all memory that a server holds for its clients: request bodies, results that are being read, and responses that
 * are not sent yet. Each holder reserves its bytes first and releases them when it is done.
 */

export const DEFAULT_CLIENT_MEMORY_BYTES = 128 << 20;
/** A reservation up to this size is small. The last quarter of the total is for small ones, so slow readers cannot lock others out. */
const SMALL_BYTES = 64 << 10;
const LARGE_SHARE = 3 / 4;

export class MemoryBudget {
  #held = 0;

  constructor(readonly limit = DEFAULT_CLIENT_MEMORY_BYTES) {}

  /** Bytes that are reserved. */
  get held(): number {
    return this.#held;
  }

  /**
   * Reserves bytes if there is room. One reservation counts for at most half of the total: a larger result would otherwise be refused
   * for ever, and two of them never fit together.
   * @param isLasting the client decides how long it is held, so it counts as large
   */
  tryTake(bytes: number, isLasting = false): boolean {
    const charged = this.#charge(bytes);
    const limit = isLasting || bytes > SMALL_BYTES ? this.limit * LARGE_SHARE : this.limit;
    if (this.#held + charged > limit) return false;
    this.#held += charged;
    return true;
  }

  /** Releases one reservation, or the sum of several that is at most half of the total. */
  give(bytes: number): void {
    this.#held -= this.#charge(bytes);
  }

  #charge(bytes: number): number {
    return Math.min(bytes, this.limit / 2);
  }
}

/** One holder's share of a budget, for a result that grows while it is made. */
export class Reservation {
  #bytes = 0;

  constructor(private readonly budget: MemoryBudget) {}

  /** @returns false if there is no room; then nothing is reserved any more */
  resize(bytes: number): boolean {
    this.release();
    if (!this.budget.tryTake(bytes)) return false;
    this.#bytes = bytes;
    return true;
  }

  release(): void {
    this.budget.give(this.#bytes);
    this.#bytes = 0;
  }
}
