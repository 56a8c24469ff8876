/**
 * The reports of a `serve` process to the process that started it, over Node's channel between the two, if there is
 * one. If the channel closes, the starter is gone, and the node stops as it does on SIGTERM.
 */

import * as v from "#included/valibot";

const reportSchema = v.variant("kind", [
  /** HTTP is served and the node has recovered. */
  v.object({ kind: v.literal("serving") }),
  /** The ids of the members, as the node has them. */
  v.object({ kind: v.literal("members"), members: v.array(v.number()) }),
  /** The node follows another leader; 0 for none. */
  v.object({ kind: v.literal("leader"), leader: v.number(), term: v.number() }),
]);

export type ServeReport = v.InferOutput<typeof reportSchema>;

/** Reports to the starter, if there is one. */
export function report(message: ServeReport): void {
  // It may be gone already; the closing channel reports that.
  if (process.connected) process.send?.(message, undefined, undefined, () => undefined);
}

/** Parses a report; undefined if it is not one. */
export function readReport(message: unknown): ServeReport | undefined {
  const result = v.safeParse(reportSchema, message);
  return result.success ? result.output : undefined;
}
