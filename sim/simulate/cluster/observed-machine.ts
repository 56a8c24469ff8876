/** The user's machine as one process runs it: in the member's environment, and with the checks around each command and query. */

import {
  type CommandContext,
  type Durability,
  isPromise,
  type Machine,
  type MaybePromise,
  type QueryContext,
  type StateStore,
} from "../../../host/machine/machine.js";
import { isSqliteError } from "../../../host/machine/store-errors.js";
import { decodeOutcome, encodeError, type Outcome, responseOf } from "../../../host/replica/state/outcome.js";
import { type Arguments, type Call, contextWith, copyValue, lazyRandom, SimulatedPin, subjectOf } from "../calls.js";
import { causeOf, describe, line, RESTORED_IN_MEMORY, type Runner } from "../checks/agreement.js";
import { brokenInvariant, checkConditions, NO_STATE_BEFORE, Step } from "../checks/conditions.js";
import { findStateDifference } from "../checks/difference.js";
import type { Finding } from "../checks/finding.js";
import { checkOutcome, returnsNoData, returnsPromise } from "../checks/outcomes.js";
import { checkSharing } from "../checks/shared-objects.js";
import { checkPlainData, checkUnchanged, copyState, noteChangeBeforeThrow, shownState } from "../checks/states.js";
import { noteRead } from "../checks/unchecked-reads.js";
import { CallEnvironment, EPOCH, type Read, within } from "../environment/environment.js";
import { invoke, runPinned, withState } from "../environment/invoke.js";
import { isConnection, overrideFunctions } from "../environment/sqlite.js";
import { andThen, settle } from "../maybe-async.js";
import type { Simulation } from "../options.js";
import type { Moment } from "../report.js";
import type { CallTable } from "./call-table.js";
import { schemasForEnvelopes, unseal } from "./envelope.js";
import type { Completion, Executed, History } from "./history.js";

/** The run in which a machine is checked. */
export interface CheckContext {
  readonly simulation: Simulation;
  readonly history: History;
  readonly calls: CallTable;
  report(finding: Finding | undefined): void;
  isBroken(): boolean;
  /** Makes the simulated world wait for a result if it is a promise, and returns it. */
  track<Result>(result: Result): Result;
  /** Records a moment of the run. `live` is the state in memory itself, which later commands change. */
  observed(moment: Omit<Moment, "at">, live: unknown): void;
  queried(response: Completion): void;
}

export interface MachineProcess {
  /** The member's id; 0 for the model. */
  readonly id: number;
  readonly isRestart: boolean;
  /** How the process differs from the others, for messages. */
  readonly role?: Omit<Runner, "name"> | undefined;
  /** @param outcome of the call that is about to be checked, if any */
  isAlive(outcome?: Outcome): boolean;
}

/** The event that has led to a state, such as a command or a restore. */
interface Arrival {
  readonly code: Machine;
  readonly step: Step | undefined;
  /** Names the event in a message, such as `after command "push"`. */
  readonly where: string;
}

export class ObservedMachine {
  readonly machine: Machine;
  /** The user's machines, by version. */
  readonly #codes = new Map<number, Machine>();
  #runner: Runner;
  #store: StateStore | undefined;
  #position = 0;
  /** The checks of a replaced state, while they wait for the machine's `view`. */
  #replacing: unknown;
  /** The checks of a command whose commit the store may still refuse. */
  #uncommitted: ((refusal: Outcome | undefined) => unknown) | undefined;

