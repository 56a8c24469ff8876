/** Evaluates the user's conditions: `invariants`, `sometimes` and `atEnd`. */

import { describeError } from "../../../host/base/fs-errors.js";
import { isPromise, type MaybePromise } from "../../../host/machine/machine.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import type { MachineStep, StepContext } from "../api.js";
import { type Arguments, resultOf } from "../calls.js";
import { andThen, settle } from "../maybe-async.js";
import type { Condition, Simulation } from "../options.js";
import { show } from "./difference.js";
import type { Finding } from "./finding.js";

export interface Breach {
  readonly name: string;
  /** The message of the condition's error. */
  readonly reason: string | undefined;
  readonly isAsync?: boolean;
}

/** Thrown to end a condition that reads `step.before` where that is unknown. The condition counts as not evaluated. */
export const NO_STATE_BEFORE = Symbol("no state before");

/** The step that a condition gets. `before` is a getter, so printing or spreading a step does not compute it. */
export class Step implements MachineStep, StepContext {
  readonly input: unknown;
  readonly caller: unknown;
  readonly result: unknown;
  readonly error: unknown;
  readonly #before: () => unknown;

  constructor(
    readonly name: string,
    { caller, input }: Arguments,
    outcome: Outcome,
    readonly now: number,
    before: () => unknown,
  ) {
    this.input = input;
    this.caller = caller;
    this.result = resultOf(outcome);
    this.error = "error" in outcome ? outcome.error : undefined;
    this.#before = before;
  }

  get before(): unknown {
    return this.#before();
  }
}

/** Notes the `sometimes` that are true, and checks the invariants. Only a durable machine's conditions may be async. */
export function checkConditions(
  simulation: Simulation,
  state: unknown,
  step: Step | undefined,
  isDurable: boolean,
): MaybePromise<Breach | undefined> {
  const { coverage, invariants, sometimes } = simulation;
  if (coverage.sometimes.size === 0) return findBreach(invariants, state, step, isDurable);
  const note = ([name, isTrue]: Condition<Step | undefined>) =>
    settle(
      () => isTrue(state, step),
      (outcome) => {
        if (resultOf(outcome)) coverage.sometimes.delete(name);
        else if ("error" in outcome && outcome.error !== NO_STATE_BEFORE && step !== undefined)
          coverage.sometimes.set(name, describeError(outcome.error));
      },
    );
  const noted = sometimes
    .filter(([name]) => coverage.sometimes.has(name))
    .reduce<unknown>((earlier, condition) => andThen(earlier, () => note(condition)), undefined);
  return andThen(isDurable ? noted : undefined, () => findBreach(invariants, state, step, isDurable));
}

/** The first condition that returns false or throws. One that returns nothing holds, so it can consist of assertions. */
export function findBreach<Argument>(
  conditions: readonly Condition<Argument>[],
  state: unknown,
  argument: Argument,
  mayWait: boolean,
  from = 0,
): MaybePromise<Breach | undefined> {
  if (from === conditions.length) return undefined;
  const [name, holds] = conditions[from] as Condition<Argument>;
  const evaluated = settle(
    () => holds(state, argument),
    (outcome): Breach | undefined => {
      if ("error" in outcome)
        return outcome.error === NO_STATE_BEFORE ? undefined : { name, reason: describeError(outcome.error) };
      return outcome.result === undefined || outcome.result ? undefined : { name, reason: undefined };
    },
  );
  if (isPromise(evaluated) && !mayWait) return { name, reason: undefined, isAsync: true };
  return andThen(evaluated, (breach) => breach ?? findBreach(conditions, state, argument, mayWait, from + 1));
}

/**
 * The finding for an invariant that does not hold.
 * @param where such as `after command "push"`
 * @param shown the state as a failure shows it; undefined if it cannot be shown
 */
export function brokenInvariant({ isAsync, name, reason }: Breach, where: string, shown: unknown): Finding {
  const rule = `invariant "${name}"`;
  if (isAsync === true)
    return { rule, text: `the ${rule} returns a promise, which only those of a durable machine may do.` };
  const detail = reason ?? (shown === undefined ? undefined : `state: ${show(shown)}`);
  return { rule, text: `the ${rule} does not hold ${where}.${detail === undefined ? "" : `\n  ${detail}`}` };
}
