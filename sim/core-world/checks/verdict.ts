/** The verdict on a run or a replay: the rules during it, then liveness, then the clients' history. */

import { isInstance } from "../../../host/base/realms.js";
import { InvariantViolation } from "../../base/violation.js";
import { type CheckResult, checkLinearizable } from "../../checkers/linearizability/linearizability.js";
import type { OpenRun, Settings } from "../settings.js";
import type { World } from "../world.js";
import { type Recovery, recover } from "./liveness.js";

/** The rule that one order of the requests can explain the clients' responses. */
export const LINEARIZABILITY = "linearizability";
/** The rule that the core never traps because of outside input. */
const NO_TRAP = "the core never traps";

export interface Verdict {
  /** The rule that was broken first; null if none was. */
  readonly rule: string | null;
  /** The violation, and the latest actions; null if there was none. */
  readonly violation: string | null;
  /**
   * Why the clients' responses are not linearizable: what cannot be explained, or what was not decided within the
   * checker's limits; null if they are.
   */
  readonly explanation: string | null;
  /** How the cluster recovered when faults stopped; null if that was not requested, or a rule was broken before. */
  readonly recovery: Recovery | null;
}

/** The state of a run when its actions ended. */
export interface Standing {
  readonly steps: number;
  readonly digest: string;
  /** Number of committed entries. */
  readonly commits: number;
}

/**
 * Takes the actions of a run, checks it and closes its world.
 * @param act takes the actions
 * @param recoveryTap receives the steps of the recovery, which belong to no trace
 */
export function verdictOf(
  run: OpenRun,
  { liveness }: Pick<Settings, "liveness">,
  act: () => void,
  recoveryTap: World["tap"] = null,
): { readonly verdict: Verdict; readonly before: Standing } {
  const { clients, world } = run;
  let broken = firstBroken(world, act);
  const before = { steps: world.steps, digest: world.digest.hex(), commits: world.committed };
  world.tap = recoveryTap;
  let recovery: Recovery | null = null;
  if (broken === null && liveness) {
    broken = firstBroken(world, () => {
      recovery = recover(run);
    });
  }
  world.close();
  const explanation = explain(checkLinearizable(clients.history()));
  const rule = broken?.rule ?? (explanation === null ? null : LINEARIZABILITY);
  return { verdict: { rule, violation: broken?.message ?? null, explanation, recovery }, before };
}

/** Runs `act`, and returns the violation if it breaks a rule. A trap of the core counts as one. */
export function firstBroken(world: Pick<World, "report">, act: () => void): InvariantViolation | null {
  try {
    act();
    return null;
  } catch (error) {
    if (error instanceof InvariantViolation) return error;
    if (!isInstance(error, WebAssembly.RuntimeError)) throw error;
    return describeTrap(world, error);
  }
}

function describeTrap(world: Pick<World, "report">, trap: WebAssembly.RuntimeError): InvariantViolation {
  try {
    return world.report(NO_TRAP, `${trap.message}\n${trap.stack ?? ""}`);
  } catch (violation) {
    return violation as InvariantViolation;
  }
}

function explain(result: CheckResult): string | null {
  switch (result.verdict) {
    case "linearizable":
      return null;
    case "not linearizable":
      return result.explanation.text;
    default:
      return `not decided for ${result.undecided.map(({ key, limit }) => `key ${key} (limit on ${limit})`).join(", ")}`;
  }
}
