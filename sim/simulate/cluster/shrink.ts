/**
 * Makes a failing cluster run as small as possible. A failure that needs no cluster becomes a solo run. Any other is tried without faults,
 * with fewer members and kinds of faults, and then step by step.
 */

import { runSearchAsync, type Search } from "../../base/delta-debugging.js";
import type { Injection } from "../../host-world/kernel/script.js";
import type { Call } from "../calls.js";
import { findCause } from "../checks/cause.js";
import type { Finding } from "../checks/finding.js";
import { findSharedObject, SHARING_RULE } from "../checks/shared-objects.js";
import { EPOCH } from "../environment/environment.js";
import { sourceOf } from "../examples.js";
import { InputShrinker } from "../inputs/shrinker.js";
import type { Simulation } from "../options.js";
import { type FailedRun, withOriginal } from "../report.js";
import { audit, explainSolo } from "../solo/shrink.js";
import { SETUP_INDEX, type SoloStep } from "../solo/steps.js";
import { exampleOfPlan, planOfExample } from "./example.js";
import { type ClientCall, FIRST_CALL, isCall, msOf, type Plan, type Step } from "./plan.js";
import { describeCluster } from "./report.js";
import { type RunResult, runPlan } from "./run.js";

/** The budget for shrinking, in events of all replays together: some seconds. */
const MAX_EVENTS = 300_000;
/** The cost of a replay besides its events, in events. */
const REPLAY_COST = 100;
/** The cost of a durable store's call, which uses real files, counted in simulated events. */
const STORE_CALL_COST = 10;
const MAX_PAIRED = 8;
/** The ms between two steps of a shrunk run, which let a healthy cluster complete the first. */
const SPACING = 10;
/** The batch sizes to try, in commands. A shared variable shows only if a batch reads it before it sets it. */
const SMALL_BATCHES = [2, 3, 4, 5];
/** How many periods of extra time at a run's end are tried, before all of them are. */
const SHORT_OVERTIMES = [0, 3];
const FIRST_PLACES = 4;
const FIRST_CALLS = 3;
/** The precision with which the end of a run is moved, in ms. */
const MIN_CUT = 10;

interface Candidate {
  readonly plan: Required<Plan>;
  readonly rule: string | null;
  /** The result of running the candidate; undefined before it has run. */
  readonly result?: RunResult;
}

type Part = Step | Injection;

interface Shrunk {
  readonly result: RunResult;
  readonly isCutShort: boolean;
}

export async function explainCluster(simulation: Simulation, failed: RunResult): Promise<FailedRun> {
  const sharedObject = findSharedObject(failed.finding as Finding, failed.liveStates);
  if (sharedObject !== undefined && simulation.sharedObject === undefined) {
    const stricter = { ...simulation, sharedObject };
    const again = await runPlan(stricter, failed.plan);
    if (again.finding?.rule === SHARING_RULE) return explainCluster(stricter, again);
  }
  // Without the program around them, its calls would not show its bug.
  const alone =
    failed.programs.calls.length === 0 ? await audit(simulation, soloStepsOf(simulation, failed)) : undefined;
  if (alone !== undefined && alone.finding?.rule === failed.finding?.rule)
    return (await explainSolo(simulation, alone, "audit")) as FailedRun;
  const { isCutShort, result } = await shrinkWithLessOvertime(simulation, failed);
  return withOriginal(await reportCluster(simulation, result, isCutShort), failed.finding as Finding);
}

export async function reportCluster(simulation: Simulation, result: RunResult, isCutShort = false): Promise<FailedRun> {
  const finding = await findCause(simulation, result.finding as Finding, (varied) => runPlan(varied, result.plan));
  return { ...describeCluster(result), finding, isCutShort, example: await printExample(simulation, result) };
}

/** Prints the shrunk run as an example. If that fails differently when read back, it prints only the seed. */
async function printExample(simulation: Simulation, { finding, plan }: RunResult): Promise<string> {
  const example = exampleOfPlan(plan);
  const read = planOfExample("the example", example, simulation.machine);
  const again = await runPlan(simulation, { ...read, overtimes: plan.overtimes });
  return sourceOf(again.finding?.rule === finding?.rule ? example : { seed: example.seed });
}

