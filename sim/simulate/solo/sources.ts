/**
 * The sources of a solo run's steps. A drawn run has its own length, mix of calls, first day and pace of time. An even mix would keep every
 * queue short, and a fixed pace would pass all deadlines or none.
 */

import { type DueCommand, dueTime, nextDue } from "../../../host/machine/due.js";
import type { MaybePromise } from "../../../host/machine/machine.js";
import { Random } from "../../base/random.js";
import { EPOCH } from "../environment/environment.js";
import type { Inputs } from "../inputs.js";
import { andThen } from "../maybe-async.js";
import type { Simulation } from "../options.js";
import type { SoloMember } from "./member.js";
import { PACES, SETUP_INDEX, type SoloStep } from "./steps.js";

export interface StepSource {
  readonly hasUpgrade: boolean;
  isOver(member: SoloMember): boolean;
  /** @returns undefined for a step that cannot run now */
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

const DAY = 864e5;
/** The choices of a run, each as likely as it is frequent here. A run has up to twice its length. */
const LENGTHS = [30, 30, 30, 30, 30, 30, 30, 30, 60, 60, 60, 60, 120, 120, 120, 300, 300, 300, 800, 2500];
const WEIGHTS = [0, 1, 1, 1, 3, 10];
/** Parts with a mix of their own, so that a run may fill the state and then drain it. */
const PHASES = [1, 1, 2, 4];
/** Time passes before one call in so many. */
const CALLS_PER_TICK = [1, 1, 3, 10];
/** One tick in so many has another pace. */
const TICKS_PER_LEAP = [5, 200, 200];
/** Calls of a durable store are slow, and the budget should hold many runs. */
const MAX_DURABLE_LENGTH = 1200;
/** Later times would overflow fields that are wide enough in practice. */
const END_OF_TIME = Date.UTC(2060, 0);
/** A timer may stay due. */
const MAX_TIMERS_IN_A_ROW = 8;
/** Steps between two looks at the budget. */
const STEPS_PER_LOOK = 64;

export class DrawnSteps implements StepSource {
  readonly hasUpgrade: boolean;
  readonly #random: Random;
  readonly #length: number;
  readonly #phaseLength: number;
  readonly #upgradeAt: number;
  readonly #tick: () => number;
  /** Calls may get into the log between a deadline and its timer, as they do during an election. */
  readonly #hasLateTimers: boolean;
  #mix: Simulation["generated"] = [];
  #count = 0;
  #timersInARow = 0;
  #index = SETUP_INDEX;
  #now: number;

  constructor(
    private readonly simulation: Simulation,
    seed: number,
    private readonly isOutOfTime: () => boolean,
  ) {
    const random = new Random(seed).fork().fork().fork();
    this.#random = random;
    this.#length = Math.floor(random.pick(LENGTHS) * (1 + random.float()));
    this.#phaseLength = Math.ceil(this.#length / random.pick(PHASES));
    this.hasUpgrade = simulation.previous !== undefined && !random.oneIn(5);
    this.#upgradeAt = this.hasUpgrade ? random.below(Math.min(this.#length, MAX_DURABLE_LENGTH)) : -1;
    this.#hasLateTimers = random.oneIn(2);
    this.#now = drawStart(random);
    this.#tick = drawTicks(random);
  }

  isOver({ store }: SoloMember): boolean {
    const count = this.#count;
    if (count >= this.#length || (store.isDurable && count >= MAX_DURABLE_LENGTH)) return true;
    return count > 0 && count % STEPS_PER_LOOK === 0 && this.isOutOfTime();
  }

  next({ code, store }: SoloMember, inputs: Inputs): MaybePromise<SoloStep | undefined> {
    const id = this.#count++;
    if (id % this.#phaseLength === 0) this.#mix = this.#drawMix();
    // A real log has other entries between the commands.
    this.#index += this.#random.oneIn(16) ? 2 : 1;
    if (id === this.#upgradeAt) return { kind: "upgrade", now: this.#now, index: this.#index };
    const time = Math.min(END_OF_TIME, this.#now + this.#tick());
    if (code.due === undefined) return this.#call(id, time, inputs);
    return andThen(nextDue(code, store.state), (due) => this.#timerOrCall(id, time, due, inputs));
  }

  #timerOrCall(id: number, time: number, due: DueCommand | undefined, inputs: Inputs): SoloStep | undefined {
    const random = this.#random;
    if (due === undefined || due.time > time || this.#timersInARow >= MAX_TIMERS_IN_A_ROW)
      return this.#call(id, time, inputs);
    const now = this.#hasLateTimers && random.oneIn(2) ? time : Math.max(this.#now, Math.ceil(due.time));
    if (this.#hasLateTimers && random.oneIn(2)) return this.#call(id, now, inputs);
    this.#timersInARow++;
    this.#now = now;
    const seed = random.next();
    return { kind: "command", id, name: due.name, input: undefined, seed, now, index: this.#index, isTimer: true };
  }

  #call(id: number, now: number, inputs: Inputs): SoloStep | undefined {
    const random = this.#random;
    this.#timersInARow = 0;
    this.#now = now;
    if (this.#mix.length === 0) return undefined;
    const { kind, name } = random.pick(this.#mix);
    const drawn = inputs.draw(name, random, now);
    if (drawn === undefined) return undefined;
    return { kind, id, name, input: drawn.input, seed: random.next(), recipe: drawn.recipe, now, index: this.#index };
  }

  #drawMix(): Simulation["generated"] {
    const { generated } = this.simulation;
    const mix = generated.flatMap((call) => {
      const weight = this.#random.pick(WEIGHTS);
      return Array<typeof call>(call.kind === "command" ? 2 * weight : Math.min(1, weight)).fill(call);
    });
    return mix.some(({ kind }) => kind === "command") ? mix : generated;
  }
}

/** Any day of four years, but often the last of a month: calendars go wrong there. */
function drawStart(random: Random): number {
  if (random.oneIn(8)) return EPOCH;
  const month = random.oneIn(2) ? random.pick([1, 2, 12]) : random.between(1, 12);
  const day = random.oneIn(2) ? Date.UTC(random.between(2030, 2033), month, 0) : EPOCH + random.below(1461) * DAY;
  return day + random.pick([0, random.below(24) * 36e5, DAY - 1000, random.below(DAY)]);
}

/** @returns a function that draws the time between two calls */
function drawTicks(random: Random): () => number {
  const [pace, callsPerTick, ticksPerLeap] = [
    random.pick(PACES),
    random.pick(CALLS_PER_TICK),
    random.pick(TICKS_PER_LEAP),
  ];
  const isRound = !random.oneIn(4);
  return () => {
    if (!random.oneIn(callsPerTick)) return 0;
    const ms = random.oneIn(ticksPerLeap) ? random.pick(PACES) : pace;
    return isRound ? ms : random.below(2 * ms + 1);
  };
}
