/** The rules for the outcome of one call. */

import type { Outcome } from "../../../host/replica/state/outcome.js";
import { adviceFor, type Call, isRefusal, subjectOf } from "../calls.js";
import { isEngineError } from "../environment/engine-errors.js";
import { framesOf } from "../environment/frames.js";
import { HangError } from "../environment/hangs.js";
import { RequestInCommandError } from "../environment/requests.js";
import { showOutcome } from "./agreement.js";
import type { Coverage } from "./coverage.js";
import { findStateDifference } from "./difference.js";
import type { Finding } from "./finding.js";
import { dataProblemOf } from "./states.js";

/** One refusal in this many is described: the first is seldom a typical one, and describing each would be slow. */
const REFUSALS_PER_SAMPLE = 64;

export function showRefusal(outcome: Outcome): string {
  return `${"result" in outcome ? "returns " : ""}${showOutcome(outcome)}`;
}

/** Whether a command's result may mean a refusal, as null or 0 may. Only the state can tell: see {@link noteEffect}. */
function mayBeRefusal({ isTimer, kind }: Call, outcome: Outcome): boolean {
  if (kind !== "command" || isTimer === true || "error" in outcome) return false;
  return outcome.result === null || outcome.result === 0;
}

/** Counts a command with an ambiguous result as a success if it has changed the state. */
export function noteEffect({ calls }: Coverage, call: Call, outcome: Outcome, before: unknown, after: unknown): void {
  const isOpen = before !== undefined && calls.has(call.name) && mayBeRefusal(call, outcome);
  if (isOpen && findStateDifference(before, after) !== undefined) calls.delete(call.name);
}

/**
 * Notes whether a call has succeeded, and refuses an error of the engine.
 * @param outcome with the error itself, not a copy
 */
export function checkOutcome({ calls, refusals }: Coverage, call: Call, outcome: Outcome): Finding | undefined {
  if (calls.has(call.name) && mayBeRefusal(call, outcome))
    calls.set(call.name, `it returns only null or 0, and was not seen to change the state.\n  ${adviceFor(call.name)}`);
  else if (!isRefusal(call, outcome)) calls.delete(call.name);
  else if (!refusals.has(call.name) || call.seed % REFUSALS_PER_SAMPLE === 0)
    refusals.set(call.name, showRefusal(outcome));
  if ("result" in outcome) return undefined;
  if (call.kind === "query" && /^attempt to write a readonly database/.test(Object(outcome.error).message))
    return {
      rule: "queries change nothing",
      text: `${subjectOf(call)} changes the state, which only a command may do.${framesOf(outcome.error)}`,
    };
  // By name, because the machine may come from another copy of the library.
  if (Object(outcome.error).name === "DataError" && Object(outcome.error).path === "state")
    return { rule: "plain data", text: `${subjectOf(call)} ${showOutcome(outcome)}.${framesOf(outcome.error)}` };
  if (!isEngineError(outcome.error)) return checkConduct(call, outcome);
  const hint = "The engine raised this error. To refuse an input, check it and throw an error of your own.";
  return {
    rule: "errors are deliberate",
    text: `${subjectOf(call)} ${showOutcome(outcome)}.${framesOf(outcome.error)}\n  ${hint}`,
  };
}

/** Refuses a call that has hung, or has tried to send a request. */
export function checkConduct(call: Call, outcome: Outcome): Finding | undefined {
  if ("error" in outcome && outcome.error instanceof RequestInCommandError)
    return { rule: "no side effects", text: `${subjectOf(call)} ${outcome.error.message}.${framesOf(outcome.error)}` };
  if (!("error" in outcome && outcome.error instanceof HangError)) return undefined;
  const hint =
    "Look for an await of something that waits for this very call, such as a lock, or the outer object of an ORM inside a transaction.";
  return { rule: "machines respond", text: `${subjectOf(call)} never settles, which freezes a member.\n  ${hint}` };
}

export function returnsPromise(call: Call): Finding {
  return { rule: "plain data", text: `${subjectOf(call)} returns a promise, and must have finished when it returns.` };
}

export function returnsNoData(call: Call, error: unknown): Finding {
  return { rule: "plain data", text: `${subjectOf(call)} returns what cannot be replicated: ${dataProblemOf(error)}.` };
}
