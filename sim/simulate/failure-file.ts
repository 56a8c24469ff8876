/** The file of a failing run, for the explorer: what happened, and each member's state at each step. A browser loads this module too. */

import * as v from "#included/valibot";

export const failureSchema = v.object({
  machine: v.string(),
  seed: v.number(),
  /** The description of the failure. */
  text: v.string(),
  /** The states of the steps as text, each one once. */
  states: v.array(v.string()),
  steps: v.array(
    v.object({
      /** When the step happened, in ms of virtual time. */
      at: v.number(),
      kind: v.picklist(["call", "fault", "state"]),
      /** The id of the step's member; null for a step of the whole cluster, 0 for the model. */
      member: v.nullable(v.number()),
      text: v.string(),
      /** The number of commands that the member has applied. */
      position: v.optional(v.number()),
      /** The member's state after the step, as a position in `states`. */
      state: v.optional(v.number()),
    }),
  ),
});

export type FailureFile = v.InferOutput<typeof failureSchema>;

const UNITS = [
  ["days", 864e5],
  ["h", 36e5],
  ["min", 6e4],
  ["s", 1e3],
] as const;

/** Formats a duration in the largest unit that is exact, or that gives at least three digits. */
export function formatDuration(ms: number): string {
  const [unit, size] = UNITS.find(([, each]) => ms >= 100 * each || (ms > each && ms % each === 0)) ?? ["ms", 1];
  return `${Math.round(ms / size)} ${unit}`;
}
