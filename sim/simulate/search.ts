/** The runs of one simulation: examples, solo runs and cluster runs. A test and a worker of the command line both use it. */

import { noteCall, noteWarning } from "./checks/coverage.js";
import { drawPlan, type Plan } from "./cluster/plan.js";
import { runPlan } from "./cluster/run.js";
import { explainCluster, reportCluster } from "./cluster/shrink.js";
import { Heartbeat } from "./environment/heartbeat.js";
import { realTime, startStopwatch, yieldToEventLoop } from "./environment/real-time.js";
import { intercepted } from "./environment/sources.js";
import { noteInvalidCall, readExamples } from "./examples.js";
import { type Failure, failureOf } from "./failure.js";
import type { Simulation } from "./options.js";
import type { FailedRun } from "./report.js";
import { SoloSearch } from "./solo/search.js";
import { addSummary, countOutcome, emptySummary, type SimulationSummary } from "./summary.js";

/**
 * One share of the budget for solo runs. The cost decides, so that a seed gives the same search everywhere. The CPU
 * time only bounds very slow handlers.
 */
const SHARE = { cost: 10_000, ms: 1000 };
/** The cost of a share, by kind of machine. It is lower for slow kinds, so a usual share needs under half its time. */
const SHARE_COSTS = { inMemory: SHARE.cost, wasm: 4000, sqlite: 5000, durable: SHARE.cost };
/** The shares of solo runs before the first cluster run. Of a budget of time, they take at most half. */
const EARLY_SHARES = 20;
/** The default numbers of cluster runs. Only a program, an upgrade or a user's store depends much on their faults. */
export const DEFAULT_RUNS = { sqlite: 1, few: 2, many: 20 };
/** The shares of solo runs that come with each further cluster run that the user asks for. */
const SHARES_PER_RUN = 5;
/** If only time limits a simulation, solo runs get this multiple of the time of cluster runs. */
const SOLO_TIME_RATIO = { few: 3, many: 0.5 };
/** The fewest commands of solo runs that count as a search, by kind of machine: about a twentieth of a usual one. */
const MIN_SOLO_COMMANDS = { inMemory: 10_000, wasm: 1500, sqlite: 1000, durable: 200 };
/** The fewest solo commands on SQLite if time has cut the search short. A slow ORM gets about 1,000: too few. */
const MIN_SQLITE_COMMANDS_IF_CUT_SHORT = 2000;
/** With an upgrade, most time goes to comparisons, so a usual search has fewer commands by this factor. */
const UPGRADE_SLOWDOWN = 4;
const CUT_SHORT =
  "the search was too short, because its limit of CPU time ended it. A faster computer tries more calls, and may " +
  "find more bugs. Make the commands and invariants faster and the state smaller, or set the option seconds";

/** The limits that the user has given. */
export interface Limits {
  readonly runs: number | undefined;
  /** When the simulation must end, on the clock of `realTime`; infinite if there is no limit. */
  readonly deadline: number;
}

export class Search {
  readonly #solo: SoloSearch;
  #clusterRuns = 0;
  #lastClusterMs = 0;
  /** The time that earlier solo searches have left over. A single long run can cost more than a share. */
  #spareMs = 0;

  static async start(simulation: Simulation, limits: Limits): Promise<Search> {
    const search = new Search(simulation, limits);
    await search.#inTurn(() => search.#solo.prepare());
    return search;
  }

  private constructor(
    private readonly simulation: Simulation,
    private readonly limits: Limits,
  ) {
    this.#solo = new SoloSearch(simulation);
  }

