/** Draws solo runs within a budget, and decides which of them are worth a comparison of members. */

import { Random } from "../../base/random.js";
import { showOutcome } from "../checks/agreement.js";
import { noteRead } from "../checks/unchecked-reads.js";
import { Heartbeat } from "../environment/heartbeat.js";
import { startStopwatch } from "../environment/real-time.js";
import { isConnection } from "../environment/sqlite.js";
import type { Simulation } from "../options.js";
import type { FailedRun } from "../report.js";
import { countOutcome, type SimulationSummary } from "../summary.js";
import { IsolatedMembers } from "./isolated/members.js";
import { SoloMember } from "./member.js";
import { describeSolo } from "./report.js";
import { type Mode, runSolo, type SoloResult } from "./run.js";
import { audit, explainSolo, reportSolo } from "./shrink.js";
import { DrawnSteps, ListedSteps, type StepSource } from "./sources.js";
import type { SoloStep } from "./steps.js";

/** Up to this cost, all runs compare members. Later, a variable of the module may have stopped changing. */
const EARLY_COST = 20_000;
/** After the early runs, comparisons of members take at most this fraction of the cost. */
const COMPARED_SHARE = 0.4;
/** The share of the cost, and the steps of a run, for comparing SQLite's orders of rows. Each costs five fast runs. */
const ROW_ORDER = { share: 0.1, steps: 64 };
const RUNS_PER_TAG_CHECK = 3;
/** A compared run takes its steps at least this many times, and only the first time can be cut short. */
const PASSES_PER_COMPARISON = 3;

/** The number of first errors of each kind that are checked for a change of the state. Later ones rarely are. */
const WATCHED_ERRORS = 4;
/** The most kinds of errors that are told apart. With more, the messages probably differ only in their inputs. */
const MAX_ERROR_KINDS = 16;

export class SoloSearch {
  /** Whether the machine's store is SQLite. Known after {@link prepare}. */
  isSqlite = false;
  /** The reads that have been seen: each handler, with each source that it has read. */
  readonly #knownReads = new Set<string>();
  /** How often each kind of error was thrown. */
  readonly #errors = new Map<string, number>();
  /** Set after a false alarm in a fast run with real files, because a condition changes the state that it gets. */
  #needsAudits = false;
  readonly #isolated: IsolatedMembers | undefined;
  /** Set when the time limit has ended a run or the search. */
  #isLate = false;
  #runs = 0;
  #cost = 0;
  #comparedCost = 0;

  constructor(private simulation: Simulation) {
    this.#isolated = simulation.machineFile && new IsolatedMembers(simulation, simulation.machineFile);
  }

  /** Reads the initial state of each version, for the inputs of all runs. */
  async prepare(): Promise<void> {
    const { simulation } = this;
    const { initialValues, machine, previous } = simulation;
    let isTransient = false;
    for (const code of (machine.inputs ?? machine.caller ?? machine.isDurable)
      ? new Set([previous ?? machine, machine])
      : []) {
      const member = new SoloMember(simulation, 1, code, false, (read) => noteRead(simulation, read));
      try {
        await member.start();
        this.isSqlite = member.store.isSqlite;
        initialValues.add(await (isConnection(member.store.state) ? member.contents() : member.view()));
        isTransient = code === machine && (await member.store.canBeTransient(code));
      } catch {
        // The first run meets the same error, and explains it.
      } finally {
        await member.store.discard();
      }
    }
    this.simulation = { ...simulation, isTransient };
  }

  async runExample(steps: readonly SoloStep[], seed: number): Promise<FailedRun | undefined> {
    const result = await audit(this.simulation, steps);
    this.#isolated?.add(seed, result);
    return result.finding && reportSolo(this.simulation, result);
  }

  /** Whether time, and not cost, has ended the last search. */
  get isLate(): boolean {
    return this.#isLate;
  }

