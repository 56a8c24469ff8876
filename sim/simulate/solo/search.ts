/** Draws solo runs within a budget, and decides which of them are worth a comparison of members. */

import { Random } from "../../base/random.js";
import { showOutcome } from "../checks/agreement.js";
import { startStopwatch } from "../environment/real-time.js";
import type { Simulation } from "../options.js";
import type { FailedRun } from "../report.js";
import { IsolatedMembers } from "./isolated/members.js";
import { describeSolo } from "./report.js";
import { type Mode, runSolo, type SoloResult } from "./run.js";
import { audit, explainSolo, reportSolo } from "./shrink.js";
import { DrawnSteps, ListedSteps } from "./sources.js";
import type { SoloStep } from "./steps.js";

/** The first runs are all compared, up to this cost. Later, a variable of the module may have stopped changing. */
const EARLY_COST = 20_000;
/** After that, comparisons take at most this part of the cost. */
const COMPARED_SHARE = 0.4;
/** The first run may exceed the time limit by this factor, so that the seed of a failure repeats it on a slower computer. */
const FIRST_RUN_GRACE = 5;

/** The first errors of each kind are checked for a change of the state, and later ones ever more rarely. */
const WATCHED_ERRORS = 4;
/** With more kinds, the messages probably differ only in their inputs. */
const MAX_ERROR_KINDS = 16;

export interface SoloTotals {
  soloRuns: number;
  soloCommands: number;
  isSoloCutShort: boolean;
}

export class SoloSearch {
  /** Each caller, with each source that it has read. */
  readonly #knownReads = new Set<string>();
  /** How often each kind of error was thrown. */
  readonly #errors = new Map<string, number>();
  /** A fast run has raised a false alarm, because a condition changes the state that it gets. */
  #needsAudits = false;
  readonly #isolated: IsolatedMembers | undefined;
  #cost = 0;
  #comparedCost = 0;

  constructor(private readonly simulation: Simulation) {
    this.#isolated = simulation.machineFile && new IsolatedMembers(simulation, simulation.machineFile);
  }

  async runExample(steps: readonly SoloStep[], seed: number): Promise<FailedRun | undefined> {
    const result = await audit(this.simulation, steps);
    this.#isolated?.add(seed, result);
    return result.finding && reportSolo(this.simulation, result);
  }

  /**
   * @param seed also that of the first run
   * @param budget `cost` decides, so the runs are the same everywhere; `ms` only bounds a slow machine
   */
  async search(
    seed: number,
    budget: { readonly cost: number; readonly ms: number },
    totals: SoloTotals,
  ): Promise<{ readonly seed: number; readonly run: FailedRun } | undefined> {
    const { generated, machine } = this.simulation;
    const hasCalls = generated.length > 0 || machine.due !== undefined;
    const [seeds, exceeds, end] = [new Random(seed), startStopwatch(), this.#cost + budget.cost];
    for (let next = seed; ; next = seeds.next()) {
      const limit = budget.ms * (next === seed ? FIRST_RUN_GRACE : 1);
      const run = await this.#try(next, () => exceeds(limit), totals);
      if (run !== undefined) return { seed: next, run };
      if (!hasCalls || this.#cost >= end) break;
      if (!exceeds(budget.ms)) continue;
      totals.isSoloCutShort = true;
      break;
    }
    const found = await this.#isolated?.check();
    if (found === undefined) return undefined;
    const { calls, finding } = found;
    const description = describeSolo(this.simulation, await audit(this.simulation, calls), 2);
    return { seed: found.seed, run: { ...description, finding, isCutShort: calls.length > 2 } };
  }

  async #try(seed: number, isLate: () => boolean, totals: SoloTotals): Promise<FailedRun | undefined> {
    let mode: Mode = this.#needsAudits ? "audit" : this.#cost < EARLY_COST ? "compared" : "fast";
    let result = await runSolo(this.simulation, new DrawnSteps(this.simulation, seed, isLate), mode);
    this.#charge(result, mode);
    this.#isolated?.add(seed, result);
    totals.soloRuns++;
    for (const { kind } of result.steps) if (kind === "command") totals.soloCommands++;
    const watched = mode === "fast" ? this.#errorsToWatch(result) : undefined;
    const isRepeated = mode === "compared" || (mode === "fast" && (this.#isWorthComparing(result) || watched?.size));
    if (result.finding === undefined && isRepeated) {
      mode = mode === "fast" ? "compared" : "fast";
      result = await runSolo(this.simulation, new ListedSteps(result.steps), mode, watched);
      this.#charge(result, mode);
    }
    if (result.finding === undefined) return undefined;
    const failed = await explainSolo(this.simulation, result, mode);
    this.#needsAudits = true;
    return failed;
  }

  #charge({ cost }: SoloResult, mode: Mode): void {
    this.#cost += cost;
    if (mode === "compared") this.#comparedCost += cost;
  }

  /** A fast run does not know the state before a command that throws, so its replay looks at some of them. */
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

  /** Members can differ after a read or an upgrade. A read on a rare path is always worth it. */
  #isWorthComparing({ taken }: SoloResult): boolean {
    const known = this.#knownReads.size;
    let mayDiffer = false;
    for (const { effect, step } of taken) {
      mayDiffer ||= effect.reads.length > 0 || step?.kind === "upgrade";
      for (const { caller, source } of effect.reads) this.#knownReads.add(`${caller} ${source} ${effect.reads.length}`);
    }
    return this.#knownReads.size > known || (mayDiffer && this.#comparedCost < COMPARED_SHARE * this.#cost);
  }
}
