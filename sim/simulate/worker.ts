/** A worker of `metalraft sim --machine`. It takes the next run that no other has taken, and reports each. */

import { parentPort, workerData } from "node:worker_threads";
import { seedOfRun } from "./cluster/focus.js";
import { loadSimulation } from "./machine-file.js";
import type { SimulateOptions } from "./options.js";
import { emptySummary, type Failure, runSeed, type SimulationSummary } from "./simulate.js";

export interface WorkerTask {
  readonly file: string;
  readonly overrides: Pick<SimulateOptions, "faults" | "members">;
  readonly seed: number;
  readonly runs: number;
  /** In ms since 1970. */
  readonly deadline: number;
  /** The number of runs that all workers have taken. */
  readonly taken: BigInt64Array;
}

export interface WorkerReport {
  readonly summary: SimulationSummary;
  readonly failure: Failure | undefined;
}

const { deadline, file, overrides, runs, seed, taken }: WorkerTask = workerData;
const simulation = await loadSimulation(file, overrides);
const takeRun = () => Number(Atomics.add(taken, 0, 1n));
for (let run = takeRun(); run < runs && (run === 0 || Date.now() < deadline); run = takeRun()) {
  const summary = emptySummary();
  const failure = await runSeed(simulation, seedOfRun(seed, run), summary);
  parentPort?.postMessage({ summary, failure } satisfies WorkerReport);
  if (failure !== undefined) break;
}
// The user's module may have left a timer.
process.exit();
