/**
 * Finds the position at which two runs diverge. A digest covers all earlier events, so digests that differ never meet
 * again.
 */

import { type History, Moment } from "./history.js";
import { describeMoment } from "./text/step-text.js";

export interface Divergence {
  /** The last common position. If one run only continues the other, the end of the shorter one. */
  readonly position: number;
  readonly tick: number;
  /** The next event in each run; empty if it ends there. */
  readonly next: readonly [string, string];
}

export function divergenceOf(one: History, other: History): Divergence {
  let low = 0;
  let high = Math.min(one.length, other.length);
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (one.digestAt(middle) === other.digestAt(middle)) low = middle;
    else high = middle - 1;
  }
  return { position: low, tick: one.moment(low, Moment.TICK), next: [nextOf(one, low), nextOf(other, low)] };
}

/** The next event after a position, not counting the passing of time. */
function nextOf(history: History, position: number): string {
  const row = history.told.find(position) + 1;
  return row < history.told.length ? describeMoment(history, history.told.at(row, 0)) : "";
}
