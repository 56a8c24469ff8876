/** The offsets of time zones, from `Intl`. */

const DAY = 864e5;
/** The members' zones change their offset at most once in this time. */
const PERIOD = 14 * DAY;
const MAX_CACHED_PERIODS = 20_000;
/** The range of a Date, in ms. */
const MAX_TIME = 8.64e15;
const { DateTimeFormat } = Intl;

class Zone {
  readonly #format: Intl.DateTimeFormat;
  readonly #offsets = new Map<number, number>();

  constructor(timeZone: string) {
    this.#format = new DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  }

  offsetAt(time: number): number {
    const period = Math.floor(time / PERIOD);
    const offset = this.#atStartOf(period);
    return offset === this.#atStartOf(period + 1) ? offset : this.#lookUp(time);
  }

  #atStartOf(period: number): number {
    if (this.#offsets.size > MAX_CACHED_PERIODS) this.#offsets.clear();
    const offset = this.#offsets.get(period) ?? this.#lookUp(period * PERIOD);
    this.#offsets.set(period, offset);
    return offset;
  }

  #lookUp(time: number): number {
    if (!(Math.abs(time) <= MAX_TIME)) return 0;
    const [, sign = "+", hours = 0, minutes = 0] = /GMT(.)(\d+):(\d+)/.exec(this.#format.format(time)) ?? [];
    return (sign === "+" ? 1 : -1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  }
}

const zones = new Map<string, Zone>();

/** Local time minus UTC, in ms. */
export function offsetAt(name: string, time: number): number {
  if (name === "UTC") return 0;
  const zone = zones.get(name) ?? new Zone(name);
  zones.set(name, zone);
  return zone.offsetAt(time);
}

/** Converts a local time to UTC. A skipped or repeated one takes the offset before the change, as in ECMAScript. */
export function fromLocal(zone: string, local: number): number {
  const [before, after] = [offsetAt(zone, local - DAY), offsetAt(zone, local + DAY)];
  return local - ([before, after].find((offset) => offsetAt(zone, local - offset) === offset) ?? before);
}
