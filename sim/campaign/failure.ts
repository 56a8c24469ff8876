/** A failed seed: the broken rule, and how to repeat the run. */

import { inspect } from "node:util";
import type { Broken, Recorder } from "./simulator.js";

/** The rule name of a run that ends with any other error, which is a bug in the simulator or in a host. */
export const SIMULATOR_ERROR = "error of the simulator";

export interface Failure {
  readonly seed: number;
  /** The broken rule, or SIMULATOR_ERROR. */
  readonly rule: string;
  /** The facts that contradict the rule, and the last actions; for an error, its stack. */
  readonly detail: string;
  /** The seed of the timed run that failed, if it was one. */
  readonly timedSeed?: number;
  /** Number of steps or faults, as recorded and as in `trace`; 0 without a trace. */
  readonly recorded: number;
  readonly left: number;
  /** The trace as a file, shrunk as far as possible, and its diagram; null if there is none. */
  readonly trace: string | null;
  readonly diagram: string | null;
  /** The errors that occurred while the failure was recorded, shrunk or drawn. */
  readonly troubles: readonly string[];
}

/** The failure of a run that broke a rule: recorded, shrunk and drawn, as far as possible. */
export async function brokenRun<Trace>(seed: number, broken: Broken, recorder: Recorder<Trace>): Promise<Failure> {
  if (broken.timedSeed !== undefined) return failureWithoutTrace(seed, broken);
  const troubles: string[] = [];
  const attempt = async <T>(what: string, act: () => T | Promise<T>): Promise<T | null> => {
    try {
      return await act();
    } catch (error) {
      troubles.push(`${what} failed: ${inspect(error)}`);
      return null;
    }
  };
  const whole = await attempt("recording it", () => recorder.record(seed));
  if (whole === null) return { ...failureWithoutTrace(seed, broken), troubles };
  const trace = (await attempt("shrinking it", () => recorder.shrink(whole))) ?? whole;
  const drawn = await attempt("drawing it", () => recorder.draw(trace));
  return {
    seed,
    ...broken,
    troubles,
    recorded: recorder.lengthOf(whole),
    left: recorder.lengthOf(trace),
    trace: recorder.format(trace),
    diagram: drawn?.join("\n") ?? null,
  };
}

/** The failure of a run that ended with an error. It has no trace. */
export function brokenSimulator(seed: number, error: unknown): Failure {
  return failureWithoutTrace(seed, { rule: SIMULATOR_ERROR, detail: inspect(error) });
}

function failureWithoutTrace(seed: number, broken: Broken): Failure {
  return { seed, ...broken, recorded: 0, left: 0, trace: null, diagram: null, troubles: [] };
}
