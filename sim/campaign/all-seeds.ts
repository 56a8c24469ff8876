/** Divides the seeds of a campaign among workers, and adds up their results, whatever kind the runs are. */

import { inspect } from "node:util";
import { brokenSimulator, type Failure } from "./failure.js";
import { runWorkers } from "./pool.js";
import { type Report, runSeeds } from "./runner.js";
import { areSeedsLeft, countFailure, MAX_FAILURES, type SeedsTask, sharedWords, takeUnfinished } from "./seeds.js";
import type { Simulator, Sums } from "./simulator.js";

const MS_PER_MINUTE = 60_000;

export interface SeedsOptions {
  /** The first seed; the next ones follow. */
  readonly seed: number;
  /** Seeds to run, at most. A campaign that ends because of this has the same result on every machine. */
  readonly runs: number;
  /** The time limit, in minutes. */
  readonly minutes: number;
  /** Number of workers; a single one runs in this thread. */
  readonly jobs: number;
}

/** How workers of the same simulator are started. */
export interface WorkerStart {
  readonly script: URL;
  /** The workerData, without the task. */
  readonly data: object;
}

/** The result of all seeds. */
export interface AllSeeds<Tally> {
  readonly tally: Tally;
  /** The failed seeds, sorted by seed. */
  readonly failures: readonly Failure[];
  readonly wallMs: number;
  /** Workers that were lost for good, and why. */
  readonly troubles: readonly string[];
  /** Whether some seeds were not run, because of too many failures or too few workers. */
  readonly endedEarly: boolean;
}

/** Receives the totals and the new failures. */
export type OnProgress<Tally> = (tally: Tally, news: readonly Failure[]) => void;

export async function runAllSeeds<Tally extends Sums, Trace>(
  { jobs, minutes, runs, seed }: SeedsOptions,
  simulator: Simulator<Tally, Trace>,
  { data, script }: WorkerStart,
  onProgress: OnProgress<Tally>,
): Promise<AllSeeds<Tally>> {
  const start = performance.now();
  const deadline = Date.now() + minutes * MS_PER_MINUTE;
  const shared = sharedWords(jobs);
  const taskOf = (worker: number): SeedsTask => ({ seed, runs, deadline, shared, worker });
  const tally = simulator.emptyTally();
  const failures: Failure[] = [];
  const troubles: string[] = [];
  const onReport = (report: Report<Tally>) => {
    simulator.addTally(tally, report.tally);
    failures.push(...report.failures);
    onProgress(tally, report.failures);
  };
  const onDeath = (worker: number, error: unknown) => {
    const unfinished = takeUnfinished(taskOf(worker));
    if (unfinished !== null) {
      // The runs of its last second, which it had not reported yet, are not counted.
      countFailure(taskOf(worker));
      onReport({ tally: { ...simulator.emptyTally(), runs: 1 }, failures: [brokenSimulator(unfinished, error)] });
      return true;
    }
    // An error that ends a worker before it has a seed would end the next one too. Earlier findings are still reported.
    if (failures.length === 0) throw error;
    troubles.push(`a worker ended before it had a seed, and was not replaced: ${inspect(error)}`);
    return false;
  };
  const dataOf = (worker: number) => ({ ...data, task: taskOf(worker) });
  if (jobs === 1) await runSeeds(taskOf(0), simulator, onReport);
  else await runWorkers({ script, jobs, dataOf, onReport, onDeath });
  return {
    tally,
    failures: failures.sort((a, b) => a.seed - b.seed),
    wallMs: Math.max(1, Math.round(performance.now() - start)),
    troubles,
    endedEarly: failures.length >= MAX_FAILURES || (troubles.length > 0 && areSeedsLeft(taskOf(0))),
  };
}
