/** `simulate`: a machine in the deterministic simulator, alone and then as a cluster, run after run, until one fails. */

import { tmpdir } from "node:os";
import { shellWord } from "../../host/base/text.js";
import { warn } from "../../host/base/warning.js";
import type { Machine } from "../../host/machine/machine.js";
import type { GivenOptions, SimulateOptions } from "./api.js";
import { resolveBundles } from "./bundles.js";
import { watchModuleVariables } from "./checks/module-variables.js";
import { warningsOf } from "./checks/warnings.js";
import { AIMS, seedOfRun } from "./cluster/focus.js";
import { realTime } from "./environment/real-time.js";
import { type Failure, failureOfCoverage, writeFailure } from "./failure.js";
import { checkSimulation, type Simulation } from "./options.js";
import { DEFAULT_RUNS, Search } from "./search.js";
import { emptySummary, type SimulationSummary } from "./summary.js";

const DEFAULT_SEED = 1;
/** The number of first runs that are left to chance. Later ones focus on faults that have not occurred yet. */
const UNDIRECTED_RUNS = 10;
/** The smallest cluster that can have every kind of fault. */
const MIN_MEMBERS_FOR_ALL_FAULTS = 3;
/** The most cluster runs without a limit from the user: far more than any seed needs to meet every kind of fault. */
const MAX_DEFAULT_RUNS = 200;

/** A run of {@link simulate} has broken a rule. The message explains it. */
export class MachineFailure extends Error {
  override readonly name = "MachineFailure";
  /** The seed of the failing run. Pass it with `runs: 1` to reproduce the failure. */
  readonly seed: number;
  /** The rule that was broken, such as "determinism", "agreement" or `invariant "money is conserved"`. */
  readonly rule: string;

  constructor({ rule, seed }: Failure, message: string) {
    super(message);
    this.rule = rule;
    this.seed = seed;
  }
}

/**
 * Tests a machine. Solo runs first try many commands on one copy, to find bugs of logic. Cluster runs then start replicas in virtual time,
 * under faults of the network, the disks, the processes and the clocks. They check that all members agree, and that every call is
 * linearizable and takes effect once. The invariants must hold in both. Inputs come from the machine's schemas, or from `generate`.
 * @returns what the runs have done
 * @throws {MachineFailure} that explains the smallest failing run it found
 * @example
 * test("no money is lost", () =>
 *   simulate(bank, {
 *     invariants: { "money is conserved": (state) => sum(state.accounts.values()) === 1000 },
 *   }));
 */
export async function simulate<State, C, Q, Outside = undefined, Caller = unknown>(
  machine: Machine<State, C, Q, Caller>,
  options: GivenOptions<NoInfer<State>, NoInfer<C>, NoInfer<Q>, Outside, NoInfer<Caller>> = {},
): Promise<SimulationSummary> {
  const [tested, untyped] = await resolveBundles(machine as Machine, options as unknown as SimulateOptions);
  const simulation = checkSimulation(tested, untyped);
  const summary = emptySummary(simulation.machine.commands);
  // Isolated members test the effect of such variables.
  const noteChangedVariables =
    simulation.machineFile === undefined ? await watchModuleVariables(simulation) : undefined;
  let failure = await findFailure(simulation, untyped, summary);
  if (failure === undefined) {
    await noteChangedVariables?.();
    for (const { code, text } of warningsOf(simulation.coverage, summary)) {
      summary.warnings.push(text);
      warn(code, `machine "${machine.name}": ${text}`);
    }
    failure = failureOfCoverage(machine.name, options.seed ?? DEFAULT_SEED, simulation.coverage);
  }
  if (failure !== undefined) throw new MachineFailure(failure, messageOf(failure));
  return summary;
}

async function findFailure(
  simulation: Simulation,
  options: SimulateOptions,
  summary: SimulationSummary,
): Promise<Failure | undefined> {
  const { seconds = Number.POSITIVE_INFINITY, seed = DEFAULT_SEED } = options;
  const deadline = realTime() + seconds * 1000;
  const search = await Search.start(simulation, { runs: options.runs, deadline });
  const early = (await search.runExamples(seed)) ?? (await search.runEarlySolos(seed, summary));
  if (early !== undefined) return early;
  let missing = [...simulation.faults.keys()];
  do {
    const { runs } = summary;
    const isDirected = runs >= UNDIRECTED_RUNS && runs < MAX_DEFAULT_RUNS && missing.length > 0;
    const focus = isDirected ? missing[runs % missing.length] : undefined;
    const aim = simulation.program && AIMS[runs % AIMS.length];
    const failure = await search.run(seedOfRun(seed, runs, focus, aim), summary);
    if (failure !== undefined) return failure;
    missing = missing.filter((fault) => summary.counts[fault] === undefined);
  } while (summary.runs < runLimit(search, options, missing.length > 0) && realTime() < deadline);
  return undefined;
}

/** The number of cluster runs. A long default goes on until every kind of fault has occurred, if all of them can. */
function runLimit({ defaultRuns }: Search, options: SimulateOptions, lacksFaults: boolean): number {
  const { faults, members, runs, seconds } = options;
  if (runs !== undefined || seconds !== undefined) return runs ?? Number.POSITIVE_INFINITY;
  if (defaultRuns < DEFAULT_RUNS.many) return defaultRuns;
  const canHaveAll = (faults ?? "all") === "all" && (members === undefined || members >= MIN_MEMBERS_FOR_ALL_FAULTS);
  return lacksFaults && canHaveAll ? MAX_DEFAULT_RUNS : DEFAULT_RUNS.many;
}

function messageOf(failure: Failure): string {
  if (failure.file === undefined) return failure.explanation;
  const path = writeFailure(failure, tmpdir());
  const explorer =
    path === undefined
      ? []
      : [`To see each member's state at each step: npx metalraft sim --failure ${shellWord(path)}`];
  return [
    failure.explanation,
    ...explorer,
    `To repeat it: simulate(machine, { ...options, seed: ${failure.seed}, runs: 1 })`,
  ].join("\n");
}