  /**
   * Draws solo runs until one fails or the budget is spent.
   * @param seed also that of the first run
   * @param budget `ms` can end the search, but changes no decision before that. So the runs are the same everywhere.
   */
  async search(
    seed: number,
    budget: { readonly cost: number; readonly ms: number },
    totals: SimulationSummary,
  ): Promise<{ readonly seed: number; readonly run: FailedRun } | undefined> {
    const { generated, machine } = this.simulation;
    const hasCalls = generated.length > 0 || machine.due !== undefined;
    const [seeds, elapsed, end] = [new Random(seed), startStopwatch(), this.#cost + budget.cost];
    this.#isLate = false;
    for (let next = seed; ; next = seeds.next()) {
      const start = elapsed();
      const limit = start + (budget.ms - start) / (this.#mode === "fast" ? 1 : PASSES_PER_COMPARISON);
      const run = await this.#try(next, () => (this.#isLate ||= elapsed() > limit), totals);
      if (run !== undefined) return { seed: next, run };
      if (!hasCalls || this.#cost >= end) break;
      this.#isLate ||= elapsed() > budget.ms;
      if (this.#isLate) break;
    }
    const found = await this.#isolated?.check();
    if (found === undefined) return undefined;
    const { calls, finding } = found;
    const description = describeSolo(this.simulation, await audit(this.simulation, calls), 2);
    return { seed: found.seed, run: { ...description, finding, isCutShort: calls.length > 2 } };
  }

  get #mode(): Mode {
    if (this.#needsAudits) return "audit";
    return this.#cost < EARLY_COST && !this.isSqlite ? "compared" : "fast";
  }

  async #try(seed: number, isLate: () => boolean, totals: SimulationSummary): Promise<FailedRun | undefined> {
    const { isSqlite, simulation } = this;
    Heartbeat.own?.noteRun(seed);
    if (isSqlite && this.#runs === 0) {
      // The first comparison must come before a fast run has filled the module's variables.
      const start = await this.#run(new DrawnSteps(simulation, seed, (steps) => steps >= ROW_ORDER.steps), "compared");
      if (start.finding !== undefined) return explainSolo(simulation, start, "compared");
    }
    let mode = this.#mode;
    let result = await this.#run(
      new DrawnSteps(simulation, seed, isLate, this.#runs++ % RUNS_PER_TAG_CHECK !== 0),
      mode,
    );
    this.#isolated?.add(seed, result);
    totals.soloRuns++;
    for (const { effect, step } of result.taken) {
      if (step?.kind !== "command") continue;
      totals.soloCommands++;
      countOutcome(totals, step, effect.outcome);
    }
    const replay = result.finding === undefined ? this.#replayOf(result, mode) : undefined;
    if (replay !== undefined) {
      mode = replay.mode;
      result = await this.#run(new ListedSteps(result.steps.slice(0, replay.length)), mode, replay.watched);
    }
    if (result.finding === undefined) return undefined;
    const failed = await explainSolo(simulation, result, mode);
    if (simulation.isTransient === true) this.simulation = { ...simulation, isTransient: false };
    else this.#needsAudits = true;
    return failed;
  }

  async #run(source: StepSource, mode: Mode, watched?: ReadonlySet<number>): Promise<SoloResult> {
    const result = await runSolo(this.simulation, source, mode, watched);
    this.#cost += result.cost;
    if (mode === "compared" || watched !== undefined) this.#comparedCost += result.cost;
    return result;
  }

  /** Whether and how a run that has passed is repeated, for the checks that its mode lacks. */
  #replayOf(result: SoloResult, mode: Mode): { mode: Mode; length?: number; watched?: Set<number> } | undefined {
    if (mode !== "fast") return mode === "compared" ? { mode: "fast" } : undefined;
    const watched = this.simulation.machine.isAtomic === true ? new Set<number>() : this.#errorsToWatch(result);
    const compared = this.#stepsToCompare(result);
    if (compared === 0 && watched.size === 0) return undefined;
    const last = result.steps.findLastIndex((step) => step.kind === "upgrade" || watched.has(step.id));
    return { mode: compared > 0 ? "compared" : "fast", length: Math.max(compared, last + 1), watched };
  }

  /** The ids of commands that threw and that a replay watches, because a fast run does not know the state before. */
  #errorsToWatch({ taken }: SoloResult): Set<number> {
    const watched = new Set<number>();
    if (this.#errors.size > MAX_ERROR_KINDS && this.#comparedCost > COMPARED_SHARE * this.#cost) return watched;
    for (const { effect, step } of taken) {
      if (step?.kind !== "command" || "result" in effect.outcome) continue;
      // The rest of a message may quote the input.
      const kind = `${step.name} ${showOutcome(effect.outcome).replace(/\d+/g, "").split(" ", 4).join()}`;
      const count = (this.#errors.get(kind) ?? 0) + 1;
      this.#errors.set(kind, count);
      if (count <= WATCHED_ERRORS || Number.isInteger(Math.log2(count) / 2)) watched.add(step.id);
    }
    return watched;
  }

  /** How many steps of a run are compared among members. A read on a rare path is always worth a comparison. */
  #stepsToCompare({ taken }: SoloResult): number {
    let lastNewRead = -1;
    let mayDiffer = false;
    for (const [at, { effect, step }] of taken.entries()) {
      const known = this.#knownReads.size;
      mayDiffer ||=
        step?.kind === "upgrade" || effect.reads.some(({ aspect }) => aspect !== "rowOrder" || !this.isSqlite);
      for (const { caller, source } of effect.reads) this.#knownReads.add(`${caller} ${source} ${effect.reads.length}`);
      if (this.#knownReads.size > known) lastNewRead = at;
    }
    const share = mayDiffer ? COMPARED_SHARE : this.isSqlite ? ROW_ORDER.share : 0;
    if (lastNewRead < 0 && this.#comparedCost >= share * this.#cost) return 0;
    return mayDiffer ? taken.length : Math.max(lastNewRead, ROW_ORDER.steps);
  }
}