  /** The number of cluster runs, unless the user gives a limit. */
  get defaultRuns(): number {
    const { previous, program } = this.simulation;
    return DEFAULT_RUNS[(program ?? previous) ? "many" : this.#solo.isSqlite ? "sqlite" : "few"];
  }

  /** Runs the option `examples`. `seed` is only for a failure to name, because any seed repeats an example. */
  async runExamples(seed: number): Promise<Failure | undefined> {
    const { simulation } = this;
    for (const [at, example] of readExamples(simulation).entries()) {
      const run = await this.#inTurn(async () => {
        if (typeof example !== "number") await noteInvalidCall(simulation, `examples[${at}]`, example);
        if (Array.isArray(example)) return this.#solo.runExample(example, seed);
        return this.#runCluster(typeof example === "number" ? drawPlan(simulation, example) : example, emptySummary());
      });
      if (run !== undefined)
        return failureOf(simulation.machine.name, seed, { ...run, setting: `${run.setting}, in examples[${at}]` });
    }
    return undefined;
  }

  async runEarlySolos(seed: number, summary: SimulationSummary): Promise<Failure | undefined> {
    const { coverage, generated } = this.simulation;
    // A single run is meant to repeat a failure.
    const isRepeat = this.limits.runs === 1;
    const budget = { ...this.#shares(EARLY_SHARES), ...(isRepeat && { cost: SHARE.cost }) };
    const failure = await this.#runSolos(seed, budget, summary);
    if ((!isRepeat || summary.isSoloCutShort) && generated.some(({ kind }) => kind === "command"))
      coverage.minSoloCommands =
        this.#minSoloCommands(summary.isSoloCutShort && !isRepeat) / (isRepeat ? EARLY_SHARES : 1);
    return failure;
  }

  /** Does the solo runs and the cluster run of a seed. */
  async run(seed: number, summary: SimulationSummary): Promise<Failure | undefined> {
    const budget = this.#soloBudget(++this.#clusterRuns);
    const failure = budget && (await this.#runSolos(seed, budget, summary));
    if (failure !== undefined) return failure;
    const start = realTime();
    Heartbeat.own?.noteRun(seed);
    const run = await this.#inTurn(() => this.#runCluster(drawPlan(this.simulation, seed), summary));
    this.#lastClusterMs = realTime() - start;
    return run && failureOf(this.simulation.machine.name, seed, run);
  }

  /** The budget of the solo runs before a cluster run, whose number counts from 1; undefined for none. */
  #soloBudget(run: number): typeof SHARE | undefined {
    const { deadline, runs } = this.limits;
    if (runs !== undefined) return run > DEFAULT_RUNS.few ? this.#shares(SHARES_PER_RUN) : undefined;
    if (!Number.isFinite(deadline)) return run > DEFAULT_RUNS.many ? this.#shares(1) : undefined;
    const ratio = SOLO_TIME_RATIO[this.defaultRuns === DEFAULT_RUNS.many ? "many" : "few"];
    return run > 1 ? { cost: Number.POSITIVE_INFINITY, ms: ratio * this.#lastClusterMs } : undefined;
  }

  #minSoloCommands(isCutShort: boolean): number {
    if (isCutShort && this.#solo.isSqlite) return MIN_SQLITE_COMMANDS_IF_CUT_SHORT;
    return MIN_SOLO_COMMANDS[this.#kind] / (this.simulation.previous === undefined ? 1 : UPGRADE_SLOWDOWN);
  }

  get #kind(): keyof typeof SHARE_COSTS {
    const { machine } = this.simulation;
    if (machine.isDurable === true) return this.#solo.isSqlite ? "sqlite" : "durable";
    return "program" in machine ? "wasm" : "inMemory";
  }

  #shares(count: number): typeof SHARE {
    return { cost: count * SHARE_COSTS[this.#kind], ms: count * SHARE.ms };
  }

  async #runSolos(seed: number, budget: typeof SHARE, summary: SimulationSummary): Promise<Failure | undefined> {
    const { deadline, runs } = this.limits;
    const [hasCostLimit, elapsed] = [Number.isFinite(budget.cost), startStopwatch()];
    const bound = budget.ms + (hasCostLimit ? this.#spareMs : 0);
    const ms = Math.min(bound, (deadline - realTime()) / 2);
    const found = await this.#inTurn(() => this.#solo.search(seed, { ...budget, ms }, summary));
    this.#spareMs = Math.max(0, bound - elapsed());
    if (this.#solo.isLate && hasCostLimit) {
      summary.isSoloCutShort = true;
      // With only `seconds`, the user has asked for a search that time ends.
      if (ms === bound && (runs !== undefined || !Number.isFinite(deadline)))
        noteWarning(this.simulation.coverage, "short-search", "", CUT_SHORT);
    }
    return found && failureOf(this.simulation.machine.name, found.seed, found.run);
  }

  async #runCluster(plan: Plan, summary: SimulationSummary): Promise<FailedRun | undefined> {
    const result = await runPlan(this.simulation, plan);
    const { completions, counts, digest, finding, history, virtualMs } = result;
    addSummary(summary, {
      ...emptySummary(),
      runs: 1,
      commands: history.commands.length,
      errors: history.commands.filter(({ outcome }) => "error" in outcome).length,
      queries: completions.length,
      virtualSeconds: virtualMs / 1000,
      counts,
      digest,
    });
    for (const { call, outcome } of history.commands) countOutcome(summary, call, outcome);
    for (const { call } of [...history.commands, ...completions])
      noteCall(this.simulation.coverage, call.kind, this.simulation.generated);
    // A plan that lists its faults is an example, and has been shrunk already.
    const explain = plan.injections === undefined ? explainCluster : reportCluster;
    return finding && explain(this.simulation, result);
  }

  /** Does a run after a tick of the event loop. The test runner's timers and messages can run only between runs. */
  async #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    await yieldToEventLoop();
    return intercepted(work);
  }
}