/** The calls in the order in which they took effect. */
function soloStepsOf({ machine, previous }: Simulation, { completions, history }: RunResult): SoloStep[] {
  const steps: SoloStep[] = [];
  const { commands } = history;
  const upgradeAt = previous === undefined ? -1 : commands.findLastIndex(({ code }) => code !== machine) + 1;
  let [now, index] = [commands[0]?.now ?? EPOCH, SETUP_INDEX];
  for (let position = 0; ; position++) {
    if (position === upgradeAt) steps.push({ kind: "upgrade", now, index: ++index });
    for (const query of completions)
      if (query.position === position) steps.push({ ...query.call, now, index: ++index });
    const command = commands[position];
    if (command === undefined) return steps;
    [now, index] = [command.now, Math.max(index + 1, command.index)];
    steps.push({ ...command.call, now, index });
  }
}

/** Shrinks a run with less extra time at its end, which is slow, if the result also fails with all of that time. */
async function shrinkWithLessOvertime(simulation: Simulation, failed: RunResult): Promise<Shrunk> {
  const { overtimes } = failed.plan;
  const { rule } = failed.finding as Finding;
  for (const count of rule.startsWith("atEnd") ? SHORT_OVERTIMES : []) {
    const shorter = await runPlan(simulation, { ...failed.plan, overtimes: overtimes.slice(0, count) });
    if (shorter.finding?.rule !== rule) continue;
    const shrunk = await shrink(simulation, shorter);
    if ((await runPlan(simulation, { ...shrunk.result.plan, overtimes })).finding?.rule === rule) return shrunk;
  }
  return shrink(simulation, failed);
}

async function shrink(simulation: Simulation, failed: RunResult): Promise<Shrunk> {
  const shrinker = new Shrinker(candidateOf(failed), simulation.program !== undefined);
  await runSearchAsync(shrinker.search(), async ({ plan }) => {
    const result = await runPlan(simulation, plan);
    return { trace: candidateOf(result), cost: result.events + result.storeCalls * STORE_CALL_COST + REPLAY_COST };
  });
  return { result: shrinker.result.trace.result ?? failed, isCutShort: shrinker.isCutShort };
}

function candidateOf(result: RunResult): Candidate {
  return { plan: result.plan, rule: result.finding?.rule ?? null, result };
}

class Shrinker extends InputShrinker<Candidate, Part> {
  constructor(
    start: Candidate,
    private readonly hasProgram: boolean,
  ) {
    super(start, { maxCost: MAX_EVENTS, maxPaired: MAX_PAIRED });
  }

