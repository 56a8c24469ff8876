/**
 * The linearizability checker: can one order of the operations explain the responses that the clients got, so that each
 * operation takes effect at one moment between its invocation and its return?
 *
 * Operations on different keys are independent, so the history is checked key by key (P-compositionality: a history is
 * linearizable if and only if its part for each key is). Multi-key transactions do not fit this and are not part of a
 * history. The search is limited by counts and not by a clock, so a verdict does not depend on the machine. A search
 * that reaches a limit ends with "unknown", which proves nothing: treat it as a failure.
 */
import { assertConsistent, type Operation } from "../history.js";
import { checkKey, type Explanation, explain } from "./explain.js";
import { type Model, registerModel } from "./model.js";
import type { SearchLimits } from "./search.js";

export type { Explanation } from "./explain.js";
export { type Effect, type Model, registerModel } from "./model.js";

/** Limits for the search of each single key. */
export type Limits = SearchLimits;

/**
 * The default limits. A history of thousands of operations on one key needs a small part of them. A search that uses
 * them up takes some seconds.
 */
export const DEFAULT_LIMITS: Limits = { maxSteps: 50_000_000, maxCacheBytes: 256 * 1024 * 1024 };

/** A key whose search reached a limit. */
export interface Undecided {
  readonly key: string;
  readonly operations: number;
  readonly limit: "steps" | "memory";
}

interface Effort {
  /** The number of keys checked. */
  readonly keys: number;
  /** The number of operations on the checked keys. */
  readonly operations: number;
  /** Steps that the search tried. */
  readonly steps: number;
}

export type CheckResult = Effort &
  (
    | { readonly verdict: "linearizable" }
    | { readonly verdict: "not linearizable"; readonly explanation: Explanation }
    | { readonly verdict: "unknown"; readonly undecided: readonly Undecided[] }
  );

/**
 * Checks a history. The first key that is not linearizable ends the search.
 * @param history the operations, in any order; those that have not returned are "unknown"
 * @throws HistoryError when an operation contradicts itself
 * @example
 * const { verdict } = checkLinearizable(history.operations);
 */
export function checkLinearizable(
  history: Iterable<Operation>,
  model: Model = registerModel,
  limits: Limits = DEFAULT_LIMITS,
): CheckResult {
  let keys = 0;
  let operations = 0;
  let steps = 0;
  const undecided: Undecided[] = [];
  for (const [key, part] of partition(history)) {
    const result = checkKey(part, model, limits);
    keys += 1;
    operations += part.length;
    steps += result.steps;
    if (result.verdict === "unknown") undecided.push({ key, operations: part.length, limit: result.limit });
    if (result.verdict === "not linearizable") {
      const explanation = explain(key, part, model, limits);
      return { verdict: "not linearizable", explanation, keys, operations, steps };
    }
  }
  if (undecided.length > 0) return { verdict: "unknown", undecided, keys, operations, steps };
  return { verdict: "linearizable", keys, operations, steps };
}

function partition(history: Iterable<Operation>): Map<string, Operation[]> {
  const parts = new Map<string, Operation[]>();
  for (const operation of history) {
    assertConsistent(operation);
    const part = parts.get(operation.key);
    if (part === undefined) parts.set(operation.key, [operation]);
    else part.push(operation);
  }
  return parts;
}
