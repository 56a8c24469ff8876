/**
 * One solo run: steps on one copy of the machine, without a cluster. Further copies may then take the same steps, each in another
 * environment. They follow one after the other, so each meets the variables of the module as the one before has left them.
 */

import { describeError } from "../../../host/base/fs-errors.js";
import { hashOf } from "../../../host/machine/equality.js";
import { validateCaller, validateInput } from "../../../host/machine/inputs.js";
import { isPromise, type Machine, type MaybePromise } from "../../../host/machine/machine.js";
import { type Arguments, CALLER, copyValue, subjectOf } from "../calls.js";
import { checkAgreement, checkContents, lacksCommand } from "../checks/agreement.js";
import { checkStoredReads } from "../checks/cause.js";
import { brokenInvariant, checkConditions, Step } from "../checks/conditions.js";
import { Constants, mayBeRefusedWrite } from "../checks/constants.js";
import { noteCall } from "../checks/coverage.js";
import { checkDueTimes } from "../checks/due-times.js";
import type { Finding } from "../checks/finding.js";
import { checkInitial } from "../checks/initial-state.js";
import { checkConduct, checkOutcome, noteEffect } from "../checks/outcomes.js";
import { checkBuiltIns, checkSharing } from "../checks/shared-objects.js";
import { checkPlainData, checkUnchanged, copyState, noteChangeBeforeThrow, shownState } from "../checks/states.js";
import { noteRead } from "../checks/unchecked-reads.js";
import { CallEnvironment, EPOCH, PROFILE_COUNT, type Read, within } from "../environment/environment.js";
import { framesOf, withTraceDepth } from "../environment/frames.js";
import { handlersOf } from "../environment/invoke.js";
import { GeneratorError, Inputs } from "../inputs/inputs.js";
import { andThen, settle } from "../maybe-async.js";
import type { Simulation } from "../options.js";
import { LiveQueries } from "./live-queries.js";
import {
  type Effect,
  IDENTITY_MEMBER,
  RANDOM_CLOCK_MEMBER,
  REPLAYING_MEMBER,
  RESTORING_MEMBER,
  SoloMember,
  type Taken,
  versionsOf,
} from "./member.js";
import type { StepSource } from "./sources.js";
import { StateBefore } from "./state-before.js";
import { SETUP_INDEX, type SoloCall, type SoloStep } from "./steps.js";

/**
 *              members   states are copied and compared    conditions get
 *   fast       one       at the end, and for some queries  the state itself
 *   compared   several   as often as their size allows     nothing
 *   audit      several   after every step                  a copy
 */
export type Mode = "fast" | "compared" | "audit";

export interface SoloResult {
  readonly finding: Finding | undefined;
  /** The steps that were taken, up to the one that broke a rule. */
  readonly taken: readonly Taken[];
  /** The steps that repeat the run. */
  readonly steps: readonly SoloStep[];
  /** The member that disagrees with the first, and its last state. */
  readonly dissenter: { readonly id: number; readonly state: unknown } | undefined;
  /** The members' in-memory states themselves, not copies. */
  readonly liveStates: readonly unknown[];
  readonly isDurable: boolean;
  /** The work of the run, counted in calls of a fast run in memory. */
  readonly cost: number;
}

/** The words of state that each step earns for copying. A step that reads the environment may go into debt. */
const WORDS_PER_STEP = 30;
const MAX_DEBT = 5000;
/** A fast run checks that one query in this many changes nothing. The query's seed decides, even after shrinking. */
const QUERIES_PER_CHECK = 64;
/** The member whose clock is so far ahead that no other time in a store equals one that it has read. */
const FUTURE_MEMBER = 3;
/** A member in memory restores a snapshot before one step in this many, and in a shorter run before each. */
const STEPS_PER_RESTORE = 16;
const NO_ARGUMENTS: Arguments = { input: undefined };
const COSTS = {
  inMemory: { start: 5, step: 1 },
  transient: { start: 60, step: 4 },
  durable: { start: 300, step: 10 },
  copy: 5,
  word: 0.1,
};

/** Does one solo run. `watched` has the ids of calls around which the state is copied in any case. */
export function runSolo(
  simulation: Simulation,
  source: StepSource,
  mode: Mode,
  watched?: ReadonlySet<number>,
): Promise<SoloResult> {
  // An upgrade opens the store again.
  const isTransient = simulation.isTransient === true && mode === "fast" && !source.hasUpgrade;
  return new SoloRun({ ...simulation, isTransient }, source, mode, watched).execute();
}

