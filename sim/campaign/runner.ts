/** Runs seeds one after the other until there is no time or no seed left, or there were too many failures. This is all
 * that a campaign's worker does. */

import { brokenRun, brokenSimulator, type Failure } from "./failure.js";
import { countFailure, type SeedsTask, takeSeeds } from "./seeds.js";
import type { Broken, Simulator, Sums } from "./simulator.js";

/** ms between two reports of a worker; a failure is reported at once. */
const REPORT_INTERVAL = 1000;

/** A worker's report: its new results. */
export interface Report<Tally> {
  readonly tally: Tally;
  readonly failures: readonly Failure[];
}

/** Runs seeds that no other worker runs. An error in one is a failure, and the next one runs. */
export async function runSeeds<Tally extends Sums, Trace>(
  task: SeedsTask,
  simulator: Simulator<Tally, Trace>,
  onReport: (report: Report<Tally>) => void,
): Promise<void> {
  let tally = simulator.emptyTally();
  let reported = Date.now();
  const report = (failures: readonly Failure[]) => {
    onReport({ tally, failures });
    tally = simulator.emptyTally();
    reported = Date.now();
  };
  // After an error, a world may leave promises behind whose rejections nobody handles.
  const strays: unknown[] = [];
  const onRejection = (error: unknown) => strays.push(error);
  process.on("unhandledRejection", onRejection);
  try {
    for (const seed of takeSeeds(task)) {
      strays.length = 0;
      let failure = await runSeed(seed, simulator, tally);
      // Signals, output and other threads are handled between two runs. Unhandled rejections are reported here too.
      await new Promise((resolve) => setImmediate(resolve));
      if (failure === null && strays.length > 0) failure = brokenSimulator(seed, strays[0]);
      if (failure !== null) countFailure(task);
      if (failure !== null) report([failure]);
      else if (Date.now() - reported >= REPORT_INTERVAL) report([]);
    }
  } finally {
    process.off("unhandledRejection", onRejection);
  }
  report([]);
}

async function runSeed<Tally extends Sums, Trace>(
  seed: number,
  simulator: Simulator<Tally, Trace>,
  tally: Tally,
): Promise<Failure | null> {
  let broken: Broken | null;
  try {
    broken = await simulator.run(seed, tally);
  } catch (error) {
    tally.runs++;
    return brokenSimulator(seed, error);
  }
  return broken === null ? null : brokenRun(seed, broken, simulator);
}
