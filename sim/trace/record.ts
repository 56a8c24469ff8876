/** Records the steps of a run, or of a replay. */

import { runSimulation, type SimulationOptions, type SimulationResult } from "../core-world/run.js";
import { settle } from "../core-world/settings.js";
import type { Tap, TraceStep } from "../core-world/step.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { V8Core } from "../engines/v8-core.js";
import { type Replayed, replayTrace } from "./replay.js";
import type { Trace } from "./trace.js";

/** Collects the steps of a run, for a trace. */
class Recording {
  readonly steps: TraceStep[] = [];
  readonly tap: Tap = (step, hold) => {
    this.steps.push({ step, hold });
  };
}

/** Does a simulation and records it. The result is the same as without recording. */
export function recordRun(options: SimulationOptions): { readonly trace: Trace; readonly result: SimulationResult } {
  const { core = new V8Core(), ...rest } = options;
  const recording = new Recording();
  const result = runSimulation({ ...options, core, tap: recording.tap });
  const { digest, rule } = result;
  const trace = {
    settings: settle(rest).settings,
    core: core.sha256,
    exact: true,
    digest,
    rule,
    steps: recording.steps,
  };
  return { trace, result };
}

/** Replays a trace in which some steps may not apply, and records those that do: the result is an exact trace. */
export function rerecord(trace: Trace, core: CoreUnderTest): { readonly trace: Trace; readonly replayed: Replayed } {
  const recording = new Recording();
  const replayed = replayTrace({ ...trace, exact: false }, core, { tap: recording.tap });
  const { digest, verdict } = replayed;
  const exact = { ...trace, core: core.sha256, exact: true, digest, rule: verdict.rule, steps: recording.steps };
  return { trace: exact, replayed };
}
