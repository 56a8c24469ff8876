/**
 * The sources of a solo run's steps. A drawn run has its own length, mix of calls, first day and pace of time. An even mix would keep every
 * queue short, and a fixed pace would pass all deadlines or none.
 */

import { type DueCommand, dueTime, nextDue } from "../../../host/machine/due.js";
import type { MaybePromise } from "../../../host/machine/machine.js";
import { Random } from "../../base/random.js";
import { noteWarning } from "../checks/coverage.js";
import type { Inputs } from "../inputs/inputs.js";
import { SkewedRandom } from "../inputs/skewed-random.js";
import { SmallWorld } from "../inputs/small-world.js";
import { andThen } from "../maybe-async.js";
import type { Simulation } from "../options.js";
import type { SoloMember } from "./member.js";
import { drawStart, Pace } from "./pace.js";
import { SETUP_INDEX, type SoloCall, type SoloStep } from "./steps.js";

export interface StepSource {
  readonly hasUpgrade: boolean;
  /** Set if the run keeps no live queries to check the tags, because that makes it several times slower. */
  readonly skipsTags?: boolean;
  isOver(member: SoloMember, inputs: Inputs): boolean;
  /** The next step of the run; undefined for a step that cannot run now. */
  next(member: SoloMember, inputs: Inputs): MaybePromise<SoloStep | undefined>;
}

export class ListedSteps implements StepSource {
  readonly hasUpgrade: boolean;
  #position = 0;

  constructor(private readonly steps: readonly SoloStep[]) {
    this.hasUpgrade = steps.some(({ kind }) => kind === "upgrade");
  }

  isOver(): boolean {
    return this.#position === this.steps.length;
  }

  next({ code, store }: SoloMember, inputs: Inputs): MaybePromise<SoloStep | undefined> {
    const step = this.steps[this.#position++] as SoloStep;
    if (step.kind === "upgrade") return step;
    if (step.isTimer !== true) return inputs.resolve(step, step.now);
    return andThen(dueTime(code, step.name, store.state), (time) =>
      time !== undefined && time <= step.now ? step : undefined,
    );
  }
}

/** Replays the calls of a run, but runs each timer exactly when it is due. */
export class PunctualSteps implements StepSource {
  readonly hasUpgrade: boolean;
  /** The first timer that the listed steps delay, and by how many ms. */
  late: { readonly name: string; readonly ms: number } | undefined;
  #position = 0;
  #timers = 0;
  #now = 0;

  constructor(private readonly steps: readonly SoloStep[]) {
    this.hasUpgrade = steps.some(({ kind }) => kind === "upgrade");
  }

  isOver(): boolean {
    return this.#position === this.steps.length;
  }

