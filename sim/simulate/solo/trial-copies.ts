/** The copies of a machine on which a trial makes its calls. A trial runs inside a read, so it cannot wait for a store to open. */

import { validateInput } from "../../../host/machine/inputs.js";
import { isPromise, type Machine, type MaybePromise } from "../../../host/machine/machine.js";
import { detachError, type Outcome } from "../../../host/replica/state/outcome.js";
import { Random } from "../../base/random.js";
import { copyValue, lazyRandom, subjectOf } from "../calls.js";
import type { Execution } from "../checks/agreement.js";
import { copyState } from "../checks/states.js";
import { noteRead } from "../checks/unchecked-reads.js";
import { CallEnvironment, EPOCH, type Read, withinAsync } from "../environment/environment.js";
import { handlersOf, invoke, invokeSetup, isAsync } from "../environment/invoke.js";
import { startStopwatch } from "../environment/real-time.js";
import { dumpTables, isConnection, openInMemory } from "../environment/sqlite.js";
import { Inputs } from "../inputs.js";
import { andThen, settle } from "../maybe-async.js";
import type { Simulation } from "../options.js";
import { SoloMember } from "./member.js";
import { SETUP_INDEX, type SoloCall, type SoloStep } from "./steps.js";

/** Enough for a call with three reads, one of them cached. A store that opens slowly gets fewer. */
const SPARES = { count: 28, ms: 1000 };
/** No member of a solo run has it. */
const SPARE_ID = 0;

/** A run up to the call that reads. Without calls, `initial` reads. */
export interface Prefix {
  readonly code: Machine;
  /** Undefined for a state in memory. */
  readonly store: unknown;
  readonly calls: readonly SoloCall[];
  /** Of a run that has passed its upgrade. Copies make only the calls. */
  readonly steps?: readonly SoloStep[] | undefined;
}

export interface Script extends Prefix {
  /** Generated calls that follow. */
  readonly further?: { readonly count: number; readonly seed: number };
}

/** A step from the last one of a prefix on, with the calls up to it. */
export interface Observation extends Omit<Execution, "runner">, Pick<Prefix, "calls"> {
  /** The script has waited before it, so a later round may have overwritten the cache. */
  readonly isLate: boolean;
}

/** May name the member whose value the read gets. */
export type PrefixListener = (read: Read, prefixOf: () => Prefix) => number | undefined;

export function isCustomStore(store: unknown): boolean {
  return store !== undefined && !isConnection(store);
}

export class TrialCopies {
  readonly #spares = new Map<Machine, SoloMember[]>();
  readonly #inFlight: unknown[] = [];

  constructor(private readonly simulation: Simulation) {}

