/** The runs of one simulation: examples, solo runs and cluster runs. A test and a worker of the command line both use it. */

import { drawPlan, type Plan } from "./cluster/plan.js";
import { runPlan } from "./cluster/run.js";
import { explainCluster, reportCluster } from "./cluster/shrink.js";
import { yieldToEventLoop } from "./environment/real-time.js";
import { intercepted } from "./environment/sources.js";
import { readExamples } from "./examples.js";
import { type Failure, failureOf } from "./failure.js";
import type { Simulation } from "./options.js";
import type { FailedRun } from "./report.js";
import { SoloSearch } from "./solo/search.js";
import { addSummary, emptySummary, type SimulationSummary } from "./summary.js";

/** Each cluster run brings a share of solo runs. The first shares are all spent before the first cluster run. */
const SHARE = { cost: 10_000, ms: 125 };
const EARLY_SHARES = 20;
/** Of a budget of time, the early shares take at most this part. */
const EARLY_PART = 0.5;

export class Search {
  readonly #solo: SoloSearch;
  #clusterRuns = 0;

  constructor(private readonly simulation: Simulation) {
    this.#solo = new SoloSearch(simulation);
  }

  /** @param seed the one that a failure names; any seed repeats an example */
  async runExamples(seed: number): Promise<Failure | undefined> {
    const { simulation } = this;
    for (const [at, example] of readExamples(simulation).entries()) {
      const run = await this.#inTurn(() => {
        if (Array.isArray(example)) return this.#solo.runExample(example, seed);
        return this.#runCluster(typeof example === "number" ? drawPlan(simulation, example) : example, emptySummary());
      });
      if (run !== undefined)
        return failureOf(simulation.machine.name, seed, { ...run, setting: `${run.setting}, in examples[${at}]` });
    }
    return undefined;
  }

  /** @param limits of the whole simulation */
  runEarlySolos(
    seed: number,
    limits: { runs: number; ms: number },
    summary: SimulationSummary,
  ): Promise<Failure | undefined> {
    // A single run is meant to repeat a failure.
    const cost = (limits.runs === 1 ? 1 : EARLY_SHARES) * SHARE.cost;
    return this.#runSolos(seed, { cost, ms: Math.min(limits.ms * EARLY_PART, EARLY_SHARES * SHARE.ms) }, summary);
  }

  /** Does the cluster run of a seed. */
  async run(seed: number, summary: SimulationSummary): Promise<Failure | undefined> {
    const failure = ++this.#clusterRuns > EARLY_SHARES ? await this.#runSolos(seed, SHARE, summary) : undefined;
    if (failure !== undefined) return failure;
    const run = await this.#inTurn(() => this.#runCluster(drawPlan(this.simulation, seed), summary));
    return run && failureOf(this.simulation.machine.name, seed, run);
  }

  async #runSolos(seed: number, budget: typeof SHARE, summary: SimulationSummary): Promise<Failure | undefined> {
    const found = await this.#inTurn(() => this.#solo.search(seed, budget, summary));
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
    // A plan that lists its faults is an example, and has been shrunk already.
    const explain = plan.injections === undefined ? explainCluster : reportCluster;
    return finding && explain(this.simulation, result);
  }

  /** A run lets nothing else happen in the process. Between two, the test runner's timers and messages can. */
  async #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    await yieldToEventLoop();
    return intercepted(work);
  }
}
