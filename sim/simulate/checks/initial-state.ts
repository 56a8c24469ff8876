/** Checks that `initial` gives every member a state of its own. */

import type { Machine } from "../../../host/machine/machine.js";
import type { Finding } from "./finding.js";
import { isConstant, pathsOf } from "./shared-objects.js";

/** Checks that two calls of `initial` share no object that can change. The machine's state must be plain data. */
export function checkInitial(machine: Machine): Finding | undefined {
  const [one, other] = [pathsOf(machine.initial?.(undefined)), pathsOf(machine.initial?.(undefined))];
  const [, shared] = [...one].find(([object]) => other.has(object) && !isConstant(object)) ?? [];
  if (shared === undefined) return undefined;
  return {
    rule: "initial shares nothing",
    text: `initial() returns the same object each time at ${shared}: make a new one, or freeze it.`,
  };
}