  /** Opens spare stores. States in memory and SQLite need none. */
  async prepare({ code, store }: Prefix): Promise<void> {
    if (!isCustomStore(store) || this.#spares.has(code)) return;
    const spares: SoloMember[] = [];
    this.#spares.set(code, spares);
    for (const exceeds = startStopwatch(); spares.length < SPARES.count && !exceeds(SPARES.ms); ) {
      const spare = new SoloMember(this.simulation, SPARE_ID, code, false);
      try {
        await spare.start();
        spares.push(spare);
      } catch {
        // The store may limit its connections.
        await spare.store.discard();
        for (const { store } of spares.splice(0)) await store.discard();
        return;
      }
    }
  }

  /** Waits until all scripts have ended. */
  async settle(): Promise<void> {
    while (this.#inFlight.length > 0) await this.#inFlight.pop();
  }

  async close(): Promise<void> {
    await this.settle();
    for (const { store } of [...this.#spares.values()].flat()) await store.discard();
    this.#spares.clear();
  }

  /**
   * Runs a script on a new copy, synchronously as far as the machine allows.
   * @returns a list that is complete after {@link settle}
   */
  play(script: Script, onRead: PrefixListener): readonly Observation[] {
    const playback = new Playback(this.simulation, script, onRead);
    const { code, store } = script;
    const work = () => (isCustomStore(store) ? playback.onSpare(this.#spares.get(code)?.pop()) : playback.inMemory());
    // Solo runs report the errors of `initial` and of generators, and results that are no plain data.
    const start = () => settle(work, () => undefined);
    this.#inFlight.push(store === undefined ? start() : withinAsync(undefined, start));
    return playback.observations;
  }
}

class Playback {
  readonly observations: Observation[] = [];
  readonly #calls: SoloCall[] = [];
  readonly #inputs: Inputs;
  #hasWaited = false;

  constructor(
    private readonly simulation: Simulation,
    private readonly script: Script,
    private readonly onRead: PrefixListener,
  ) {
    this.#inputs = new Inputs(simulation);
  }

  inMemory(): unknown {
    const { calls, code, store } = this.script;
    const db = isConnection(store) ? openInMemory(store) : undefined;
    const setUp = () => invokeSetup(this.#environment("initial()", EPOCH, 0), db, () => code.initial?.(db));
    const run = (initial: unknown) => {
      const view = () => (db ? dumpTables(db) : initial);
      if (calls.length === 0) this.#observe({ result: undefined }, view());
      return this.#run(this.#allCalls(), db ?? initial, view);
    };
    return settle(
      () => andThen(setUp(), run),
      () => db?.close(),
    );
  }

  /** All calls share a transaction, because a commit may be asynchronous. */
  async onSpare(spare: SoloMember | undefined): Promise<void> {
    if (spare === undefined) return;
    const { store } = spare;
    let started: { readonly ending: MaybePromise<void> } | undefined;
    const run = () => this.#run(this.#allCalls(), store.state, () => spare.view());
    const apply = () => {
      started ??= { ending: settle(run, () => undefined) };
      return started.ending;
    };
    try {
      // The calls cannot wait for a transaction that begins asynchronously.
      await Promise.all([store.change(SETUP_INDEX + 1, apply), apply()]);
      this.#observe({ result: undefined }, { snapshot: await spare.contents() });
    } finally {
      await store.discard();
    }
  }

  #run(calls: Iterator<SoloCall>, state: unknown, view: () => unknown): MaybePromise<void> {
    for (let next = calls.next(); next.done !== true; next = calls.next()) {
      const ending = this.#call(next.value, state, view);
      if (!isPromise(ending)) continue;
      this.#hasWaited = true;
      return andThen(ending, () => this.#run(calls, state, view));
    }
  }

  #call(call: SoloCall, state: unknown, view: () => unknown): unknown {
    const { calls, code } = this.script;
    const { index, kind, name, now, seed } = call;
    const handler = handlersOf(code, kind)[name];
    const isObserved = this.observations.length > 0 || call === calls.at(-1) || calls.length === 0;
    const input = settle(
      () => (call.isTimer ? undefined : validateInput(code, name, call.input)),
      (validation) => validation,
    );
    // The call that reads must be reached without waiting.
    if (handler === undefined || (isAsync(handler) && !isObserved) || !("result" in input)) return undefined;
    this.#calls.push(call);
    const context = kind === "command" ? { index, now, random: lazyRandom(seed) } : undefined;
    const environment = this.#environment(subjectOf(call), now, seed);
    return andThen(invoke(code, call, environment, [state, copyValue(input.result), context]), (ending) => {
      const outcome = "error" in ending ? { error: detachError(ending.error) } : { result: copyValue(ending.result) };
      this.#inputs.completed(call, outcome);
      return isObserved ? andThen(view(), (shown) => this.#observe(outcome, shown)) : undefined;
    });
  }

  *#allCalls(): Generator<SoloCall> {
    const { generated } = this.simulation;
    const { calls, further } = this.script;
    yield* calls;
    if (further === undefined || generated.length === 0) return;
    const { id = 0, index = SETUP_INDEX, now = EPOCH } = calls.at(-1) ?? {};
    const random = new Random(further.seed);
    for (let more = 1; more <= further.count; more++) {
      const { kind, name } = random.pick(generated);
      const drawn = this.#inputs.draw(name, random, now);
      if (drawn !== undefined)
        yield { kind, name, input: drawn.input, id: id + more, index: index + more, now, seed: random.next() };
    }
  }

  #observe(outcome: Outcome, state: unknown): void {
    this.observations.push({
      code: this.script.code,
      outcome,
      calls: [...this.#calls],
      state: copyState(state),
      isLate: this.#hasWaited,
    });
  }

  #environment(caller: string, now: number, seed: number): CallEnvironment {
    const { code, store } = this.script;
    const onRead = (read: Read) => {
      noteRead(this.simulation, read);
      return this.onRead(read, () => ({ code, store, calls: [...this.#calls] }));
    };
    return new CallEnvironment(this.simulation, { member: 1, caller, now, seed, onRead });
  }
}
