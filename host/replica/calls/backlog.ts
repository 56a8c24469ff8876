/**
 * Tells a due command that works through equal deadlines from one that is stuck. Both leave their time unchanged.
 *
 * Only the first changes the footprint of its timer, and needs at most a run for each item there. A footprint is costly, so a single measured run
 * gives credit for many.
 */

import type { Footprint } from "../../machine/footprint.js";

const MAX_CREDIT = 1000;

export class Backlog {
  /** How many more runs may leave the timer's time unchanged before the next measurement. */
  #credit = 0;
  /** The credit that the present time has got, and its limit; undefined before a measurement at that time. */
  #budget: { granted: number; limit: number } | undefined;

  /** Grants credit for further runs, if the part of the state that the timer reads has changed in one run. */
  measured(before: Footprint, after: Footprint | undefined): void {
    if (after === undefined || after.digest === before.digest) return;
    // Other commands may add items for ever. Only those that this command adds itself must not raise its limit.
    if (this.#budget === undefined || after.items < before.items) this.#budget = { granted: 0, limit: before.items };
    else if (after.items === before.items) this.#budget.limit = Math.max(this.#budget.limit, before.items);
    this.#credit = Math.min(Math.floor(this.#budget.limit) - this.#budget.granted, MAX_CREDIT);
    this.#budget.granted += this.#credit;
  }

  /** Notes a run of the timer's command. Returns whether it counts as progress. */
  ran(staysDue: boolean): boolean {
    if (!staysDue) this.#budget = undefined;
    else if (this.#credit === 0) return false;
    else this.#credit--;
    return true;
  }
}
