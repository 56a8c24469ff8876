/**
 * The user's machine as one process runs it, with the checks around each command and query. Its input is the id of a planned call,
 * followed by the user's input, which the replica encodes as it would any other.
 */

import { reasonOf } from "../../../host/base/fs-errors.js";
import {
  type CommandContext,
  isPromise,
  type Machine,
  type MaybePromise,
  type StateStore,
} from "../../../host/machine/machine.js";
import { checkState } from "../../../host/machine/state-codec.js";
import { decodeOutcome, encodeError, encodeResult, type Outcome } from "../../../host/replica/state/outcome.js";
import { Random } from "../../base/random.js";
import { findDifference, show } from "../checks/difference.js";
import { checkInitial } from "../checks/initial-state.js";
import { checkSharing } from "../checks/shared-objects.js";
import { andThen, settle } from "../maybe-async.js";
import type { Simulation } from "../options.js";
import { type Outside, withOutside } from "../outside-reads.js";
import { type Completion, causeOf, describe, type Finding, type History, line, type Runner } from "./history.js";
import type { Call } from "./plan.js";

export type Envelope = readonly [id: number, input: unknown, padding?: Uint8Array];

/** An action of a process, for the explorer. */
export interface Observation {
  /** The number of commands in the state. */
  readonly position: number;
  readonly text: string;
  /** The state as a failure shows it; undefined if the machine's states cannot be compared. */
  shown(): unknown;
  /** The state in memory itself, which later commands change. */
  readonly live: unknown;
}

/** The run in which a machine is checked. */
export interface CheckContext {
  readonly simulation: Simulation;
  readonly history: History;
  readonly seed: number;
  readonly calls: ReadonlyMap<number, Call>;
  report(finding: Finding): void;
  isBroken(): boolean;
  /** Has the world wait for a promise. */
  track<Result>(result: Result): Result;
  observed(member: number, observation: Observation): void;
  queried(response: Completion): void;
}

export interface MachineProcess {
  /** 0 for the model. */
  readonly id: number;
  readonly isRestart: boolean;
  isAlive(): boolean;
}

type Handler = (state: unknown, input: unknown, context: CommandContext) => unknown;

/** The error of each member's fake clock is its id times this, in ms. */
const CLOCK_ERROR = 1009;
/** The time of day for a query that reads it. */
const SOME_TIME = Date.UTC(2030, 0, 1);

export class ObservedMachine {
  readonly machine: Machine;
  #runner: Runner;
  #store: StateStore | undefined;
  #position = 0;
  /** The checks of a replaced state, while they wait for the machine's `view`. */
  #replacing: unknown;

  constructor(
    machine: Machine,
    private readonly process: MachineProcess,
    private readonly run: CheckContext,
  ) {
    this.#runner = { name: process.id === 0 ? "the model" : `member ${process.id}`, origin: undefined };
    this.machine = this.#wrap(machine);
  }

