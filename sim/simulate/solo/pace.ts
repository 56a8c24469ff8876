/** The time of day in a solo run: its first day, and the time between its calls. */

import { dataKindOf, itemsOf } from "../../../host/machine/plain-data.js";
import type { Random } from "../../base/random.js";
import { isObject } from "../checks/difference.js";
import { EPOCH } from "../environment/environment.js";

/** The steps of time that a run may use, in ms, up to a month. Round steps meet round deadlines exactly. */
export const PACES = [1, 10, 100, 1e3, 5e3, 1e4, 3e4, 6e4, 3e5, 6e5, 9e5, 36e5, 216e5, 864e5, 6048e5, 2592e6];

const DAY = 864e5;
/** The choices for a run: time passes before one call in this many. */
const CALLS_PER_TICK = [1, 1, 3, 10];
/** The choices for a run: one step of time in this many has another length than the run's usual one. */
const TICKS_PER_LEAP = [5, 100, 1e6, 1e6];
/** The latest time of day in a run. Later times would overflow fields that are wide enough in practice. */
const END_OF_TIME = Date.UTC(2060, 0);
/**
 * In a run that learns its pace, time stands still for this many calls. A deadline minus the time is then one of the
 * machine's durations.
 */
const LEARNING_CALLS = 10;
/** The choices for a run that learns its pace: the steps of time into which it divides a machine's duration. */
const DIVISORS = [1, 2, 3, 4, 5, 10];
/** The choices for a run that jumps to deadlines: it looks for one after this many calls. */
const CALLS_PER_VISIT = [4, 8, 24];
const MAX_VISITS = 40;
/** The choices for the ms by which a jump to a deadline misses it. */
const MISSES = [0, 0, 0, 0, -1, 1];
const ISO_TIME = /^\d{4}-\d\d-\d\dT.*Z$/;
const MAX_DURATION = 400 * DAY;
const MAX_SCANNED_VALUES = 500;

export class Pace {
  readonly #callsPerTick: number;
  readonly #ticksPerLeap: number;
  readonly #isRound: boolean;
  /** Whether all ticks have the same number of calls between them. */
  readonly #isSteady: boolean;
  readonly #learns: boolean;
  /** The calls between two jumps from one deadline to the next; 0 if the run makes none. */
  readonly #callsPerVisit: number;
  /** The deadline to which the run has jumped, and at which time stays until the next {@link look}. */
  #visited: number | undefined;
  #ms: number;

  constructor(private readonly random: Random) {
    this.#ms = random.pick(PACES);
    this.#callsPerTick = random.pick(CALLS_PER_TICK);
    this.#ticksPerLeap = random.pick(TICKS_PER_LEAP);
    this.#isRound = !random.oneIn(4);
    this.#isSteady = random.oneIn(2);
    this.#learns = random.oneIn(2);
    this.#callsPerVisit = !this.#learns && random.oneIn(3) ? random.pick(CALLS_PER_VISIT) : 0;
  }

  /** The time of a call, given that of the call before. */
  timeOf(call: number, before: number): number {
    const { random } = this;
    if (this.#visited !== undefined && call < MAX_VISITS * this.#callsPerVisit) return Math.max(before, this.#visited);
    const ticks = this.#isSteady ? call % this.#callsPerTick === 0 : random.oneIn(this.#callsPerTick);
    if (!ticks || (this.#learns && call < LEARNING_CALLS)) return before;
    const ms = random.oneIn(this.#ticksPerLeap) ? random.pick(PACES) : this.#ms;
    return Math.min(END_OF_TIME, before + (this.#isRound ? ms : random.below(2 * ms + 1)));
  }

  /** Whether {@link look} is due before a call. */
  looksAt(call: number): boolean {
    if (this.#learns) return call === LEARNING_CALLS;
    return call < MAX_VISITS * this.#callsPerVisit && call % this.#callsPerVisit === 0;
  }

  /** Visits a deadline of the state, or takes a fraction of the time until one as the pace. Most other paces are far too slow or too fast for it. */
  look(state: unknown, now: number): void {
    const { random } = this;
    const durations = timesUntilDeadlines(state, now);
    this.#visited = undefined;
    if (durations.length === 0) return;
    if (this.#learns) this.#ms = Math.ceil(random.pick(durations) / random.pick(DIVISORS));
    else this.#visited = Math.min(END_OF_TIME, now + Math.ceil(random.pick(durations)) + random.pick(MISSES));
  }
}

/** The ms until each deadline in a state. A deadline is a `Date`, its ISO text, or a number of ms or seconds. */
function timesUntilDeadlines(state: unknown, now: number): number[] {
  const values = [state];
  const durations = new Set<number>();
  const consider = (time: number) => time > now && time - now <= MAX_DURATION && durations.add(time - now);
  for (const value of values) {
    const kind = isObject(value) ? dataKindOf(value) : undefined;
    if (typeof value === "number" || typeof value === "bigint" || kind === "Date") {
      consider(Number(value));
      consider(Number(value) * 1000);
    } else if (typeof value === "string" && ISO_TIME.test(value)) consider(Date.parse(value));
    else if (kind !== undefined && values.length < MAX_SCANNED_VALUES)
      values.push(...itemsOf(value as object, kind).slice(values.length - MAX_SCANNED_VALUES));
  }
  return [...durations];
}

/** Draws a run's first day: any of four years, but often the last of a month, where calendars go wrong. */
export function drawStart(random: Random): number {
  if (random.oneIn(8)) return EPOCH;
  const month = random.oneIn(2) ? random.pick([1, 2, 12]) : random.between(1, 12);
  const day = random.oneIn(2) ? Date.UTC(random.between(2030, 2033), month, 0) : EPOCH + random.below(1461) * DAY;
  return day + random.pick([0, random.below(24) * 36e5, DAY - 1000, random.below(DAY)]);
}