/** Names a step in a message, such as `command "push"`. */
export function subjectOfStep({ code, step }: Taken): string {
  if (step === undefined) return "initial()";
  return step.kind === "upgrade" ? `the migration to version ${code.version}` : subjectOf(step);
}

function whereOf(taken: Taken): string {
  return taken.step === undefined ? "before the first command" : `after ${subjectOfStep(taken)}`;
}

class SoloRun {
  readonly #first: SoloMember;
  readonly #inputs: Inputs;
  readonly #taken: Taken[] = [];
  readonly #before: StateBefore;
  readonly #liveQueries: LiveQueries;
  /** Set if the run checks for objects that handlers keep; see checks/constants.ts. */
  readonly #constants: Constants | undefined;
  readonly #liveStates: unknown[] = [];
  /** By member, all that its durable store holds at the end. */
  readonly #contents = new Map<number, unknown>();
  #finding: Finding | undefined;
  #dissenter: SoloResult["dissenter"];
  /** The step that the first member has begun and not ended. */
  #inFlight: SoloStep | undefined;
  #lastCommandTime: number | undefined;
  #credit = MAX_DEBT;
  #cost = 0;

  constructor(
    private readonly simulation: Simulation,
    private readonly source: StepSource,
    private readonly mode: Mode,
    private readonly watched: ReadonlySet<number> | undefined,
  ) {
    const { machine, previous = machine } = simulation;
    const onRead = (read: Read) => noteRead(simulation, read);
    this.#first = new SoloMember(simulation, 1, source.hasUpgrade ? previous : machine, mode !== "fast", onRead);
    this.#constants = this.#comparesMembers ? Constants.of(this.#first.code, machine) : undefined;
    this.#inputs = new Inputs(simulation);
    this.#before = new StateBefore(simulation, this.#taken);
    this.#liveQueries = new LiveQueries(simulation.coverage, this.#first, source.skipsTags === true);
  }

