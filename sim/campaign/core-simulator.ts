/** The core's simulator for campaigns. Each seed draws its own mix of faults, and some have a timed run too. */

import type { Verdict } from "../core-world/checks/verdict.js";
import { runSimulation } from "../core-world/run.js";
import { runTimed } from "../core-world/timed/run.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { drawTrace, formatTrace, recordRun, shrinkTrace, type Trace } from "../trace/index.js";
import type { Broken, Simulator } from "./simulator.js";
import { drawSwarm } from "./swarm.js";
import { addRun, addTally, addTimedRun, emptyTally, type Tally } from "./tally.js";

/** Actions that may be spent on shrinking a failure. There may be more to find, and a failure can be shrunk further
 * later. */
const SHRINKING = 1_000_000;
/** One seed in this many has a timed run too. Timed runs take about a fifth of a campaign's time. */
const SEEDS_PER_TIMED_RUN = 16;

/**
 * @param open opens the core, once, and again after an error, which may have left a node in the middle of a call
 * @param allowed rules that may be broken; such runs are counted
 */
export function coreSimulator(open: () => CoreUnderTest, allowed: readonly string[]): Simulator<Tally, Trace> {
  let opened: CoreUnderTest | null = null;
  const withCore = <T>(act: (core: CoreUnderTest) => T): T => {
    opened ??= open();
    try {
      return act(opened);
    } catch (error) {
      opened = null;
      throw error;
    }
  };
  return {
    emptyTally,
    addTally,
    run: (seed, tally) => {
      const result = withCore((core) => runSimulation({ ...drawSwarm(seed), core }));
      addRun(tally, result);
      const broken = brokenBy(result, allowed, tally);
      if (broken !== null || seed % SEEDS_PER_TIMED_RUN !== 0) return broken;
      const timed = withCore((core) => runTimed(seed / SEEDS_PER_TIMED_RUN, core));
      addTimedRun(tally, timed);
      const late = brokenBy({ ...timed, explanation: null }, allowed, tally);
      return late === null ? null : { ...late, timedSeed: timed.seed };
    },
    record: (seed) => withCore((core) => recordRun({ ...drawSwarm(seed), core }).trace),
    shrink: (trace) => withCore((core) => shrinkTrace(trace, core, { maxActions: SHRINKING }).trace),
    draw: (trace) => withCore((core) => drawTrace(trace, core)),
    lengthOf: ({ steps }) => steps.length,
    format: formatTrace,
  };
}

function brokenBy(result: Omit<Verdict, "recovery">, allowed: readonly string[], tally: Tally): Broken | null {
  const { explanation, rule, violation } = result;
  if (rule === null) return null;
  if (!allowed.includes(rule)) return { rule, detail: violation ?? explanation ?? "" };
  tally.allowed[rule] = (tally.allowed[rule] ?? 0) + 1;
  return null;
}
