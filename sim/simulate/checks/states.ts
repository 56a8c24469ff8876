/** The rules for one state, and its copies. */

import { describeError, reasonOf } from "../../../host/base/fs-errors.js";
import type { Machine } from "../../../host/machine/machine.js";
import { dataKindOf, itemsOf } from "../../../host/machine/plain-data.js";
import { checkState } from "../../../host/machine/state-codec.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import { type Call, subjectOf } from "../calls.js";
import type { Simulation } from "../options.js";
import { showOutcome } from "./agreement.js";
import { type Coverage, noteWarning } from "./coverage.js";
import { changeLine, findChange, isObject } from "./difference.js";
import type { Finding } from "./finding.js";
import { withVariables } from "./wasm-state.js";

/** Fails unless a state is plain data. `where` is such as `after command "push"`. */
export function checkPlainData(state: unknown, where: string): Finding | undefined {
  try {
    for (const _ of checkState(state, ""));
    return undefined;
  } catch (error) {
    return { rule: "plain data", text: `${where}, a snapshot cannot hold the state: ${dataProblemOf(error)}.` };
  }
}

export function checkUnchanged(query: Call, before: unknown, after: unknown): Finding | undefined {
  const difference = findChange(before, after);
  if (difference === undefined) return undefined;
  return {
    rule: "queries change nothing",
    text: `${subjectOf(query)} changes the state, which only a command may do.\n${changeLine(difference)}`,
  };
}

/** Warns if a command has changed the state before it threw. Its caller will assume that nothing has happened. */
export function noteChangeBeforeThrow(
  coverage: Coverage,
  call: Call,
  outcome: Outcome,
  before: unknown,
  after: unknown,
): void {
  const difference = "error" in outcome && before !== undefined ? findChange(before, after) : undefined;
  if (difference === undefined) return;
  const text = `${subjectOf(call)} changes the state, and then ${showOutcome(outcome)}. The change stays.\n${changeLine(difference)}`;
  const hint = "Check before you change anything. If the change is meant, return a result in place of the error.";
  noteWarning(coverage, "changed-then-threw", call.name, `${text}\n  ${hint}`);
}

/** A deep copy of a state; undefined if it cannot be copied. Another check reports that it is not plain data. */
export function copyState(state: unknown): unknown {
  try {
    // A Buffer's clone is a Uint8Array. `v8.serialize` would keep it, but put all bytes into one ArrayBuffer.
    const { buffers, copy } = structuredClone({ copy: state, buffers: [...objectsIn(state)].filter(Buffer.isBuffer) });
    for (const buffer of buffers) Object.setPrototypeOf(buffer, Buffer.prototype);
    return copy;
  } catch {
    return undefined;
  }
}

/** The objects of a state, including itself. */
export function objectsIn(state: unknown): Set<object> {
  const objects = new Set([state].filter(isObject));
  for (const object of objects) {
    const kind = dataKindOf(object);
    for (const item of kind === undefined ? [] : itemsOf(object, kind)) if (isObject(item)) objects.add(item);
  }
  return objects;
}

/**
 * A state as a failure shows it. A state in memory is compared whole, and its view only shows it.
 * @param compared of a durable machine, the view already
 */
export function shownState({ view }: Simulation, code: Machine, compared: unknown, isDurable: boolean): unknown {
  if (isDurable || compared === undefined) return compared;
  if (view === undefined) return withVariables(code, compared);
  try {
    return view(copyState(compared));
  } catch (error) {
    return `view() throws: ${describeError(error)}`;
  }
}

/** The part of a DataError's message that names the path and the problem. */
export function dataProblemOf(error: unknown): string {
  return reasonOf(error)
    .replace(/^.*?: (?=state|result)/, "")
    .replace(/\. Only plain data.*/, "");
}
