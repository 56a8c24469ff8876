/** The interface between a campaign and any simulator. */

/** Sums over runs. */
export interface Sums {
  runs: number;
}

/** The rule that a run broke. */
export interface Broken {
  readonly rule: string;
  /** The facts that contradict the rule, and the last actions. */
  readonly detail: string;
  /** The seed of the timed run that broke the rule, if it was one. Such a run has no trace. */
  readonly timedSeed?: number;
}

/** Records, shrinks and draws traces: the lists of steps or faults that repeat a run. */
export interface Recorder<Trace> {
  /** Records the run of a seed. */
  record(seed: number): Trace | Promise<Trace>;
  /** Shrinks a trace to as few steps or faults as still break the same rule. */
  shrink(trace: Trace): Trace | Promise<Trace>;
  draw(trace: Trace): readonly string[] | Promise<readonly string[]>;
  /** How many steps or faults a trace has. */
  lengthOf(trace: Trace): number;
  /** A trace as a file. */
  format(trace: Trace): string;
}

export interface Simulator<Tally extends Sums, Trace> extends Recorder<Trace> {
  emptyTally(): Tally;
  addTally(tally: Tally, other: Tally): void;
  /**
   * Does the run of a seed, and adds up its results.
   * @returns the rule that it broke; null if it broke nothing, or only allowed rules
   */
  run(seed: number, tally: Tally): Broken | null | Promise<Broken | null>;
}