  /**
   * The state was set up, migrated or restored.
   * @returns a promise if the checks take one
   */
  replaced(index: number, state: unknown, version: number): unknown {
    if (!this.process.isAlive()) return undefined;
    const { history } = this.run;
    this.#position = history.positionAt(index);
    const [position, runner] = [this.#position, this.#runner];
    const last = history.commands[this.#position - 1]?.call.name;
    const isMigration = last !== undefined && history.checkpoint(position, version) === undefined;
    const after = isMigration ? `the migration to version ${version}` : `command "${last}"`;
    const where = last === undefined ? "before the first command" : `after ${after}`;
    // A durable store may be opened before it was set up, or by a version that has yet to migrate it.
    const isInDoubt = this.#position === 0 ? this.process.id !== 0 : this.run.simulation.previous !== undefined;
    if (isInDoubt && this.#store?.durability !== undefined) return undefined;
    const compare = (view: unknown) => {
      const known = history.checkpoint(position, version);
      const difference = known && findDifference(known.state, view);
      if (known === undefined || difference === undefined) return;
      const text = `${describe(runner)} has another state ${where}.${line("state", difference, known.runner, runner)}`;
      this.run.report({ rule: "agreement", text });
    };
    const text = `${runner.origin ?? `has version ${version}`} at index ${index}`;
    this.#replacing = this.run.track(this.#observe(state, version, text, where, compare));
    return this.#replacing;
  }

  #wrap(machine: Machine): Machine {
    const wrapAll = (
      handlers: object,
      wrap: (handler: Handler, envelope: Envelope, state: unknown, context: CommandContext) => unknown,
    ) =>
      Object.fromEntries(
        Object.entries(handlers).map(([name, handler]: [string, Handler]) => [
          name,
          (state: unknown, envelope: unknown, context?: CommandContext) =>
            wrap(handler.bind(handlers), envelope as Envelope, state, context as CommandContext),
        ]),
      );
    const { previous, version } = machine;
    return {
      ...machine,
      previous: previous && this.#wrap(previous),
      commands: wrapAll(machine.commands, (...args) =>
        andThen(this.#takeReplacing(), () => this.#command(version, ...args)),
      ),
      queries: wrapAll(machine.queries, (handler, envelope, state) => this.#query(version, handler, envelope, state)),
      openStore: (environment) => andThen(machine.openStore(environment), (store) => this.#opened(store)),
    };
  }

  #takeReplacing(): unknown {
    const replacing = this.#replacing;
    this.#replacing = undefined;
    return replacing;
  }

  #opened(store: StateStore): StateStore {
    this.#store = store;
    const finding = this.#isPlain && this.process.id === 1 ? checkInitial(this.machine) : undefined;
    if (finding !== undefined) this.run.report(finding);
    if (store.durability !== undefined && this.process.isRestart)
      this.#runner = { ...this.#runner, origin: "restarted from its store" };
    const restore = store.restore.bind(store);
    store.restore = async (snapshot) => {
      await restore(snapshot);
      this.#runner = { ...this.#runner, origin: "restored a snapshot" };
    };
    return store;
  }

  #command(
    version: number,
    handler: Handler,
    [id, input]: Envelope,
    state: unknown,
    { index, now }: CommandContext,
  ): unknown {
    const call = this.run.calls.get(id) as Call;
    const context = { index, now, random: lazyRandom(this.run.seed, id, 0) };
    const outside = this.#outside(call, now);
    return this.#attempt(
      call,
      outside,
      () => handler(state, input, context),
      (outcome) => {
        const applied = { call, index, now, version, outcome, read: outside.read, runner: this.#runner };
        const from = this.#position++;
        const text = `applies "${call.name}" at index ${index}`;
        return this.#observe(state, version, text, `after command "${call.name}"`, (view) =>
          this.run.history.apply(from, applied, view),
        );
      },
    );
  }

  #query(version: number, handler: Handler, [id, input]: Envelope, state: unknown): unknown {
    if (!this.process.isAlive()) return undefined;
    const { history, report } = this.run;
    const call = this.run.calls.get(id) as Call;
    const what = `query "${call.name}"`;
    const outside = this.#outside(call, SOME_TIME);
    const [position, runner] = [this.#position, this.#runner];
    // Members may differ in the order of a map. A change of that order is the query's only if it was the same before.
    const before = this.#isPlain ? history.checkpoint(position, version) : undefined;
    const isOrdered = before !== undefined && findDifference(before.state, state, true) === undefined;
    const checked = this.#attempt(
      call,
      outside,
      () => handler(state, input, undefined as never),
      (outcome) => {
        if (outside.read !== undefined) {
          report({
            rule: "determinism",
            text: `${what} reads ${outside.read}, so its result does not follow from the state: pass the value in the input.`,
          });
        }
        this.run.queried({ call, position, version, outcome, runner });
        return andThen(this.#viewOf(state), (view) => {
          // A durable store has no checkpoint before its first command.
          const known = history.checkpoint(position, version);
          const difference = known && findDifference(known.state, view, isOrdered);
          if (difference === undefined) return;
          const text = `${what} changes the state, which only a command may do.\n  state${difference.path}: ${difference.one} before, ${difference.other} after`;
          this.#record(position, `runs the query "${call.name}"`, copy(view));
          report({ rule: "queries change nothing", text });
        });
      },
    );
    return this.run.track(checked);
  }

  /** Runs a handler and then its checks, and ends as the handler did. */
  #attempt(call: Call, outside: Outside, handler: () => unknown, check: (outcome: Outcome) => unknown): unknown {
    const isDurable = this.#store?.durability !== undefined;
    const what = `${call.kind} "${call.name}"`;
    const checked = (outcome: Outcome) => {
      const isFatal = "error" in outcome && this.#store?.durability?.isFatal(outcome.error) === true;
      const checking = this.process.isAlive() && !isFatal ? check(this.#copyOf(call, outcome)) : undefined;
      return andThen(checking, () => {
        if ("error" in outcome) throw outcome.error;
        return outcome.result;
      });
    };
    const observed = () => {
      const result = withOutside(outside, handler);
      if (isPromise(result) && !isDurable)
        this.run.report({
          rule: "plain data",
          text: `${what} returns a promise, and must have finished when it returns.`,
        });
      return result;
    };
    return settle(observed, checked);
  }

  #copyOf({ kind, name }: Call, outcome: Outcome): Outcome {
    try {
      return decodeOutcome("error" in outcome ? encodeError(outcome.error) : encodeResult(name, outcome.result));
    } catch (error) {
      this.run.report({
        rule: "plain data",
        text: `${kind} "${name}" returns what cannot be replicated: ${withoutSubject(error)}.`,
      });
      return { result: undefined };
    }
  }

  /** Compares a state. The first runner at a position also checks that it is plain data, keeps a copy, and checks the invariants. */
  #observe(
    state: unknown,
    version: number,
    text: string,
    where: string,
    compare: (view: unknown) => void,
  ): MaybePromise<unknown> {
    const { history, report } = this.run;
    const [position, runner] = [this.#position, this.#runner];
    return andThen(this.#viewOf(state), (view) => {
      const { sharedObject } = this.run.simulation;
      const sharing = sharedObject && checkSharing(view, sharedObject, where);
      if (sharing !== undefined) report(sharing);
      compare(view);
      const isFirst = history.keep(position, version, () => {
        try {
          for (const _ of checkState(view, ""));
          return { state: copy(view), runner };
        } catch (error) {
          report({ rule: "plain data", text: `${where}, a snapshot cannot hold the state: ${withoutSubject(error)}.` });
          return { state: undefined, runner };
        }
      });
      const differs = !isFirst && this.run.isBroken();
      this.#record(position, text, differs ? copy(view) : history.checkpoint(position, version)?.state);
      // Without a view, nothing shows that the other members have the same state.
      const isChecked = (isFirst || view === undefined) && version === this.run.simulation.machine.version;
      return isChecked ? this.#checkInvariants(this.#isPlain ? copy(view) : state, where) : undefined;
    });
  }

  /** @param state a copy that nothing changes */
  #record(position: number, text: string, state: unknown): void {
    const live = this.#isPlain ? this.#store?.state : undefined;
    this.run.observed(this.process.id, { position, text, live, shown: () => this.#shown(state) });
  }

  /** A state in memory is compared whole, and its view only shows it. */
  #shown(state: unknown): unknown {
    const { view } = this.run.simulation;
    if (!this.#isPlain || view === undefined || state === undefined) return state;
    try {
      return view(copy(state));
    } catch (error) {
      return `view() throws: ${reasonOf(error)}`;
    }
  }

  #checkInvariants(state: unknown, where: string): MaybePromise<unknown> {
    return Object.entries(this.run.simulation.invariants).reduce<unknown>((earlier, [name, invariant]) => {
      const checkOutcome = (outcome: Outcome) => {
        if ("result" in outcome && (outcome.result === undefined || outcome.result)) return;
        const who =
          this.#runner.origin === undefined || this.#isPlain ? "" : `: ${causeOf(this.#runner, this.#runner)}`;
        const reason =
          "error" in outcome ? reasonOf(outcome.error) : this.#isPlain ? `state: ${show(this.#shown(state))}` : "";
        const text = `the invariant "${name}" does not hold ${where}${who}.${reason === "" ? "" : `\n  ${reason}`}`;
        this.run.report({ rule: `invariant "${name}"`, text });
      };
      const evaluate = () => {
        const holds = invariant(state);
        if (!this.#isPlain || !isPromise(holds)) return holds;
        holds.then(undefined, () => undefined);
        const text = `the invariant "${name}" returns a promise, which only those of a durable machine may do.`;
        return this.run.report({ rule: `invariant "${name}"`, text });
      };
      return andThen(earlier, () => settle(evaluate, checkOutcome));
    }, undefined);
  }

  get #isPlain(): boolean {
    return this.#store?.durability === undefined;
  }

  /** The state as plain data; undefined if it cannot be compared. */
  #viewOf(state: unknown): MaybePromise<unknown> {
    return this.#isPlain ? state : this.run.simulation.view?.(state);
  }

  #outside({ id }: Call, now: number): Outside {
    return { now: now + this.process.id * CLOCK_ERROR, random: lazyRandom(this.run.seed, id, 1 + this.process.id) };
  }
}

/** Most commands draw nothing. */
function lazyRandom(seed: number, call: number, stream: number): () => number {
  let random: Random | undefined;
  return () => {
    random ??= new Random(new Random(seed).next() + (call * 256 + stream) * 2 ** 32);
    return random.float();
  };
}

/** A state that is not plain data cannot be copied, and has been reported. */
function copy(state: unknown): unknown {
  try {
    return structuredClone(state);
  } catch {
    return undefined;
  }
}

/** The part of a DataError's message that names the path and the problem. */
function withoutSubject(error: unknown): string {
  return reasonOf(error)
    .replace(/^.*?: (?=state|result)/, "")
    .replace(/\. Only plain data.*/, "");
}
