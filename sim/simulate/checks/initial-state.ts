/** Checks that `initial` gives every member the same state, and each one a state of its own. */

import type { Machine } from "../../../host/machine/machine.js";
import type { Finding } from "../cluster/history.js";
import { type Outside, withOutside } from "../outside-reads.js";
import { findDifference } from "./difference.js";
import { isConstant, pathsOf } from "./shared-objects.js";

/** @param machine one whose state is plain data */
export function checkInitial(machine: Machine): Finding | undefined {
  const outsides = [1, 2].map((member): Outside => ({ now: member, random: () => member / 3 }));
  const [one, other] = outsides.map((outside) => withOutside(outside, () => machine.initial?.(undefined)));
  const difference = findDifference(one, other);
  const read = outsides[0]?.read;
  if (read !== undefined || difference !== undefined) {
    const cause = read === undefined ? "gives different states" : `reads ${read}`;
    const where =
      difference && `\n  state${difference.path}: ${difference.one} on member 1, ${difference.other} on member 2`;
    return { rule: "determinism", text: `initial() ${cause}, so members start differently.${where ?? ""}` };
  }
  const others = pathsOf(other);
  const [, shared] = [...pathsOf(one)].find(([object]) => others.has(object) && !isConstant(object)) ?? [];
  if (shared === undefined) return undefined;
  return {
    rule: "initial shares nothing",
    text: `initial() returns the same object each time at ${shared}: make a new one, or freeze it.`,
  };
}