  async execute(): Promise<SoloResult> {
    const { code, store } = this.#first;
    await this.#use(this.#first, () => this.#lead()).finally(() => this.#before.member?.store.discard());
    if (this.#before.member !== undefined) this.#cost *= 2;
    // A disagreement may be the cause of a broken condition or an error, and then replaces it.
    const isSymptom = this.#finding === undefined || /^(invariant|errors)/.test(this.#finding.rule);
    const repeatOn = async (member: SoloMember) => {
      if (this.#dissenter === undefined) await this.#use(member, () => this.#follow(member));
    };
    for (const member of this.#comparesMembers && isSymptom ? this.#others(code) : []) await repeatOn(member);
    await this.#constants?.withoutViews(() => repeatOn(new SoloMember(this.simulation, IDENTITY_MEMBER, code, false)));
    this.#finding ??= checkContents(this.#contents, RESTORING_MEMBER);
    return {
      finding: this.#finding,
      taken: this.#taken,
      steps: this.#steps(),
      dissenter: this.#dissenter,
      liveStates: this.#liveStates,
      isDurable: store.isDurable,
      cost: this.#cost,
    };
  }

  get #comparesMembers(): boolean {
    return this.mode !== "fast";
  }

  async #use(member: SoloMember, work: () => Promise<void>): Promise<void> {
    const { store } = member;
    try {
      await work();
    } catch (error) {
      if (error instanceof GeneratorError) throw error;
      const what = this.#inFlight?.kind === "upgrade" ? "the migration throws" : "the machine throws outside a command";
      this.#finding ??= { rule: "machines run", text: `${what}: ${describeError(error)}${framesOf(error)}` };
    } finally {
      const { start, step } = COSTS[store.isTransient ? "transient" : store.isDurable ? "durable" : "inMemory"];
      this.#cost += start + step * (this.#taken.length + (member === this.#first ? this.#liveQueries.reruns : 0));
      if (!store.isDurable) this.#liveStates.push(store.state);
      await store.discard();
    }
  }

  /** Takes all steps on the first member. It awaits only promises, because a tick costs more than a small command. */
  async #lead(): Promise<void> {
    const member = this.#first;
    const started = await member.start();
    if (this.#comparesMembers && !member.store.isDurable) this.#finding = checkInitial(member.code);
    await this.#record(undefined, NO_ARGUMENTS, started);
    const take = (step: SoloStep | undefined) => this.#take(step);
    while (this.#finding === undefined && !this.source.isOver(member, this.#inputs)) {
      const taking = andThen(this.source.next(member, this.#inputs), take);
      if (isPromise(taking)) await taking;
    }
    const last = this.#taken.at(-1) as Taken;
    const isWanted = this.mode !== "fast" || (this.#finding === undefined && !member.store.isDurable);
    if (isWanted && last.state === undefined) await this.#capture(last);
    await this.#keepContents(member);
  }

  /** Keeps all that a durable store holds, because a view or a query may not show what a read has left there. */
  async #keepContents(member: SoloMember): Promise<void> {
    if (!this.#comparesMembers || !member.store.isDurable || this.#finding !== undefined) return;
    if (this.#taken.some(({ effect }) => effect.reads.some(({ value }) => value !== undefined)))
      this.#contents.set(member.id, await member.contents());
  }

  #take(step: SoloStep | undefined): unknown {
    const member = this.#first;
    this.#inFlight = step;
    if (step?.kind === "upgrade")
      return member.upgrade(step).then((effect) => this.#record(step, NO_ARGUMENTS, effect));
    // An older version may lack it.
    if (step === undefined || !Object.hasOwn(handlersOf(member.code, step.kind), step.name)) return this.#skip();
    const { code } = member;
    if ((code.inputs ?? code.caller) === undefined || step.isTimer === true)
      return this.#call(step, { input: step.input });
    return this.#validate(
      step,
      CALLER,
      () => validateCaller(code, step.caller),
      (caller) =>
        this.#validate(
          step,
          step.name,
          () => validateInput(code, step.name, step.input),
          (input) => this.#call(step, { input, caller }),
        ),
    );
  }

  /** Runs a schema on an argument, and passes its output to `next`. Skips the call if the schema refuses it. */
  #validate(call: SoloCall, name: string, validate: () => unknown, next: (value: unknown) => unknown): unknown {
    const { coverage } = this.simulation;
    const { now, seed } = call;
    const environment = new CallEnvironment(this.simulation, { member: 1, caller: "a schema", now, seed });
    return settle(
      () => within(environment, validate),
      (validation) => {
        if ("result" in validation) {
          if (name !== CALLER || call.caller !== undefined) coverage.unmet.delete(name);
          return next(validation.result);
        }
        if (coverage.unmet.has(name)) coverage.unmet.set(name, describeError(validation.error));
        checkOutcome(coverage, call, validation);
        this.#inputs.refused(call, name === CALLER ? "caller" : "input", validation.error);
        return this.#skip();
      },
    );
  }

  #skip(): void {
    this.#inFlight = undefined;
    this.#cost += COSTS.inMemory.step;
  }

  #call(call: SoloCall, given: Arguments): unknown {
    const { coverage, generated, machine } = this.simulation;
    noteCall(coverage, call.kind, generated);
    if (call.kind === "command") this.#lastCommandTime = call.now;
    const last = this.#taken.at(-1) as Taken;
    const captured = this.#isSampled(call) && last.state === undefined ? this.#capture(last) : undefined;
    // A stack trace costs more than most commands. The audit of a failing run takes it.
    const depth = this.mode === "fast" ? 0 : Error.stackTraceLimit;
    return andThen(
      andThen(captured, () => withTraceDepth(depth, () => this.#first.call(call, given))),
      (effect) => {
        // Only a schema brings up the texts that reach built-in objects unasked.
        if (this.#inputs.hasSchemas) this.#finding ??= checkBuiltIns(() => subjectOf(call));
        this.#inputs.completed(call, effect.outcome);
        // The errors of the machine before an upgrade are history.
        this.#finding ??=
          effect.finding ??
          (this.#first.code === machine
            ? checkOutcome(coverage, call, effect.outcome)
            : checkConduct(call, effect.outcome));
        const recorded = this.#record(call, given, effect);
        return machine.tags === undefined ? recorded : andThen(recorded, () => this.#checkTags(call, given, effect));
      },
    );
  }

  #checkTags(call: SoloCall, given: Arguments, { outcome }: Effect): unknown {
    if (this.#finding !== undefined || this.mode === "compared" || this.#first.code !== this.simulation.machine)
      return undefined;
    return andThen(this.#liveQueries.check(call, given, outcome), (finding) => {
      this.#finding = finding;
    });
  }

  #isSampled(step: SoloStep | undefined): boolean {
    if (step?.kind === "command") return this.watched?.has(step.id) === true;
    const isCheap = this.mode === "fast" && !this.#first.store.isDurable;
    return step?.kind === "query" && step.seed % QUERIES_PER_CHECK === 0 && isCheap;
  }

  #record(step: SoloStep | undefined, given: Arguments, effect: Effect): unknown {
    const taken: Taken = { step, given, effect, code: this.#first.code, state: undefined };
    this.#taken.push(taken);
    this.#inFlight = undefined;
    const { code, store } = this.#first;
    if (
      !this.#comparesMembers ||
      code.due === undefined ||
      code !== this.simulation.machine ||
      this.#finding !== undefined
    )
      return this.#check(taken);
    return andThen(checkDueTimes(this.simulation, code, store.state, step?.now ?? EPOCH), (finding) => {
      this.#finding = finding;
      return this.#check(taken);
    });
  }

  #check(taken: Taken): unknown {
    const { effect, step } = taken;
    const isCaptured = this.mode === "audit" || this.#isSampled(step);
    if (this.mode !== "compared")
      return andThen(isCaptured ? this.#capture(taken) : undefined, () => this.#checkConditions(taken));
    this.#credit += WORDS_PER_STEP;
    const isAffordable = this.#credit >= (effect.reads.length > 0 ? -MAX_DEBT : 0);
    return isCaptured || isAffordable || step?.kind === "upgrade" ? this.#capture(taken) : undefined;
  }

  /** Checks the state after the last step, and keeps a copy. */
  #capture(taken: Taken): unknown {
    return andThen(this.#first.view(), (view) => {
      if (view === undefined) return;
      const { coverage, machine, sharedObject } = this.simulation;
      const before = this.#taken.at(-2)?.state;
      this.#finding ??= checkPlainData(view, whereOf(taken));
      this.#finding ??= sharedObject && checkSharing(view, sharedObject, whereOf(taken));
      if (taken.step?.kind === "query" && before !== undefined)
        this.#finding ??= checkUnchanged(taken.step, before, view);
      if (taken.step?.kind === "command" && taken.code === machine) {
        noteChangeBeforeThrow(coverage, taken.step, taken.effect.outcome, before, view);
        noteEffect(coverage, taken.step, taken.effect.outcome, before, view);
      }
      this.#constants?.note(this.#first, view);
      taken.state = copyState(view);
      const { words } = hashOf(taken.state);
      this.#credit -= words;
      this.#cost += COSTS.copy + words * COSTS.word;
    });
  }

