/** A worker of `metalraft sim --machine`. It takes the next run that no other has taken, and reports each. */

import { parentPort, workerData } from "node:worker_threads";
import type { SimulateOptions } from "./api.js";
import type { Coverage } from "./checks/coverage.js";
import { seedOfRun } from "./cluster/focus.js";
import { Heartbeat } from "./environment/heartbeat.js";
import { realTime } from "./environment/real-time.js";
import type { Failure } from "./failure.js";
import { loadSimulation } from "./machine-file.js";
import { Search } from "./search.js";
import { emptySummary, type SimulationSummary } from "./summary.js";

export interface WorkerTask {
  readonly file: string;
  readonly overrides: Pick<SimulateOptions, "faults" | "members">;
  readonly seed: number;
  readonly runs: number;
  readonly givenRuns: number | undefined;
  /** The time after which no run starts, in ms since 1970. */
  readonly deadline: number;
  /** The number of runs that all workers have taken. */
  readonly taken: BigInt64Array;
}

export interface WorkerData extends WorkerTask {
  /** The memory of the worker's {@link Heartbeat}. */
  readonly heartbeat: SharedArrayBuffer;
}

export interface WorkerReport {
  readonly machine: string;
  /** The goals that none of this worker's runs has reached so far. */
  readonly coverage: Coverage;
  readonly summary: SimulationSummary;
  readonly failure: Failure | undefined;
}

const { deadline, file, givenRuns, heartbeat, overrides, runs, seed, taken }: WorkerData = workerData;
const simulation = await loadSimulation(file, overrides);
const { coverage, machine } = simulation;
new Heartbeat(heartbeat).start(seed);
const search = await Search.start(simulation, { runs: givenRuns, deadline: realTime() + deadline - Date.now() });
const takeRun = () => Number(Atomics.add(taken, 0, 1n));
const first = takeRun();
for (let run = first; run < runs && (run === 0 || Date.now() < deadline); run = takeRun()) {
  const summary = emptySummary(machine.commands);
  const own = seedOfRun(seed, run);
  let failure = run === 0 ? await search.runExamples(own) : undefined;
  if (run === first) failure ??= await search.runEarlySolos(own, summary);
  failure ??= await search.run(own, summary);
  parentPort?.postMessage({ machine: machine.name, coverage, summary, failure } satisfies WorkerReport);
  if (failure !== undefined) break;
}
// The user's module may have left a timer.
process.exit();
