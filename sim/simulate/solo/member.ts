/** One copy of a machine in a solo run: a store, and the code that runs on it. */

import { isPromise, type Machine, type MaybePromise } from "../../../host/machine/machine.js";
import type { Pin } from "../../../host/machine/pin.js";
import { detachError, type Outcome } from "../../../host/replica/state/outcome.js";
import { type Arguments, contextWith, copyValue, lazyRandom, SimulatedPin, subjectOf } from "../calls.js";
import { RESTORED_IN_MEMORY, type Runner, runnerOf } from "../checks/agreement.js";
import { WITHOUT_VIEWS } from "../checks/constants.js";
import type { Finding } from "../checks/finding.js";
import { returnsNoData, returnsPromise } from "../checks/outcomes.js";
import {
  CallEnvironment,
  EPOCH,
  PROFILE_COUNT,
  RANDOM_CLOCK,
  type Read,
  type ReadListener,
} from "../environment/environment.js";
import { invoke, invokeSetup } from "../environment/invoke.js";
import { type Connection, dumpTables, isConnection } from "../environment/sqlite.js";
import { LoneStore } from "../lone-store.js";
import { andThen } from "../maybe-async.js";
import type { Simulation } from "../options.js";
import { SETUP_INDEX, type SoloCall, type SoloStep, type Upgrade } from "./steps.js";

/** The effects of a step, apart from the state. */
export interface Effect {
  /** The step's result or error, as a copy that shares nothing with the state. */
  outcome: Outcome;
  readonly reads: readonly Read[];
  /** Whether the step has called `context.random()`, or drawn from its pin. */
  hasDrawn: boolean;
  /** The checksum of the writes, if the step has had views, and has returned. */
  writes?: number;
  finding: Finding | undefined;
}

/** A step of a solo run with its effects, as the first member took it. */
export interface Taken {
  /** The step that was taken; undefined for `initial`. */
  readonly step: SoloStep | undefined;
  /** The call's arguments, as the machine's schemas returned them. */
  readonly given: Arguments;
  readonly effect: Effect;
  readonly code: Machine;
  /** A copy of the state afterwards, if one was made. */
  state: unknown;
}

/** The id of a member that has the environment of the first, but applies the old log with the new code. */
export const REPLAYING_MEMBER = PROFILE_COUNT + 1;
export const RESTORING_MEMBER = PROFILE_COUNT + 2;
/** The id of a member whose date and uptime differ in each call; see {@link RANDOM_CLOCK}. */
export const RANDOM_CLOCK_MEMBER = PROFILE_COUNT + 3;
/** The id of a member that gets stored constants without views; see checks/constants.ts. */
export const IDENTITY_MEMBER = PROFILE_COUNT + 4;
const ENVIRONMENTS: Readonly<Record<number, number>> = {
  [IDENTITY_MEMBER]: 1,
  [REPLAYING_MEMBER]: 1,
  [RESTORING_MEMBER]: 1,
  [RANDOM_CLOCK_MEMBER]: RANDOM_CLOCK,
};
const ORIGINS: Readonly<Record<number, Omit<Runner, "name">>> = {
  [IDENTITY_MEMBER]: WITHOUT_VIEWS,
  [REPLAYING_MEMBER]: {
    origin: "applied the old log with the new code",
    diagnosis: "differs from one that migrated, so the new version needs the old one as previous",
  },
  [RESTORING_MEMBER]: {
    origin: "restored a snapshot",
    diagnosis:
      "lacks something that a snapshot does not carry, such as a cache or a connection's PRAGMA: set it up when the store opens",
  },
};

/** A transient store keeps one query in this many from writing, because SQLite then compiles all statements again. */
const QUERIES_PER_GUARD = 4;
const NO_OUTCOME: Outcome = { result: undefined };

/** The versions of a machine, oldest first. */
export function versionsOf(machine: Machine): Machine[] {
  return machine.previous === undefined ? [machine] : [...versionsOf(machine.previous), machine];
}

export class SoloMember {
  readonly runner: Runner;
  readonly store: LoneStore;

  /** With `isTraced`, the member's reads of its environment get stack traces. */
  constructor(
    private readonly simulation: Pick<Simulation, "alike" | "isTransient" | "machine" | "varies" | "view">,
    readonly id: number,
    public code: Machine,
    private readonly isTraced: boolean,
    private readonly onRead?: ReadListener,
  ) {
    this.runner = {
      ...runnerOf(id),
      ...(id === RESTORING_MEMBER && code.isDurable !== true ? RESTORED_IN_MEMORY : ORIGINS[id]),
    };
    this.store = new LoneStore(id, simulation.isTransient);
  }