  #checkConditions(taken: Taken): unknown {
    const { simulation } = this;
    const { isDurable, state } = this.#first.store;
    if (this.#finding !== undefined || taken.code !== simulation.machine) return undefined;
    const protect = isDurable || this.mode === "fast" ? undefined : copyState;
    const checking = andThen(this.#before.catchUp(), () =>
      checkConditions(simulation, protect ? protect(state) : state, this.#stepOf(taken, protect), isDurable),
    );
    return andThen(checking, (breach) => {
      if (breach === undefined) return this.#before.isMissed ? this.#checkConditions(taken) : undefined;
      this.#finding = brokenInvariant(
        breach,
        whereOf(taken),
        shownState(simulation, taken.code, taken.state, isDurable),
      );
      return undefined;
    });
  }

  /** The step as conditions get it; undefined for `initial` or an upgrade. `protect` copies the state before it. */
  #stepOf({ effect: { outcome }, given, step }: Taken, protect?: (state: unknown) => unknown): Step | undefined {
    if (step === undefined || step.kind === "upgrade") return undefined;
    const [now, { read }] = [this.#lastCommandTime ?? step.now, this.#before];
    if (this.mode === "fast") return new Step(step.name, given, outcome, now, read);
    const copy = "error" in outcome ? outcome : { result: copyValue(outcome.result) };
    return new Step(step.name, copyValue(given) as Arguments, copy, now, protect ? () => protect(read()) : read);
  }