  next({ code, store }: SoloMember, inputs: Inputs): MaybePromise<SoloStep | undefined> {
    const step = this.steps[this.#position] as SoloStep;
    this.#now ||= step.now;
    return andThen(nextDue(code, store.state), (due) => {
      if (due === undefined || due.time > step.now || ++this.#timers > MAX_STAYS) {
        this.#position++;
        this.#now = step.now;
        if (step.kind === "upgrade") return step;
        return step.isTimer === true ? undefined : inputs.resolve(step, step.now);
      }
      this.#now = Math.max(this.#now, Math.ceil(due.time));
      if (step.now > this.#now || step.kind === "upgrade" || step.isTimer !== true)
        this.late ??= { name: due.name, ms: step.now - this.#now };
      return timerStep(due, -1 - this.#timers, this.#timers, this.#now, step.index);
    });
  }
}

function timerStep({ name }: DueCommand, id: number, seed: number, now: number, index: number): SoloCall {
  return { kind: "command", id, name, input: undefined, seed, now, index, isTimer: true };
}

/** The lengths that a run picks from, each as likely as it is frequent here. A run has up to twice its length. */
const LENGTHS = [30, 30, 30, 30, 30, 30, 30, 30, 60, 60, 60, 60, 120, 120, 120, 300, 300, 300, 800, 2500];
const SMALL_LENGTHS = [60, 120, 240];
const WEIGHTS = [0, 1, 1, 1, 3, 10];
/** The choices for the refusals in a row that end a run, as when all is sold out. Some bugs need many refusals. */
const MAX_REFUSALS = [40, 40, 40, 40, 40, 120, 120, Number.POSITIVE_INFINITY];
/** The choices for a run's number of phases. Each has its own mix of calls, so a run may fill a state and drain it. */
const PHASES = [1, 1, 2, 4];
/** The most steps of a run with a durable store, whose calls are slow: the budget should hold many runs. */
const MAX_DURABLE_LENGTH = 1200;
/** The most timers that run between two calls. A periodic timer may have months to catch up with. */
const MAX_TIMERS_IN_A_ROW = 8;
/** The runs without a change of its time, plus some for each call, after which a timer counts as stuck. */
const MAX_STAYS = 500;
const STAYS_PER_CALL = 4;
/** The number of steps between two checks of the budget. */
const STEPS_PER_LOOK = 64;

export class DrawnSteps implements StepSource {
  readonly hasUpgrade: boolean;
  readonly #random: Random;
  /** A skewed source of randomness for the generators. Only some runs have one. */
  readonly #skewed: SkewedRandom | undefined;
  readonly #world: SmallWorld | undefined;
  readonly #length: number;
  readonly #maxRefusals: number;
  readonly #phaseLength: number;
  readonly #upgradeAt: number;
  readonly #pace: Pace;
  /** Whether calls may get into the log between a deadline and its timer, as they do during an election. */
  readonly #hasLateTimers: boolean;
  #mix: Simulation["generated"] = [];
  #count = 0;
  #timersInARow = 0;
  /** The step before, if it was a timer. */
  #lastTimer: DueCommand | undefined;
  /** How many times in a row the last timer has run without moving its time. */
  #stays = 0;
  #isStuck = false;
  #index = SETUP_INDEX;
  #now: number;

  constructor(
    private readonly simulation: Simulation,
    seed: number,
    private readonly isCutShort: (steps: number) => boolean,
    readonly skipsTags = false,
  ) {
    const random = new Random(seed).fork().fork().fork();
    this.#random = random;
    // Generators have their own ranges, which a world cannot narrow.
    const hasSchemas = [...simulation.sources.calls.values()].some(({ schema }) => schema !== undefined);
    this.#world = hasSchemas && random.oneIn(2) ? new SmallWorld(random.next()) : undefined;
    this.#length = Math.floor(random.pick(this.#world === undefined ? LENGTHS : SMALL_LENGTHS) * (1 + random.float()));
    this.#maxRefusals = new Random(seed).pick(MAX_REFUSALS);
    this.#phaseLength = Math.ceil(this.#length / random.pick(PHASES));
    this.hasUpgrade = simulation.previous !== undefined && !random.oneIn(5);
    this.#upgradeAt = this.hasUpgrade ? random.below(Math.min(this.#length, MAX_DURABLE_LENGTH)) : -1;
    this.#hasLateTimers = random.oneIn(2);
    this.#now = drawStart(random);
    this.#pace = new Pace(random);
    this.#skewed = random.oneIn(3) ? new SkewedRandom(random.next()) : undefined;
  }

  isOver({ store }: SoloMember, { refusalsInARow }: Inputs): boolean {
    const count = this.#count;
    if (this.#isStuck || this.#stays > 0) return this.#isStuck;
    if (refusalsInARow > this.#maxRefusals && count > this.#upgradeAt) return true;
    if (count >= this.#length || (store.isDurable && count >= MAX_DURABLE_LENGTH)) return true;
    return count > 0 && count % STEPS_PER_LOOK === 0 && this.isCutShort(count);
  }

  next(member: SoloMember, inputs: Inputs): MaybePromise<SoloStep | undefined> {
    if (!this.#pace.looksAt(this.#count)) return this.#draw(member, inputs);
    return andThen(member.view(), (state) => {
      this.#pace.look(state, this.#now);
      return this.#draw(member, inputs);
    });
  }

  #draw({ code, store }: SoloMember, inputs: Inputs): MaybePromise<SoloStep | undefined> {
    const id = this.#count++;
    if (id % this.#phaseLength === 0) this.#mix = this.#drawMix();
    // A real log has other entries between the commands.
    this.#index += this.#random.oneIn(16) ? 2 : 1;
    if (id === this.#upgradeAt) return { kind: "upgrade", now: this.#now, index: this.#index };
    const time = this.#pace.timeOf(id, this.#now);
    if (code.due === undefined) return this.#call(id, time, inputs);
    return andThen(nextDue(code, store.state), (due) => this.#timerOrCall(id, time, due, inputs));
  }

  #timerOrCall(id: number, time: number, due: DueCommand | undefined, inputs: Inputs): SoloStep | undefined {
    const [random, last] = [this.#random, this.#lastTimer];
    // As for a real leader, a time that only follows the clock has not moved.
    const stays = due !== undefined && due.name === last?.name && (due.time <= last.time || due.time === this.#now);
    this.#stays = stays ? this.#stays + 1 : 0;
    this.#lastTimer = undefined;
    if (stays) return this.#repeatTimer(id, due);
    if (due === undefined || due.time > time || this.#timersInARow >= MAX_TIMERS_IN_A_ROW)
      return this.#call(id, time, inputs);
    const now = this.#hasLateTimers && random.oneIn(2) ? time : Math.max(this.#now, Math.ceil(due.time));
    if (this.#hasLateTimers && random.oneIn(2)) return this.#call(id, now, inputs);
    this.#timersInARow++;
    return this.#timer(id, due, now);
  }

  /** Repeats a timer that is still due, 1 ms later for commands that compare with `<`. Warns if it is stuck. */
  #repeatTimer(id: number, due: DueCommand): SoloStep | undefined {
    this.#isStuck = this.#stays > MAX_STAYS + STAYS_PER_CALL * (id - this.#stays);
    if (!this.#isStuck) return this.#timer(id, due, this.#now + 1);
    const text = `the timer "${due.name}" stays due however often it runs, so a leader would run it for ever: let it handle everything that due.${due.name} counts, up to context.now`;
    noteWarning(this.simulation.coverage, "due-stuck", due.name, text);
    return undefined;
  }

  #timer(id: number, due: DueCommand, now: number): SoloStep {
    this.#lastTimer = due;
    this.#now = now;
    return timerStep(due, id, this.#random.next(), now, this.#index);
  }

  #call(id: number, now: number, inputs: Inputs): SoloStep | undefined {
    const random = this.#random;
    this.#timersInARow = 0;
    this.#now = now;
    if (this.#mix.length === 0) return undefined;
    const { kind, name } = this.#world?.pickCall(this.#mix) ?? random.pick(this.#mix);
    this.#skewed?.beginInput();
    const drawn = inputs.draw(name, this.#world ?? this.#skewed ?? random, now);
    if (drawn === undefined) return undefined;
    const { caller, input, recipe } = drawn;
    return { kind, id, name, input, caller, seed: random.next(), recipe, now, index: this.#index };
  }

  #drawMix(): Simulation["generated"] {
    const { generated } = this.simulation;
    const mix = generated.flatMap((call) => {
      const weight = this.#world === undefined ? this.#random.pick(WEIGHTS) : 1;
      return Array<typeof call>(call.kind === "command" ? 2 * weight : Math.min(1, weight)).fill(call);
    });
    return mix.some(({ kind }) => kind === "command") ? mix : generated;
  }
}
