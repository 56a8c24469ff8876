/**
 * Checks a read whose value the module caches, as in `salt ??= Math.random()`. Simulated members share the module, so they would agree, and
 * its variables cannot be reset. But during the first read the cache is still empty. So a *trial* runs inside that read, on a state of its own:
 *
 *   the call    finds no salt, reads ........................................ stores B
 *   the trial                        finds no salt, stores A, makes its calls
 *   a replay                                                                           makes the same calls with B
 *
 * If the trial and the replay differ, the cached value has an effect. The interrupted call is discarded, because its code need not be reentrant.
 */

import { validateInput } from "../../../host/machine/inputs.js";
import { isPromise, type Machine } from "../../../host/machine/machine.js";
import { detachError, type Outcome } from "../../../host/replica/state/outcome.js";
import { Random } from "../../base/random.js";
import { copyValue, lazyRandom, subjectOf } from "../calls.js";
import { checkAgreement, type Execution } from "../checks/agreement.js";
import { blameCachedRead, checkCachedReads } from "../checks/cause.js";
import type { Finding } from "../checks/finding.js";
import { copyState } from "../checks/states.js";
import { CallEnvironment, EPOCH, type Read, type ReadListener } from "../environment/environment.js";
import { captureTrace, isInLibrary } from "../environment/frames.js";
import { handlersOf, invoke, invokeSetup, isAsync } from "../environment/invoke.js";
import { dumpTables, isConnection, openInMemory } from "../environment/sqlite.js";
import { Inputs } from "../inputs.js";
import { settle } from "../maybe-async.js";
import type { Simulation } from "../options.js";
import { SETUP_INDEX, type SoloCall } from "./steps.js";

/** A trial goes on for so many calls, because another command may use the value. */
const FURTHER_CALLS = 60;
/** Later reads of a call get no trial. */
const MAX_READS = 8;
/** These members' values lie at opposite ends. */
const [TRIAL_MEMBER, OPPOSITE_MEMBER] = [2, 3];

/** A run up to the call that reads. Without calls, `initial` reads. */
export interface Prefix {
  readonly code: Machine;
  /** Undefined for a state in memory. */
  readonly store: unknown;
  readonly calls: readonly SoloCall[];
}

/** A step from the last one of a prefix on, with the calls up to it. */
interface Observation extends Omit<Execution, "runner">, Pick<Prefix, "calls"> {}

interface Trial {
  readonly read: Read;
  readonly prefix: Prefix;
  readonly observations: readonly Observation[];
  /** How often it has read the source. */
  readonly count: number;
  /** By the trial of another read. */
  readonly wasInterrupted?: boolean;
}

export interface Verdict extends Pick<Prefix, "calls"> {
  readonly finding: Finding;
}

export class CachedReads {
  readonly #known = new Set<string>();
  readonly #trials: Trial[] = [];

  constructor(private readonly simulation: Simulation) {}

  /** Whether a trial has interrupted a call since the last {@link check}. */
  get hasInterrupted(): boolean {
    return this.#trials.length > 0;
  }

  /**
   * Runs a trial if the read is the first at its place.
   * @returns the member whose value the read then gets
   */
  onRead(read: Read, prefixOf: () => Prefix): number | undefined {
    const place = placeOf(read);
    if (read.position >= MAX_READS || this.#known.has(place)) return undefined;
    this.#known.add(place);
    read.trace ??= captureTrace();
    const prefix = prefixOf();
    // A library's structures might not survive a reentrant call, and no other durable store opens synchronously.
    if (isInLibrary(read.trace) || (prefix.store !== undefined && !isConnection(prefix.store))) return undefined;
    const before = this.#trials.length;
    const trial = this.#try(read, prefix, (inner, innerPrefixOf) => this.onRead(inner, innerPrefixOf));
    this.#trials.push({ ...trial, wasInterrupted: this.#trials.length > before });
    return read.aspect === "random" ? OPPOSITE_MEMBER : undefined;
  }

  /** Call it when the interrupted call has ended. */
  check(): Verdict | undefined {
    return this.#trials.splice(0).reduce<Verdict | undefined>((found, trial) => found ?? this.#check(trial), undefined);
  }

  #check(trial: Trial): Verdict | undefined {
    const { prefix, read } = trial;
    const replay = this.#try(read, prefix);
    const verdict = compare(replay, trial);
    // Solo members find a variable that goes on changing, and a read that has an effect without a cache.
    if (
      verdict === undefined ||
      compare(
        replay,
        this.#try(read, prefix, () => OPPOSITE_MEMBER),
      ) !== undefined
    )
      return undefined;
    if (replay.count < trial.count) return { ...verdict, finding: blameCachedRead(read, verdict.finding) };
    // Either a variable has changed for good, or the interruption has disturbed the trial. Only that would happen again.
    let again: Trial | undefined;
    this.#try(read, prefix, (inner) => {
      if (placeOf(inner) === placeOf(read)) again ??= this.#try(read, prefix);
      return undefined;
    });
    if (again !== undefined) return !trial.wasInterrupted && compare(replay, again) === undefined ? verdict : undefined;
    // The module had marked its cache as filled before the read.
    const finding = checkCachedReads(
      [read],
      replay.observations.map(({ outcome, state }) => [outcome, state]),
    );
    return finding && { ...verdict, finding };
  }

  #try(read: Read, prefix: Prefix, onRead?: CachedReads["onRead"]): Trial {
    const calls: SoloCall[] = [];
    const observations: Observation[] = [];
    let count = 0;
    const listener: ReadListener = (inner) => {
      if (inner.source === read.source) count++;
      const member = onRead?.(inner, () => ({ ...prefix, calls: [...calls] }));
      return member ?? (placeOf(inner) === placeOf(read) ? TRIAL_MEMBER : undefined);
    };
    try {
      for (const observation of runDetached(this.simulation, prefix, calls, listener)) observations.push(observation);
    } catch {
      // Solo runs report the errors of `initial` and of generators, and results that are no plain data.
    }
    return { read, prefix, observations, count };
  }
}