  /** The further members that repeat the run. If nothing has read the environment, few are needed. */
  #others(code: Machine): SoloMember[] {
    const { simulation } = this;
    const count = this.#taken.some(({ effect }) => effect.reads.length > 0) ? PROFILE_COUNT - 1 : 1;
    const others = Array.from(
      { length: count },
      (_, at) => new SoloMember(simulation, 2 + at, code, this.#first.store.isDurable),
    );
    if (this.#first.store.isDurable || this.#constants !== undefined)
      others.push(new SoloMember(simulation, RESTORING_MEMBER, code, false));
    if (this.#taken.some(({ effect }) => effect.reads.some(({ aspect }) => aspect === "clock")))
      others.push(new SoloMember(simulation, RANDOM_CLOCK_MEMBER, code, false));
    const standIn = versionsOf(simulation.machine).find(({ version }) => version >= code.version) ?? code;
    // A replica refuses that itself, as a cluster run shows.
    const migratesEarly =
      this.#first.store.isDurable && standIn.version > code.version && standIn.migrate !== undefined;
    if (standIn === code || migratesEarly) return others;
    return [...others, new SoloMember(simulation, REPLAYING_MEMBER, standIn, false)];
  }

  async #follow(member: SoloMember): Promise<void> {
    const effects: Effect[] = [];
    for (const [at, taken] of this.#taken.entries()) {
      if (member.id === RESTORING_MEMBER && at > 0 && this.#restoresBefore(at)) {
        this.#cost += member.store.isDurable ? COSTS.durable.start : COSTS.copy;
        await member.store.moveBySnapshot(member.code);
      }
      const repeating = this.#repeat(member, taken, effects);
      const finding = isPromise(repeating) ? await repeating : repeating;
      if (finding === undefined) continue;
      if (member.id === IDENTITY_MEMBER && mayBeRefusedWrite(effects.at(-1)?.outcome)) return;
      this.#finding = finding;
      this.#dissenter = { id: member.id, state: copyState(await member.view()) };
      this.#taken.length = at + 1;
    }
    if (member.id !== REPLAYING_MEMBER) await this.#keepContents(member);
    if (member.id !== FUTURE_MEMBER || !this.#contents.has(member.id)) return;
    const reads = effects.flatMap((effect) => effect.reads);
    this.#finding ??= checkStoredReads(reads, this.#contents.get(member.id));
  }

  #restoresBefore(at: number): boolean {
    const { length } = this.#taken;
    // These two places keep their meaning when the run is shrunk.
    if (at === 1 || at === length - 1) return true;
    // A state that was too large to copy is too large to restore.
    if (this.#first.store.isDurable || this.#taken[at]?.state === undefined) return false;
    return length <= STEPS_PER_RESTORE || at % STEPS_PER_RESTORE === 0;
  }

  /** Repeats a step on another member, and compares the effects. `effects` receives the member's own. */
  #repeat(member: SoloMember, taken: Taken, effects: Effect[]): MaybePromise<Finding | undefined> {
    const { code, given, step } = taken;
    const compare = (effect: Effect) => {
      effects.push(effect);
      return this.#compare(member, taken, effect);
    };
    if (step === undefined || step.kind === "upgrade") return andThen(member.take(step, given), compare);
    // Queries are not in the log, so new code may answer them differently.
    if (step.kind === "query" && member.code !== code) return undefined;
    if (!Object.hasOwn(handlersOf(member.code, step.kind), step.name)) return lacksCommand(step.name);
    return andThen(member.call(step, given), compare);
  }

  #compare(member: SoloMember, taken: Taken, { outcome, writes }: Effect): MaybePromise<Finding | undefined> {
    const { code, effect } = taken;
    const known = member.code.version === code.version ? taken.state : undefined;
    return andThen(known === undefined ? undefined : member.view(), (state) => {
      if (state !== undefined && member.id === 2) this.#constants?.note(member, state);
      const first = { runner: this.#first.runner, code, outcome: effect.outcome, state: known, writes: effect.writes };
      return checkAgreement(subjectOfStep(taken), first, {
        runner: member.runner,
        code: member.code,
        outcome,
        state,
        writes: member.id === RESTORING_MEMBER && taken.step?.kind === "command" ? writes : undefined,
      });
    });
  }

  #steps(): SoloStep[] {
    const steps = this.#taken.slice(1).map(({ step }) => step as SoloStep);
    if (this.#inFlight !== undefined) steps.push(this.#inFlight);
    if (!this.source.hasUpgrade || steps.some(({ kind }) => kind === "upgrade")) return steps;
    const { index = SETUP_INDEX, now = EPOCH } = steps.at(-1) ?? {};
    return [...steps, { kind: "upgrade", now, index: index + 1 }];
  }
}