  *search(): Search<Candidate> {
    yield* this.leaveOut((part) => "kind" in part);
    yield* this.#withoutFaults();
    yield* this.#withOneAimedFault();
    yield* this.#endEarlier();
    yield* this.#withFewerMembers();
    for (const kind of new Set(this.partsOf(this.trace).map(kindOf)))
      yield* this.leaveOut((part) => kindOf(part) !== kind);
    // A snapshot after every entry needs no commands that only fill the log.
    if (this.trace.plan.settings.snapshotEntries > 0 && !(yield* this.#withSnapshots(0))) yield* this.#withSnapshots(1);
    do yield* this.leaveOutPieces();
    while (!this.isSpent && ((yield* this.leaveOutNeedless()) || (yield* this.leaveOutPairs())));
    yield* this.#withoutFaults();
    yield* this.#withFaultAfterFirstCalls();
    yield* this.leaveOutNeedless();
    if (this.trace.plan.settings.snapshotEntries > 0) yield* this.#withSnapshots(0);
    yield* this.#withFewerMembers();
    yield* this.#beginEarlier();
    yield* this.#endEarlier();
    yield* this.simplifyInputs();
    yield* this.leaveOutNeedless();
  }

  protected callOf(part: Part): Call | undefined {
    return "kind" in part && isCall(part) ? part : undefined;
  }

  protected partsOf({ plan }: Candidate): readonly Part[] {
    return [...plan.steps, ...plan.injections].sort((one, other) => msOf(one) - msOf(other));
  }

  protected withParts(parts: readonly Part[]): Candidate {
    const steps = parts.filter((part): part is Step => "kind" in part);
    const injections = parts.filter((part): part is Injection => !("kind" in part));
    // A fault in a message or a disk call comes when that does, which may be later than it did.
    const duration = injections.length > 0 || this.hasProgram ? this.trace.plan.duration : (steps.at(-1)?.at ?? 0);
    const padding = injections.length > 0 ? this.trace.plan.padding : 0;
    return { plan: { ...this.trace.plan, steps, injections, duration, padding }, rule: null };
  }

  /** Tries the commands one after the other in the order of the log, with their times of day, and then the queries too. */
  *#withoutFaults(): Search<Candidate> {
    const { plan, result } = this.trace;
    const applied = result?.history.commands.filter(({ call }) => "at" in call) ?? [];
    const others = plan.steps.filter((step) => step.kind === "query" || step.kind === "upgrade");
    const inOrder = [...applied.map(({ call }) => call as ClientCall), ...others];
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

  /** Tries each kind of aimed fault alone, at the first places: where one strikes depends on all faults before it. */
  *#withOneAimedFault(): Search<Candidate> {
    const { steps } = this.trace.plan;
    const others = steps.filter(({ kind }) => kind !== "aimed");
    yield* this.#withFaultAimedFrom(0, others);
  }

  /** Tries a fault right after the first calls, because later calls may only keep a program busy until a fault. */
  *#withFaultAfterFirstCalls(): Search<Candidate> {
    const calls = this.trace.plan.steps.filter(isCall);
    for (const [last, { at }] of calls.slice(0, Math.min(FIRST_CALLS, calls.length - 1)).entries())
      if (yield* this.#withFaultAimedFrom(at, calls.slice(0, last + 1))) return;
  }

  *#withFaultAimedFrom(at: number, others: readonly Step[]): Search<Candidate, boolean> {
    const { steps } = this.trace.plan;
    const byKind = new Map(steps.filter((step) => step.kind === "aimed").map((aimed) => [aimed.fault, aimed]));
    for (const aimed of byKind.values())
      for (let skip = 0; skip < FIRST_PLACES; skip++) {
        const parts = [{ ...aimed, at, skip }, ...others].sort((one, other) => one.at - other.at);
        if (yield* this.accepts(this.withParts(parts))) return true;
      }
    return false;
  }

  *#withFewerMembers(): Search<Candidate> {
    // The programs of another cluster may fail a little later.
    const plan = { ...this.trace.plan, duration: this.trace.plan.duration + (this.hasProgram ? 2 * FIRST_CALL : 0) };
    for (let members = 1; members < plan.settings.members; members++)
      if (yield* this.accepts({ plan: { ...plan, settings: { ...plan.settings, members } }, rule: null })) return;
  }

  /** Tries to end the run earlier. A program makes its own calls, so only a shorter run has fewer of them. */
  *#endEarlier(): Search<Candidate> {
    for (let cut = this.trace.plan.duration >> 1; this.hasProgram && cut >= MIN_CUT; cut >>= 1) {
      const { plan } = this.trace;
      const duration = Math.max(0, plan.duration - cut);
      const steps = plan.steps.filter(({ at }) => at <= duration);
      yield* this.accepts({ plan: { ...plan, steps, duration }, rule: null });
    }
  }

  *#beginEarlier(): Search<Candidate> {
    const { injections, steps } = this.trace.plan;
    const first = this.hasProgram && injections.length === 0 ? (steps[0]?.at ?? 0) : 0;
    for (let start = 0; start < Math.min(first, 2 * FIRST_CALL); start += FIRST_CALL / 5)
      if (yield* this.accepts(this.withParts(steps.map((step) => ({ ...step, at: step.at - first + start }))))) return;
  }

  *#withSnapshots(snapshotEntries: number): Search<Candidate, boolean> {
    const { plan } = this.trace;
    return yield* this.accepts({ plan: { ...plan, settings: { ...plan.settings, snapshotEntries } }, rule: null });
  }
}

function kindOf(part: Part): string {
  if (!("kind" in part)) return part.fault;
  return isCall(part) ? `${part.kind} ${part.name}` : part.kind;
}
