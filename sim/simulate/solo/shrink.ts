/** Makes a failing solo run as small as possible: fewer steps, simpler inputs, and less time between the steps. */

import { runSearchAsync, type Search } from "../../base/delta-debugging.js";
import type { Call } from "../calls.js";
import { findCause } from "../checks/cause.js";
import type { Finding } from "../checks/finding.js";
import { findSharedObject, SHARING_RULE } from "../checks/shared-objects.js";
import { EPOCH } from "../environment/environment.js";
import { startStopwatch } from "../environment/real-time.js";
import { formatDuration } from "../failure-file.js";
import { InputShrinker } from "../inputs/shrinker.js";
import type { Simulation } from "../options.js";
import { type FailedRun, withOriginal } from "../report.js";
import { PACES } from "./pace.js";
import { describeSolo } from "./report.js";
import { type Mode, runSolo, type SoloResult } from "./run.js";
import { ListedSteps, PunctualSteps } from "./sources.js";
import { SETUP_INDEX, type SoloStep } from "./steps.js";

/** The budget for shrinking, as the cost of all replays together. A time limit only bounds a slow machine. */
const MAX_COST = 1_000_000;
const MAX_MS = 10_000;
const MAX_PAIRED = 24;

interface Candidate {
  readonly steps: readonly SoloStep[];
  readonly rule: string | null;
  /** The result of running the candidate; undefined before it has run. */
  readonly result?: SoloResult;
}

export function audit(simulation: Simulation, steps: readonly SoloStep[]): Promise<SoloResult> {
  return runSolo(simulation, new ListedSteps(steps), "audit");
}

/**
 * Shrinks a failing run in its own mode, which is cheap. An audit of the rest then decides which rule is broken first.
 * @returns undefined if the audit clears a fast run
 */
export async function explainSolo(
  simulation: Simulation,
  failed: SoloResult,
  mode: Mode,
): Promise<FailedRun | undefined> {
  const sharedObject = findSharedObject(failed.finding as Finding, failed.liveStates);
  if (sharedObject !== undefined && simulation.sharedObject === undefined) {
    const stricter = { ...simulation, sharedObject };
    const again = await audit(stricter, failed.steps);
    if (again.finding?.rule === SHARING_RULE) return explainSolo(stricter, again, "audit");
  }
  const run = await reportShrunk(simulation, failed, mode);
  return run && withOriginal(run, failed.finding as Finding);
}

async function reportShrunk(simulation: Simulation, failed: SoloResult, mode: Mode): Promise<FailedRun | undefined> {
  const { isCutShort, shrunk } = await shrink(simulation, failed, mode);
  const audited = mode === "audit" ? shrunk : await audit(simulation, shrunk.steps);
  // A disagreement has happened, even if a variable of the module keeps it from happening again.
  if (audited.finding === undefined) return mode === "fast" ? undefined : reportSolo(simulation, shrunk, isCutShort);
  if (audited.finding.rule !== shrunk.finding?.rule) return explainSolo(simulation, audited, "audit");
  return reportSolo(simulation, audited, isCutShort);
}

export async function reportSolo(simulation: Simulation, failed: SoloResult, isCutShort = false): Promise<FailedRun> {
  const finding = await findCause(simulation, failed.finding as Finding, (varied) => audit(varied, failed.steps));
  const text = finding.text + (await noteOfLateTimer(simulation, failed));
  return { ...describeSolo(simulation, failed), finding: { ...finding, text }, isCutShort };
}

/** A note for a failure that does not occur with punctual timers; otherwise empty. */
async function noteOfLateTimer(simulation: Simulation, { finding, steps }: SoloResult): Promise<string> {
  if (simulation.machine.due === undefined || !/^(invariant|errors)/.test(finding?.rule ?? "")) return "";
  const punctual = new PunctualSteps(steps);
  const replay = await runSolo(simulation, punctual, "audit").catch(() => undefined);
  if (replay === undefined || replay.finding !== undefined || punctual.late === undefined) return "";
  const { ms, name } = punctual.late;
  const lateness = ms === 0 ? "is due, and a call comes first" : `is ${formatDuration(ms)} late`;
  return `\n  The timer "${name}" ${lateness}. That can happen, as during an election. With punctual timers, these calls pass.`;
}

async function shrink(simulation: Simulation, failed: SoloResult, mode: Mode) {
  const shrinker = new SoloShrinker(candidateOf(failed), { maxCost: MAX_COST, maxPaired: MAX_PAIRED });
  const elapsed = startStopwatch();
  await runSearchAsync(shrinker.search(), async ({ steps }) => {
    // A generator may throw for a past that only shrinking makes.
    const result = await runSolo(simulation, new ListedSteps(steps), mode).catch(() => undefined);
    const cost = elapsed() > MAX_MS ? MAX_COST : (result?.cost ?? steps.length);
    return { trace: result === undefined ? { steps, rule: null } : candidateOf(result), cost };
  });
  return { shrunk: shrinker.result.trace.result ?? failed, isCutShort: shrinker.isCutShort };
}

function candidateOf(result: SoloResult): Candidate {
  return { steps: result.steps, rule: result.finding?.rule ?? null, result };
}

class SoloShrinker extends InputShrinker<Candidate, SoloStep> {
  *search(): Search<Candidate> {
    const nameOf = (step: SoloStep) => this.callOf(step)?.name;
    for (const name of new Set(this.trace.steps.map(nameOf))) yield* this.leaveOut((step) => nameOf(step) !== name);
    yield* this.#simplifyContexts();
    yield* this.leaveOutPieces();
    do {
      while (yield* this.leaveOutPairs()) yield* this.leaveOutNeedless();
      yield* this.simplifyInputs();
    } while (!this.isSpent && (yield* this.leaveOutNeedless()));
    yield* this.#simplifyContexts();
    for (let at = 1; at < this.length; at++) yield* this.#shortenGap(at);
  }

  protected partsOf({ steps }: Candidate): readonly SoloStep[] {
    return steps;
  }

  protected withParts(steps: readonly SoloStep[]): Candidate {
    return { steps, rule: null };
  }

  protected callOf(step: SoloStep): Call | undefined {
    return step.kind === "upgrade" ? undefined : step;
  }

  /** Tries the times, indexes and seeds that an example has by default. */
  *#simplifyContexts(): Search<Candidate> {
    const start = this.trace.steps[0]?.now ?? EPOCH;
    if (!(yield* this.#change(() => ({ now: EPOCH }))))
      yield* this.#change(({ now }) => ({ now: now - start + EPOCH }));
    yield* this.#change((_, at) => ({ index: SETUP_INDEX + 1 + at }));
    yield* this.#change((_, at) => ({ seed: at }));
  }

  /** Tries to shorten the time before a step: to none, and then to round times. */
  *#shortenGap(position: number): Search<Candidate> {
    const { steps } = this.trace;
    const gap = (steps[position]?.now ?? 0) - (steps[position - 1]?.now ?? 0);
    for (const ms of [0, ...PACES].filter((pace) => pace < gap))
      if (yield* this.#change(({ now }, at) => ({ now: at < position ? now : now - gap + ms }))) return;
  }

  #change(
    change: (step: SoloStep, at: number) => { now?: number; index?: number; seed?: number },
  ): Search<Candidate, boolean> {
    return this.accepts(this.withParts(this.trace.steps.map((step, at) => ({ ...step, ...change(step, at) }))));
  }
}
