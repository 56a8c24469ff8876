/** The benchmarks that run in this thread: their loads and repetitions. */

import { FAULTS, runSimulation, type SimulationOptions } from "../../../sim/index.js";
import { runCatchUp, runLeaseReads, runReadIndex, runSnapshotChunks } from "./features.js";
import { InProcessCluster, runCommits, runCrossings } from "./in-process.js";
import { type BenchResult, median, timed } from "./result.js";

/** Each in-process measurement is the median of this many runs. */
const REPETITIONS = 5;
const CROSSINGS = 2_000_000;
const PAYLOAD = 16;
const READS = 64 * 50_000;
/** Proposals per flush, and commands per measurement. */
const COMMITS: readonly (readonly [batch: number, total: number])[] = [
  [1, 300_000],
  [64, 64 * 30_000],
];
const SIMULATION = { seed: 7, nodes: 5, steps: 200_000 };
/** The simulator's runs that are measured, with their names. Both check all rules. */
const SIMULATIONS: readonly (readonly [name: string, options: SimulationOptions])[] = [
  ["simulated action, 5 nodes, all rules on", SIMULATION],
  ["the same, all faults, clients with sessions", { ...SIMULATION, faults: FAULTS, sessions: true, liveness: true }],
];

/**
 * Measures commits in one process. The repetitions of all measurements alternate, so that a disturbance does not affect
 * only one of them.
 */
export function benchCommits(): BenchResult[] {
  const cluster = new InProcessCluster();
  const measurements = [
    () => runCrossings(CROSSINGS),
    ...COMMITS.map(
      ([batch, total]) =>
        () =>
          runCommits(cluster, PAYLOAD, batch, total),
    ),
  ];
  for (const measure of measurements) measure();
  const rows = measurements.map((): BenchResult[] => []);
  for (let i = 0; i < REPETITIONS; i++) {
    for (const [at, measure] of measurements.entries()) rows[at]?.push(measure());
  }
  return rows.map(median);
}

export function benchReads(): BenchResult[] {
  const cluster = new InProcessCluster();
  const measurements = [() => runReadIndex(cluster, READS), () => runLeaseReads(READS)];
  return measurements.map((measure) => {
    measure();
    return median(Array.from({ length: REPETITIONS }, measure));
  });
}

export function benchCatchUp(): BenchResult[] {
  return [runCatchUp, runSnapshotChunks].map((measure) => median(Array.from({ length: REPETITIONS }, () => measure())));
}

/** Memory after init and after ten million commits. */
export function benchMemory(): BenchResult[] {
  const cluster = new InProcessCluster();
  const before = cluster.instance.memoryPages;
  const result = runCommits(cluster, PAYLOAD, 64, 64 * 156_250);
  const after = cluster.instance.memoryPages;
  return [
    { ...result, name: "memory over 10 million commits", extra: { pagesAfterInit: before, pagesAfterCommits: after } },
  ];
}

export function benchSimulation(): BenchResult[] {
  return SIMULATIONS.map(([name, options]) => {
    const rows = Array.from({ length: REPETITIONS }, () => {
      const begun = process.hrtime.bigint();
      const { digest, violations } = runSimulation(options);
      const nanoseconds = Number(process.hrtime.bigint() - begun);
      const none = { payload: 0, batch: 1, crossingsPerOp: null, bytesCopiedPerOp: null };
      return timed({ name, ...none, extra: { digest, violations } }, SIMULATION.steps, nanoseconds);
    });
    return median(rows);
  });
}