/** A stack trace would be exact, but takes longer than most commands. */
function placeOf({ caller, position, source }: Read): string {
  return `${caller} ${source} ${position}`;
}

function compare(one: Trial, other: Trial): Verdict | undefined {
  const on = (member: number, seen: Observation) => ({
    ...seen,
    runner: { name: `member ${member}`, origin: undefined },
  });
  for (const [at, first] of one.observations.entries()) {
    const [last, second = first] = [first.calls.at(-1), other.observations[at]];
    const finding = checkAgreement(last ? subjectOf(last) : "initial()", on(1, first), on(TRIAL_MEMBER, second));
    if (finding !== undefined) return { calls: first.calls, finding };
  }
  return undefined;
}

/**
 * Runs a prefix and further calls synchronously, so without a store, and without the calls that are async.
 * @param calls receives each call before it runs
 */
function* runDetached(
  simulation: Simulation,
  prefix: Prefix,
  calls: SoloCall[],
  onRead: ReadListener,
): Generator<Observation> {
  const { code, store } = prefix;
  const inputs = new Inputs(simulation);
  const db = isConnection(store) ? openInMemory(store) : undefined;
  const environmentOf = (caller: string, now: number, seed: number) =>
    new CallEnvironment(simulation, { member: 1, caller, now, seed, onRead });
  try {
    const initial = invokeSetup(environmentOf("initial()", EPOCH, 0), db, () => code.initial?.(db));
    if (isPromise(initial)) return void initial.then(undefined, () => undefined);
    const observe = (outcome: Outcome) => ({
      code,
      outcome,
      calls: [...calls],
      state: db ? dumpTables(db) : copyState(initial),
    });
    if (prefix.calls.length === 0) yield observe({ result: undefined });
    for (const call of extended(simulation, prefix.calls, inputs)) {
      const { index, kind, name, now, seed } = call;
      const handler = handlersOf(code, kind)[name];
      const input = settle(
        () => (call.isTimer ? undefined : validateInput(code, name, call.input)),
        (validation) => validation,
      );
      calls.push(call);
      if (handler === undefined || isAsync(handler) || !("result" in input)) continue;
      const context = kind === "command" ? { index, now, random: lazyRandom(seed) } : undefined;
      const ending = invoke(code, call, environmentOf(subjectOf(call), now, seed), [
        db ?? initial,
        copyValue(input.result),
        context,
      ]);
      if (isPromise(ending)) return;
      const outcome = "error" in ending ? { error: detachError(ending.error) } : { result: copyValue(ending.result) };
      inputs.completed(call, outcome);
      if (calls.length >= prefix.calls.length) yield observe(outcome);
    }
  } finally {
    db?.close();
  }
}

function* extended({ generated }: Simulation, calls: readonly SoloCall[], inputs: Inputs): Generator<SoloCall> {
  yield* calls;
  const { id = 0, index = SETUP_INDEX, now = EPOCH, seed = 0 } = calls.at(-1) ?? {};
  const random = new Random(seed);
  for (let more = 1; more <= FURTHER_CALLS && generated.length > 0; more++) {
    const { kind, name } = random.pick(generated);
    const drawn = inputs.draw(name, random, now);
    if (drawn !== undefined)
      yield { kind, name, input: drawn.input, id: id + more, index: index + more, now, seed: random.next() };
  }
}
