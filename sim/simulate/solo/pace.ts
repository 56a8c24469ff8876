/** The time of day in a solo run: its first day, and the time between its calls. */

import { dataKindOf, itemsOf } from "../../../host/machine/plain-data.js";
import type { Random } from "../../base/random.js";
import { isObject } from "../checks/difference.js";
import { EPOCH } from "../environment/environment.js";

/** From a millisecond to a month. Round steps of time meet round deadlines exactly. */
export const PACES = [1, 10, 100, 1e3, 5e3, 1e4, 3e4, 6e4, 3e5, 6e5, 9e5, 36e5, 216e5, 864e5, 6048e5, 2592e6];

const DAY = 864e5;
/** Time passes before one call in so many. */
const CALLS_PER_TICK = [1, 1, 3, 10];
/** One tick in so many has another pace. */
const TICKS_PER_LEAP = [5, 100, 1e6, 1e6];
/** Later times would overflow fields that are wide enough in practice. */
const END_OF_TIME = Date.UTC(2060, 0);
/** In a run that learns its pace, time stands still for so many calls. A deadline minus the time is then one of the machine's durations. */
const LEARNING_CALLS = 10;
/** The ticks in such a duration. */
const DIVISORS = [1, 2, 3, 4, 5, 10];
const MAX_DURATION = 400 * DAY;
const MAX_SCANNED_VALUES = 500;

export class Pace {
  readonly #callsPerTick: number;
  readonly #ticksPerLeap: number;
  readonly #isRound: boolean;
  /** Whether all ticks have the same number of calls between them. */
  readonly #isSteady: boolean;
  readonly #learns: boolean;
  #ms: number;

  constructor(private readonly random: Random) {
    this.#ms = random.pick(PACES);
    this.#callsPerTick = random.pick(CALLS_PER_TICK);
    this.#ticksPerLeap = random.pick(TICKS_PER_LEAP);
    this.#isRound = !random.oneIn(4);
    this.#isSteady = random.oneIn(2);
    this.#learns = random.oneIn(2);
  }

  /** The time of a call, given that of the call before. */
  timeOf(call: number, before: number): number {
    const { random } = this;
    const ticks = this.#isSteady ? call % this.#callsPerTick === 0 : random.oneIn(this.#callsPerTick);
    if (!ticks || (this.#learns && call < LEARNING_CALLS)) return before;
    const ms = random.oneIn(this.#ticksPerLeap) ? random.pick(PACES) : this.#ms;
    return Math.min(END_OF_TIME, before + (this.#isRound ? ms : random.below(2 * ms + 1)));
  }

  learnsAt(call: number): boolean {
    return this.#learns && call === LEARNING_CALLS;
  }

  /** Takes a fraction of the time until a deadline in the state, if it has one. Most other paces are far too slow or too fast for it. */
  learn(state: unknown, now: number): void {
    const values = [state];
    const durations = new Set<number>();
    for (const value of values) {
      const kind = isObject(value) ? dataKindOf(value) : undefined;
      const ms = typeof value === "number" || kind === "Date" ? Number(value) - now : 0;
      if (ms > 0 && ms <= MAX_DURATION) durations.add(ms);
      if (kind !== undefined)
        values.push(...itemsOf(value as object, kind).slice(0, MAX_SCANNED_VALUES - values.length));
    }
    if (durations.size > 0) this.#ms = Math.ceil(this.random.pick([...durations]) / this.random.pick(DIVISORS));
  }
}

/** Any day of four years, but often the last of a month: calendars go wrong there. */
export function drawStart(random: Random): number {
  if (random.oneIn(8)) return EPOCH;
  const month = random.oneIn(2) ? random.pick([1, 2, 12]) : random.between(1, 12);
  const day = random.oneIn(2) ? Date.UTC(random.between(2030, 2033), month, 0) : EPOCH + random.below(1461) * DAY;
  return day + random.pick([0, random.below(24) * 36e5, DAY - 1000, random.below(DAY)]);
}
