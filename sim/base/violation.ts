/** The error for a broken rule: the rule, and how to repeat the run. */

/** The point in a run at which something happened. */
export interface Circumstances {
  /** The run's seed; null when a test decided every step. */
  readonly seed: number | null;
  /** The number of actions taken so far. */
  readonly step: number;
  /** The last actions, oldest first. */
  readonly actions: readonly string[];
}

/** A rule that must always hold was broken. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
  constructor(
    /** The rule's name. */
    readonly rule: string,
    /** The facts that contradict the rule. */
    readonly detail: string,
    readonly circumstances: Circumstances,
    /** The message's last line, which says what to do next. */
    hint?: string,
    /** The message's start, if a mistake of the test explains the violation. */
    preface = "",
  ) {
    const { seed, step, actions } = circumstances;
    const where = `step ${step}${seed === null ? "" : ` of seed ${seed}`}`;
    const end = hint === undefined ? "" : `\n${hint}`;
    super(`${preface}${rule}: ${detail} (${where})\n  ${actions.join("\n  ")}${end}`);
  }
}

/** Reports a broken rule; does not return. */
export type Report = (rule: string, detail: string) => never;
