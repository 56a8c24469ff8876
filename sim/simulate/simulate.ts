/** `simulate`: a machine's replicas in the deterministic simulator, run after run, until one fails. */

import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { shellWord } from "../../host/cli/process/shell-word.js";
import type { Machine } from "../../host/machine/machine.js";
import { seedOfRun } from "./cluster/focus.js";
import type { Finding } from "./cluster/history.js";
import { drawPlan } from "./cluster/plan.js";
import { type RunResult, runPlan } from "./cluster/run.js";
import { shrinkRun } from "./cluster/shrink.js";
import type { FailureFile } from "./failure-file.js";
import { checkSimulation, type SimulateOptions, type Simulation } from "./options.js";
import { explain, failureFileOf } from "./report.js";

const DEFAULT_RUNS = 20;
/** Later runs focus on the kinds of faults that have not occurred yet. */
const UNDIRECTED_RUNS = 10;
/** A smaller cluster cannot have every kind of fault. */
const MIN_MEMBERS_FOR_ALL_FAULTS = 3;
/** A bound on the default, far above what any seed needs. */
const MAX_DEFAULT_RUNS = 200;

/** The totals of a simulation's runs. */
export interface SimulationSummary {
  runs: number;
  /** Commands that took effect, and those of them that threw. */
  commands: number;
  errors: number;
  queries: number;
  /** The clusters' time. */
  virtualSeconds: number;
  /** How often each fault was injected, and each rare path reached. */
  readonly counts: Record<string, number>;
  /** Of all events of the last run. The same options give the same digest. */
  digest: string;
}

/** A run of {@link simulate} has broken a rule. The message explains it. */
export class MachineFailure extends Error {
  override readonly name = "MachineFailure";
  /** The seed of the run: with `runs: 1`, it repeats it. */
  readonly seed: number;
  /** Such as "determinism", "agreement" or `invariant "money is conserved"`. */
  readonly rule: string;

  constructor({ rule, seed }: Failure, message: string) {
    super(message);
    this.rule = rule;
    this.seed = seed;
  }
}

/** A failing run, shrunk. It is plain data, so a worker can send it. */
export interface Failure {
  readonly seed: number;
  readonly rule: string;
  readonly explanation: string;
  readonly file: FailureFile;
}

/**
 * Runs replicas of a machine in virtual time, under faults of the network, the disks, the processes and the clocks. It checks that
 * all members agree, that every call is linearizable and takes effect once, and that the invariants hold.
 * @returns what the runs have done
 * @throws {MachineFailure} that explains the smallest failing run it found
 * @example
 * test("no money is lost", () =>
 *   simulate(bank, {
 *     generate: { transfer: (random) => ({ from: random.pick(NAMES), to: random.pick(NAMES), amount: random.below(500) }) },
 *     invariants: { "money is conserved": (state) => sum(state.accounts.values()) === 1000 },
 *   }));
 */
export async function simulate<State, C, Q>(
  machine: Machine<State, C, Q>,
  options: NoInfer<SimulateOptions<State, C, Q>>,
): Promise<SimulationSummary> {
  const simulation = checkSimulation(machine as Machine, options as SimulateOptions);
  const { seconds = Number.POSITIVE_INFINITY, seed = 1 } = options;
  const deadline = performance.now() + seconds * 1000;
  const summary = emptySummary();
  let missing = [...simulation.faults.keys()];
  do {
    const { runs } = summary;
    const isDirected = runs >= UNDIRECTED_RUNS && runs < MAX_DEFAULT_RUNS && missing.length > 0;
    const focus = isDirected ? missing[runs % missing.length] : undefined;
    const failure = await runSeed(simulation, seedOfRun(seed, runs, focus), summary);
    if (failure !== undefined) throw new MachineFailure(failure, messageOf(failure));
    missing = missing.filter((fault) => summary.counts[fault] === undefined);
  } while (summary.runs < runLimit(options as SimulateOptions, missing.length > 0) && performance.now() < deadline);
  return summary;
}

/** By default, a simulation goes on until every kind of fault has occurred. A list of faults may name one that cannot occur. */
function runLimit({ faults, members, runs, seconds }: SimulateOptions, lacksFaults: boolean): number {
  if (runs !== undefined || seconds !== undefined) return runs ?? Number.POSITIVE_INFINITY;
  const canHaveAll = (faults ?? "all") === "all" && (members === undefined || members >= MIN_MEMBERS_FOR_ALL_FAULTS);
  return lacksFaults && canHaveAll ? MAX_DEFAULT_RUNS : DEFAULT_RUNS;
}

export function emptySummary(): SimulationSummary {
  return { runs: 0, commands: 0, errors: 0, queries: 0, virtualSeconds: 0, counts: {}, digest: "" };
}

/** Does the run of a seed, and adds it to a summary. */
export async function runSeed(
  simulation: Simulation,
  seed: number,
  summary: SimulationSummary,
): Promise<Failure | undefined> {
  // A run lets nothing else happen in the process. Between two, the test runner's timers and messages can.
  await setImmediate();
  const result = await runPlan(simulation, drawPlan(simulation, seed));
  addRun(summary, result);
  if (result.finding === undefined) return undefined;
  const shrunk = await shrinkRun(simulation, result);
  const finding = shrunk.finding as Finding;
  const { name } = simulation.machine;
  return {
    seed,
    rule: finding.rule,
    explanation: explain(name, finding, shrunk),
    file: failureFileOf(name, finding, shrunk),
  };
}

function addRun(summary: SimulationSummary, { counts, digest, history, queries, virtualMs }: RunResult): void {
  const errors = history.commands.filter(({ outcome }) => "error" in outcome).length;
  addSummary(summary, {
    runs: 1,
    commands: history.commands.length,
    errors,
    queries,
    virtualSeconds: virtualMs / 1000,
    counts,
    digest,
  });
}

export function addSummary(sum: SimulationSummary, more: SimulationSummary): SimulationSummary {
  for (const field of ["runs", "commands", "errors", "queries", "virtualSeconds"] as const) sum[field] += more[field];
  for (const [name, count] of Object.entries(more.counts))
    if (count > 0) sum.counts[name] = (sum.counts[name] ?? 0) + count;
  sum.digest = more.digest;
  return sum;
}

/**
 * Writes the file for the explorer.
 * @returns its path; undefined if it cannot be written, which must not hide the failure
 */
export function writeFailure({ file, seed }: Failure, directory: string): string | undefined {
  const path = join(directory, `metalraft-${file.machine.replace(/[^\w-]/g, "_")}-${seed}.json`);
  try {
    writeFileSync(path, JSON.stringify(file));
    return path;
  } catch {
    return undefined;
  }
}

function messageOf(failure: Failure): string {
  const path = writeFailure(failure, tmpdir());
  const explorer =
    path === undefined
      ? []
      : [`To see each member's state at each step: npx metalraft sim --failure ${shellWord(path)}`];
  return [
    failure.explanation,
    "",
    ...explorer,
    `To repeat it: simulate(machine, { ...options, seed: ${failure.seed}, runs: 1 })`,
  ].join("\n");
}
