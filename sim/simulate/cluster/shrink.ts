/** Makes a failing run as small as possible: first without faults, then with fewer kinds of them, then step by step. */

import { DeltaDebugging, runSearchAsync, type Search } from "../../base/delta-debugging.js";
import type { Injection } from "../../host-world/kernel/script.js";
import { findSharedObject, SHARING_RULE } from "../checks/shared-objects.js";
import type { Simulation } from "../options.js";
import { FIRST_CALL, isCall, type Plan, type Step } from "./plan.js";
import { type RunResult, runPlan } from "./run.js";

/** Events of all replays together: some seconds. */
const MAX_EVENTS = 300_000;
/** The cost of a replay besides its events, in events. */
const REPLAY_COST = 100;
/** The cost of a store's call, which uses real files, in events. */
const STORE_CALL_COST = 10;
const MAX_PAIRED = 8;
/** Time between two steps in which a healthy cluster completes the first, in ms. */
const SPACING = 10;
/** Commands in a batch. A shared variable shows only if a batch reads it before it sets it, so several borders are tried. */
const SMALL_BATCHES = [2, 3, 4, 5];

interface Candidate {
  readonly plan: Required<Plan>;
  readonly rule: string | null;
  /** Undefined before it has run. */
  readonly result?: RunResult;
}

type Part = Step | Injection;

export async function shrinkRun(simulation: Simulation, failed: RunResult): Promise<RunResult> {
  const states = new Map(failed.moments.map(({ live, member }) => [member, live]));
  const sharedObject = failed.finding && findSharedObject(failed.finding, [...states.values()]);
  if (sharedObject === undefined) return shrink(simulation, failed);
  const stricter = { ...simulation, sharedObject };
  const again = await runPlan(stricter, failed.plan);
  return again.finding?.rule === SHARING_RULE ? shrink(stricter, again) : shrink(simulation, failed);
}

async function shrink(simulation: Simulation, failed: RunResult): Promise<RunResult> {
  const shrinker = new Shrinker(candidateOf(failed), { maxCost: MAX_EVENTS, maxPaired: MAX_PAIRED });
  await runSearchAsync(shrinker.search(), async ({ plan }) => {
    const result = await runPlan(simulation, plan);
    return { trace: candidateOf(result), cost: result.events + result.storeCalls * STORE_CALL_COST + REPLAY_COST };
  });
  return shrinker.result.trace.result ?? failed;
}

function candidateOf(result: RunResult): Candidate {
  return { plan: result.plan, rule: result.finding?.rule ?? null, result };
}

class Shrinker extends DeltaDebugging<Candidate, Part> {
  *search(): Search<Candidate> {
    yield* this.#withoutFaults();
    for (const kind of new Set(this.partsOf(this.trace).map(kindOf)))
      yield* this.leaveOut((part) => kindOf(part) !== kind);
    // A snapshot after every entry needs no commands that only fill the log.
    if (this.trace.plan.settings.snapshotEntries > 0 && !(yield* this.#withSnapshots(0))) yield* this.#withSnapshots(1);
    do yield* this.leaveOutPieces();
    while (!this.isSpent && ((yield* this.leaveOutNeedless()) || (yield* this.leaveOutPairs())));
    yield* this.#withoutFaults();
    yield* this.leaveOutNeedless();
    if (this.trace.plan.settings.snapshotEntries > 0) yield* this.#withSnapshots(0);
  }

  protected partsOf({ plan }: Candidate): readonly Part[] {
    return [...plan.steps, ...plan.injections].sort((one, other) => msOf(one) - msOf(other));
  }

  protected withParts(parts: readonly Part[]): Candidate {
    const steps = parts.filter((part): part is Step => "kind" in part);
    const injections = parts.filter((part): part is Injection => "fault" in part);
    // A fault in a message or a disk call comes when that does, which may be later than it did.
    const duration = injections.length > 0 ? this.trace.plan.duration : (steps.at(-1)?.at ?? 0);
    const padding = injections.length > 0 ? this.trace.plan.padding : 0;
    return { plan: { ...this.trace.plan, steps, injections, duration, padding }, rule: null };
  }

  /** Tries the commands one after the other in the order of the log, with their times of day, and then the queries too. */
  *#withoutFaults(): Search<Candidate> {
    const { plan, result } = this.trace;
    const applied = result?.history.commands ?? [];
    const others = plan.steps.filter((step) => step.kind === "query" || step.kind === "upgrade");
    const inOrder = [...applied.map(({ call }) => call), ...others];
    const spaced = inOrder.map((step, at) => ({
      ...step,
      at: FIRST_CALL + at * SPACING,
      ...(isCall(step) && { member: 0 }),
    }));
    if (yield* this.accepts(this.withParts(spaced))) return;
    // The machine's deadlines may have to pass.
    let skew = 0;
    const timed = spaced.flatMap((step, at): Step[] => {
      const ms = (applied[at]?.now ?? 0) - (applied[0]?.now ?? 0) - at * SPACING - skew;
      if (at >= applied.length || ms <= 0) return [step];
      skew += ms;
      return [{ kind: "clock", at: step.at - 1, member: 0, ms }, step];
    });
    if (plan.injections.length === 0) return;
    if (yield* this.accepts(this.withParts(plan.steps))) return;
    if (yield* this.accepts(this.withParts(timed), timed.length)) return;
    // In a batch, the leader is ahead of the others, which shows a variable that they share.
    for (const size of [spaced.length, ...SMALL_BATCHES]) {
      const batched = spaced.map((step, at) => ({ ...step, at: FIRST_CALL + Math.floor(at / size) * SPACING }));
      if (yield* this.accepts(this.withParts(batched))) return;
    }
  }

  *#withSnapshots(snapshotEntries: number): Search<Candidate, boolean> {
    const { plan } = this.trace;
    return yield* this.accepts({ plan: { ...plan, settings: { ...plan.settings, snapshotEntries } }, rule: null });
  }
}

function kindOf(part: Part): string {
  if ("fault" in part) return part.fault;
  return isCall(part) ? `${part.kind} ${part.name}` : part.kind;
}

/** When a part happens, in ms. */
export function msOf(part: Part): number {
  return "fault" in part ? part.at / 1000 : part.at;
}
