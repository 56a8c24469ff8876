/** One holder's share of the memory that a server may hold for its clients. */

import type { MemoryBudget } from "../../base/memory-budget.js";

export class Reservation {
  #bytes = 0;

  constructor(private readonly budget: MemoryBudget) {}

  /** @returns false if there is no room; then nothing is reserved, and the holder has to drop its data */
  resize(bytes: number): boolean {
    const { budget } = this;
    if (bytes <= this.#bytes && this.#bytes <= budget.limit / 2) {
      budget.give(this.#bytes - bytes);
      this.#bytes = bytes;
      return true;
    }
    budget.give(this.#bytes);
    const fits = bytes === 0 || budget.tryTake(bytes);
    this.#bytes = fits ? bytes : 0;
    return fits;
  }

  release(): void {
    this.resize(0);
  }
}
