/** One timed run: an experiment in virtual time, with everything about it drawn from a seed. */

import { EventKind } from "../../../host/core/abi.js";
import type { Capacity } from "../../../host/core/plan.js";
import { Random } from "../../base/random.js";
import type { CoreUnderTest } from "../../engines/core-under-test.js";
import { firstBroken } from "../checks/verdict.js";
import { type Experiment, KIB, OpaqueMachine, pick, type Setup } from "./experiment.js";
import { entryFlow, snapshotFlow, thinLinks } from "./flow.js";
import { lastingFaults } from "./lasting-faults.js";
import { longLog, olderLog } from "./restarts.js";
import { slowDisks, slowLinks, slowProcessors, slowTransfer } from "./slowness.js";
import { Timeline } from "./timeline.js";
import { overloadBesideWitness } from "./witness.js";

const EXPERIMENTS = {
  "entry flow": entryFlow,
  "snapshot flow": snapshotFlow,
  "thin lines": thinLinks,
  "lasting faults": lastingFaults,
  "older log": olderLog,
  "long log": longLog,
  "slow disks": slowDisks,
  "slow processors": slowProcessors,
  "slow links": slowLinks,
  "slow transfer": slowTransfer,
  "overload beside a witness": overloadBesideWitness,
} as const satisfies Record<string, Experiment>;

export type ExperimentName = keyof typeof EXPERIMENTS;
export const EXPERIMENT_NAMES = Object.keys(EXPERIMENTS) as readonly ExperimentName[];
/** Consecutive seeds take the experiments in this order. The first three draw the most, so they get more turns. */
export const ROTATION = [0, 1, 2, 3, 4, 5, 0, 1, 2, 6, 7, 8, 0, 9, 10, 3, 4, 5, 0, 1, 2, 6, 7, 8].map(
  (i) => EXPERIMENT_NAMES[i] as ExperimentName,
);

/** Election timeouts, in ms. */
const TIMEOUTS = [200, 500, 1000];

/** The result of a timed run. It follows from the seed and the core. */
export interface TimedResult {
  readonly seed: number;
  readonly experiment: ExperimentName;
  /** The drawn parameters and the measurements, for people. */
  readonly notes: readonly string[];
  readonly actions: number;
  /** How often a leader noticed that a follower had lost entries. */
  readonly regressions: number;
  readonly digest: string;
  /** The documented limit that the run has met; null if it met none. */
  readonly limit: string | null;
  /** The rule that was broken, and how; null if none was. */
  readonly rule: string | null;
  readonly violation: string | null;
}

function defaultCapacity(timeout: number): Capacity {
  return {
    nodes: 7,
    windowEntries: 4096,
    windowBytes: 64 * KIB,
    maxMessage: 4 * KIB,
    inflightMessages: 64,
    inflightBytes: 16 * KIB,
    uncommittedBytes: 32 * KIB,
    addressBytes: 0,
    electionTimeout: timeout,
    electionJitter: timeout,
    heartbeat: timeout / 10,
    keepEntries: 0,
    leaseDrift: 0,
    quiesceRounds: 0,
  };
}

/**
 * Runs the experiment of a seed. A broken rule ends it and is part of the result.
 * @example
 * const { rule, notes } = runTimed(7, new V8Core());
 */
export function runTimed(seed: number, core: CoreUnderTest): TimedResult {
  const experiment = ROTATION[seed % ROTATION.length] as ExperimentName;
  // The world draws from the seed itself.
  const random = new Random(new Random(seed).next());
  const timeout = pick(random, TIMEOUTS);
  const notes = [`election timeout ${timeout} ms`];
  let timeline: Timeline | undefined;
  const open = ({ capacity, nodes, stateBytes = 0 }: Setup) => {
    timeline = new Timeline({
      core,
      seed,
      nodes: typeof nodes === "number" ? Array.from({ length: nodes }, () => ({})) : nodes,
      capacity: { ...defaultCapacity(timeout), ...capacity },
      machine: () => new OpaqueMachine(stateBytes),
      batches: random.oneIn(2),
    });
    return timeline;
  };
  const opened = () => {
    if (timeline === undefined) throw new Error(`the experiment "${experiment}" has no world`);
    return timeline.world;
  };
  let limit = null as string | null;
  const meet = (met: string) => {
    limit = met;
  };
  const context = { random, timeout, open, meet, note: (line: string) => void notes.push(line) };
  const broken = firstBroken({ report: (rule, detail) => opened().report(rule, detail) }, () =>
    EXPERIMENTS[experiment](context),
  );
  if (limit !== null) notes.push(`met a documented limit: ${limit}`);
  const world = opened();
  world.close();
  return {
    seed,
    experiment,
    notes,
    actions: world.steps,
    regressions: world.events[EventKind.REGRESSED] ?? 0,
    digest: world.digest.hex(),
    limit,
    rule: broken?.rule ?? null,
    violation: broken?.message ?? null,
  };
}