  async start(): Promise<Effect> {
    const { code, store } = this;
    const environment = this.#environment(
      "initial()",
      EPOCH,
      0,
      new SimulatedPin({ index: SETUP_INDEX, now: EPOCH, seed: 0 }),
    );
    await store.open(code);
    await store.fill(SETUP_INDEX, code, (state) => invokeSetup(code, environment, state, () => code.initial?.(state)));
    return effectIn(environment);
  }

  async upgrade({ index, now }: Upgrade): Promise<Effect> {
    const { machine } = this.simulation;
    const environment = this.#environment("migrate()", now, 0, new SimulatedPin({ index, now, seed: 0 }));
    if (this.store.isDurable) await this.store.open(machine);
    for (const next of versionsOf(machine)) {
      const from = this.code.version;
      if (next.version <= from) continue;
      await this.store.replace(
        index,
        (state) => invokeSetup(next, environment, state, () => next.migrate?.(state, from)),
        next.needsSteps?.(from) ? "stepwise" : "migration",
      );
      this.code = next;
    }
    this.code = machine;
    return effectIn(environment);
  }

  /** Takes one step of a run. For an undefined step, it runs `initial`. */
  take(step: SoloStep | undefined, given: Arguments): MaybePromise<Effect> {
    if (step === undefined) return this.start();
    return step.kind === "upgrade" ? this.upgrade(step) : this.call(step, given);
  }

  /** Runs a command or a query. `given` has its arguments as the machine's schemas returned them. */
  call(call: SoloCall, given: Arguments): MaybePromise<Effect> {
    const { code, store } = this;
    const { index, kind, now, seed } = call;
    const noteDraw = () => {
      effect.hasDrawn = true;
    };
    const pin = kind === "command" ? new SimulatedPin(call, noteDraw) : undefined;
    const environment = this.#environment(subjectOf(call), now, seed, pin);
    const effect = effectIn(environment);
    const run = () => {
      const context = pin && contextWith(pin, index, now, lazyRandom(seed, noteDraw));
      const ending = invoke(code, call, environment, store.state, given, context, (checksum) => {
        effect.writes = checksum;
      });
      if (store.isDurable || !isPromise(ending)) return andThen(ending, (outcome) => this.#keep(call, outcome, effect));
      effect.finding = returnsPromise(call);
    };
    if (kind === "query") {
      const isGuarded = !store.isTransient || seed % QUERIES_PER_GUARD === 0;
      return andThen(isGuarded ? store.read(run) : run(), () => effect);
    }
    return andThen(store.change(index, run), (refusal) => (refusal ? { ...effect, outcome: refusal } : effect));
  }

  /** The state as plain data, not a copy; undefined if it cannot be compared. */
  view(): MaybePromise<unknown> {
    const { isDurable, state } = this.store;
    const { view } = this.simulation;
    if (!isDurable) return state;
    if (view !== undefined) return view(state);
    return isConnection(state) ? this.#tables(state) : undefined;
  }

  /** All that a durable store holds, whatever the view shows. */
  async contents(): Promise<unknown> {
    const { state } = this.store;
    return isConnection(state) ? this.#tables(state) : Buffer.concat(await this.store.snapshot()).toString("latin1");
  }

  /** The rows of all tables, other than those that a strict machine allows to differ. */
  #tables(db: Connection): object {
    const except = (this.code.strict ?? this.simulation.machine.strict)?.except ?? [];
    return Object.fromEntries(Object.entries(dumpTables(db)).filter(([name]) => !except.includes(name.toLowerCase())));
  }

  #keep(call: SoloCall, outcome: Outcome, effect: Effect): void {
    if ("error" in outcome && call.kind === "command") {
      if (this.store.isFatal(outcome.error)) throw outcome.error;
      if (this.code.isAtomic === true) this.store.undoCommand();
    }
    try {
      effect.outcome =
        "error" in outcome
          ? { error: detachError(outcome.error) }
          : { result: copyValue(outcome.result, call.name, "result") };
    } catch (error) {
      effect.finding = returnsNoData(call, error);
    }
  }

  #environment(caller: string, now: number, seed: number, pin: Pin | undefined): CallEnvironment {
    const member = ENVIRONMENTS[this.id] ?? this.id;
    return new CallEnvironment(this.simulation, {
      member,
      caller,
      now,
      seed,
      pin,
      isTraced: this.isTraced,
      onRead: this.onRead,
    });
  }
}

function effectIn({ reads }: CallEnvironment): Effect {
  return { outcome: NO_OUTCOME, reads, hasDrawn: false, finding: undefined };
}