  constructor(
    machine: Machine,
    private readonly process: MachineProcess,
    private readonly run: CheckContext,
  ) {
    this.#runner = {
      name: process.id === 0 ? "the model" : `member ${process.id}`,
      origin: undefined,
      ...process.role,
    };
    this.machine = this.#wrap(machine);
  }

  get isDurable(): boolean {
    return this.#store?.durability !== undefined;
  }

  /** The state as a condition gets it. A state in memory is copied, because the condition may sort it. */
  stateForConditions(): unknown {
    return this.isDurable ? this.#store?.state : copyState(this.#store?.state);
  }

  /**
   * Checks the state after it was set up, migrated or restored.
   * @returns a promise if the checks take one
   */
  replaced(index: number, version: number): unknown {
    if (!this.process.isAlive()) return undefined;
    const { history, simulation } = this.run;
    this.#position = history.positionAt(index);
    const [position, runner] = [this.#position, this.#runner];
    // A durable store may be opened before it was set up, or by a version that has yet to migrate it.
    const isInDoubt = position === 0 ? this.process.id !== 0 : simulation.previous !== undefined;
    if (isInDoubt && this.isDurable) return undefined;
    const last = history.commands[position - 1];
    const isMigration = history.checkpoint(position, version) === undefined;
    const after = isMigration ? `the migration to version ${version}` : `command "${last?.call.name}"`;
    const where = last === undefined ? "before the first command" : `after ${after}`;
    const step =
      last === undefined || isMigration
        ? undefined
        : new Step(last.call.name, last.given, last.outcome, last.now, this.#stateAt(position - 1, version));
    const compare = (view: unknown) => {
      const known = history.checkpoint(position, version);
      const difference = known && findStateDifference(known.state, view);
      if (known === undefined || difference === undefined) return;
      const text = `${describe(runner)} has another state ${where}.${line("state", difference, known.runner, runner)}`;
      this.run.report({ rule: "agreement", text });
    };
    const text = `${runner.origin ?? `has version ${version}`} at index ${index}`;
    const code = this.#codes.get(version) as Machine;
    this.#replacing = this.run.track(this.#observe({ code, step, where }, text, compare));
    return this.#replacing;
  }

  #wrap(code: Machine): Machine {
    const { calls, track } = this.run;
    const byName = <Handler>(handlers: object, wrap: (name: string) => Handler) =>
      Object.fromEntries(Object.keys(handlers).map((name) => [name, wrap(name)]));
    const { due, initial, migrate, previous } = code;
    this.#codes.set(code.version, code);
    return {
      ...code,
      // `invoke` uses the undo log, so that the checks see the state after a command has been kept or undone.
      undoLog: undefined,
      previous: previous && this.#wrap(previous),
      ...(initial && { initial: (state) => this.#setUp(code, state, 0, EPOCH, () => initial(state)) }),
      ...(migrate && {
        migrate: (state, from) => this.#setUp(code, state, code.version, this.#time, () => migrate(state, from)),
      }),
      commands: byName(
        code.commands,
        (name) => (_: unknown, sealed: unknown, context: CommandContext) =>
          andThen(this.#takeReplacing(), () => this.#execute(code, name, sealed, context, context.caller)),
      ),
      queries: byName(
        code.queries,
        (name) => (_: unknown, sealed: unknown, context?: QueryContext) =>
          this.process.isAlive() ? track(this.#execute(code, name, sealed, undefined, context?.caller)) : undefined,
      ),
      due:
        due &&
        byName(
          due,
          (name) => (state: unknown) =>
            calls.mayRunTimers && this.process.isAlive()
              ? track(withState(code, state, (view) => due[name]?.(view)))
              : undefined,
        ),
      ...schemasForEnvelopes(code, (id, validate) => {
        const occasion = {
          member: 1,
          caller: "a schema",
          now: this.#time,
          seed: id === undefined ? calls.nextQueryId() : calls.get(id).seed,
        };
        return track(within(new CallEnvironment(this.run.simulation, occasion), validate));
      }),
      openStore: (environment) => andThen(code.openStore(environment), (store) => this.#opened(store)),
    };
  }

  /** Runs `initial` or a migration with a pin that the model has too, in place of its entry's. */
  #setUp<Result>(code: Machine, state: unknown, seed: number, now: number, setup: () => Result): Result {
    const pin = new SimulatedPin({ index: 0, now, seed });
    if (isConnection(state)) overrideFunctions(state, pin);
    return runPinned(code, pin, setup);
  }

  /** `context.now` of this member's last command. */
  get #time(): number {
    return this.run.history.commands[this.#position - 1]?.now ?? EPOCH;
  }

  /** Returns a function that gives `step.before`. It is unknown for a durable store: the history has only its view. */
  #stateAt(position: number, version: number): () => unknown {
    return () => {
      const known = this.isDurable ? undefined : this.run.history.checkpoint(position, version);
      if (known === undefined) throw NO_STATE_BEFORE;
      return copyState(known.state);
    };
  }

  #takeReplacing(): unknown {
    const replacing = this.#replacing;
    this.#replacing = undefined;
    return replacing;
  }

  #opened(store: StateStore): StateStore {
    this.#store = store;
    if (this.isDurable && this.process.isRestart)
      this.#runner = { ...this.#runner, origin: "restarted from its store" };
    if (store.durability?.isolation !== undefined) this.#checkAfterCommits(store.durability);
    const restore = store.restore.bind(store);
    store.restore = async (snapshot) => {
      await restore(snapshot);
      this.#runner = { ...this.#runner, ...(this.isDurable ? { origin: "restored a snapshot" } : RESTORED_IN_MEMORY) };
    };
    return store;
  }

  /** Runs the checks after each commit. A refused one, as for a deferred foreign key, is the command's outcome. */
  #checkAfterCommits(durability: Durability): void {
    const transaction = durability.transaction.bind(durability);
    durability.transaction = async (...args) => {
      const commit = await settle(
        () => transaction(...args),
        (outcome) => outcome,
      );
      const check = this.#uncommitted;
      this.#uncommitted = undefined;
      await check?.("error" in commit && isSqliteError(commit.error) ? commit : undefined);
      if ("error" in commit) throw commit.error;
    };
  }

  /**
   * Runs a handler and then its checks, and ends as the handler did.
   * @param given undefined for a query
   */
  #execute(code: Machine, name: string, sealed: unknown, given: CommandContext | undefined, caller: unknown): unknown {
    const { calls, report, simulation } = this.run;
    const { durability, state } = this.#store as StateStore;
    const { id, input } = unseal(sealed);
    const call = id === undefined ? calls.unplanned(code, name, input, given?.index) : calls.get(id);
    const pin = given && new SimulatedPin({ index: given.index, now: given.now, seed: call.seed });
    const context = given && pin && contextWith(pin, given.index, given.now, lazyRandom(call.seed));
    const occasion = {
      pin,
      member: this.process.id,
      caller: subjectOf(call),
      now: given?.now ?? this.#time,
      seed: call.seed,
      onRead: (read: Read) => noteRead(simulation, read),
    };
    const environment = new CallEnvironment(simulation, occasion);
    let writes: number | undefined;
    const ending = invoke(code, call, environment, state, { input, caller }, context, (checksum) => {
      // Nobody can correct the machine before an upgrade, and a process with a role is no real member.
      if (context !== undefined && code === simulation.machine && this.process.role === undefined) writes = checksum;
    });
    if (isPromise(ending) && !this.isDurable) report(returnsPromise(call));
    const check = (outcome: Outcome) => {
      if (
        !this.process.isAlive(outcome) ||
        (given && "error" in outcome && durability?.isFatal(outcome.error) === true)
      )
        return;
      if (code === simulation.machine) report(checkOutcome(simulation.coverage, call, outcome));
      const executed = {
        call,
        code,
        given: { input, caller },
        outcome: this.#copyOf(call, outcome),
        runner: this.#runner,
        writes,
      };
      // The step has the error itself, so that a condition can test its class.
      const step = new Step(
        name,
        copyValue(executed.given) as Arguments,
        "error" in outcome ? outcome : this.#copyOf(call, outcome),
        occasion.now,
        this.#stateAt(this.#position, code.version),
      );
      const arrival = { code, step, where: `after ${subjectOf(call)}` };
      return context === undefined ? this.#queried(executed, arrival) : this.#applied(executed, arrival, context);
    };
    return andThen(ending, (outcome) => {
      const awaitsCommit = context !== undefined && durability?.isolation !== undefined;
      if (awaitsCommit) this.#uncommitted = (refusal) => check(refusal ?? outcome);
      return andThen(awaitsCommit ? undefined : check(outcome), () => {
        if ("error" in outcome) throw outcome.error;
        return outcome.result;
      });
    });
  }

  #applied(executed: Executed, arrival: Arrival, { index, now }: CommandContext): unknown {
    const from = this.#position++;
    const { history, simulation } = this.run;
    const { call, code, outcome } = executed;
    return this.#observe(arrival, `applies "${call.name}" at index ${index}`, (view) => {
      const before = code === simulation.machine ? history.checkpoint(from, code.version)?.state : undefined;
      if (from === history.commands.length) noteChangeBeforeThrow(simulation.coverage, call, outcome, before, view);
      history.apply(from, { ...executed, index, now }, view);
    });
  }

  #queried(executed: Executed, arrival: Arrival): unknown {
    const { call, code } = executed;
    const position = this.#position;
    this.run.queried({ ...executed, position });
    return andThen(this.#view(), (view) => {
      // A durable store has no checkpoint before its first command.
      const known = this.run.history.checkpoint(position, code.version);
      const finding = known && checkUnchanged(call, known.state, view);
      if (finding === undefined) return this.process.id === 0 ? undefined : this.#checkConditions(arrival, view);
      this.#record(code, position, `runs the query "${call.name}"`, copyState(view));
      return this.run.report(finding);
    });
  }

  #copyOf(call: Call, outcome: Outcome): Outcome {
    if ("result" in outcome && ["boolean", "number", "string"].includes(typeof outcome.result)) return outcome;
    try {
      return decodeOutcome("error" in outcome ? encodeError(outcome.error) : responseOf(call.name, outcome.result));
    } catch (error) {
      this.run.report(returnsNoData(call, error));
      return { result: undefined };
    }
  }

  /** Compares the state. The first runner at a position also checks that it is plain data, keeps a copy, and checks the conditions. */
  #observe(arrival: Arrival, text: string, compare: (view: unknown) => void): MaybePromise<unknown> {
    const { history, report, simulation } = this.run;
    const { code, where } = arrival;
    const [position, runner] = [this.#position, this.#runner];
    return andThen(this.#view(), (view) => {
      report(simulation.sharedObject && checkSharing(view, simulation.sharedObject, where));
      compare(view);
      const isFirst = history.keep(position, code.version, () => {
        report(checkPlainData(view, where));
        return { state: copyState(view), code, runner };
      });
      const differs = !isFirst && this.run.isBroken();
      this.#record(code, position, text, differs ? copyState(view) : history.checkpoint(position, code.version)?.state);
      // Without a view, nothing shows that the other members have the same state.
      return isFirst || view === undefined ? this.#checkConditions(arrival, view) : undefined;
    });
  }

  /** Reports a state as a moment of the run. `state` must be a copy that nothing changes. */
  #record(code: Machine, position: number, text: string, state: unknown): void {
    const { isDurable, process, run } = this;
    const shown = () => shownState(run.simulation, code, state, isDurable);
    run.observed({ member: process.id, position, text, shown }, isDurable ? undefined : this.#store?.state);
  }

  #checkConditions({ code, step, where }: Arrival, view: unknown): unknown {
    const { simulation } = this.run;
    const { coverage, invariants, machine } = simulation;
    if (code.version !== machine.version || invariants.length + coverage.sometimes.size === 0) return undefined;
    const [isDurable, runner] = [this.isDurable, this.#runner];
    return andThen(checkConditions(simulation, this.stateForConditions(), step, isDurable), (breach) => {
      const who = isDurable && runner.origin !== undefined ? `: ${causeOf(runner, runner)}` : "";
      this.run.report(breach && brokenInvariant(breach, where + who, shownState(simulation, code, view, isDurable)));
    });
  }

  /** The state as plain data; undefined if it cannot be compared. */
  #view(): MaybePromise<unknown> {
    const state = this.#store?.state;
    return this.isDurable ? this.run.simulation.view?.(state) : state;
  }
}
