/** The handlers that METALRAFT_SKIP has turned off, as `status` and `rollout` name them. */

import { nameNodes } from "./member-text.js";
import type { Program } from "./status-body.js";

/** A line for each handler that METALRAFT_SKIP has turned off. */
export function describeSkipped(
  programs: Iterable<readonly [id: number, program: Pick<Program, "skipped"> | undefined]>,
): string[] {
  const members = new Map<string, number[]>();
  for (const [id, program] of programs) {
    for (const { kind, name } of program?.skipped ?? []) {
      const handler = `${kind === "due" ? "timer" : kind} "${name}"`;
      members.set(handler, [...(members.get(handler) ?? []), id]);
    }
  }
  return [...members].map(
    ([handler, ids]) => `METALRAFT_SKIP has turned off ${handler} on ${nameNodes(ids)}: deploy a corrected bundle`,
  );
}
