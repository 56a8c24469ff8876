/** The handlers that METALRAFT_SKIP has turned off, as `status` and `rollout` name them. */

import * as v from "#included/valibot";
import { nameNodes } from "./member-text.js";

export const skippedSchema = v.pipe(v.array(v.object({ kind: v.string(), name: v.string() })), v.readonly());

interface Program {
  readonly skipped?: v.InferOutput<typeof skippedSchema> | undefined;
}

/** One line for each handler. */
export function describeSkipped(programs: Iterable<readonly [id: number, program: Program | undefined]>): string[] {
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
