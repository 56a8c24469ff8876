/** The latest leaders, as this node noticed them. */

import type { LeaderChange } from "./cluster-body.js";

/** How many changes are kept. */
const MAX_CHANGES = 50;

export class LeaderHistory {
  readonly #changes: LeaderChange[] = [];

  /** @param timeOfDay in ms since 1970 */
  constructor(private readonly timeOfDay: () => number) {}

  /** The recent changes of leader, latest first. */
  get changes(): readonly LeaderChange[] {
    return this.#changes;
  }

  /** Call this when the node follows another leader, or none. */
  note({ leader, term }: { readonly leader: number; readonly term: number }): void {
    const [latest] = this.#changes;
    if (latest !== undefined && latest.leader === leader && latest.term === term) return;
    this.#changes.unshift({ at: this.timeOfDay(), leader, term });
    this.#changes.length = Math.min(this.#changes.length, MAX_CHANGES);
  }
}
