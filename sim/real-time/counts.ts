/** Results of the clients in a run in real time, and what every run must reach to show anything about sessions. */

import type { SessionCounts } from "../clients/session-driver.js";

export { noSessionCounts, type SessionCounts } from "../clients/session-driver.js";

export interface ClientCounts {
  /** Operations that were answered. */
  answered: number;
  /** Operations that were refused, and had no effect. */
  failed: number;
  /** Operations with an unknown outcome. */
  unknown: number;
}

/** The paths that clients always reach, whatever the faults: where sessions are kept, and where they are refused. */
const EXPECTED = {
  kept: ["opened", "reopened", "closed", "writes", "keyed", "retried", "moved", "replayed", "repeated"],
  refused: ["keyed", "retried", "refused"],
} as const satisfies Record<string, readonly (keyof SessionCounts)[]>;

/**
 * The paths that were never reached, by name.
 * @param nodes a single one leaves no other to ask
 */
export function missedBy(counts: SessionCounts, isKept: boolean, nodes: number): string[] {
  return EXPECTED[isKept ? "kept" : "refused"].filter((name) => counts[name] === 0 && (name !== "moved" || nodes > 1));
}
