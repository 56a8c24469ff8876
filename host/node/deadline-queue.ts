/**
 * The time limits of many things that usually end long before. They share an alarm, because an alarm for each would cost
 * more than most of what it limits.
 */

import type { Runtime } from "./runtime.js";

export interface Deadline {
  /** By the clock. */
  readonly at: number;
  readonly reached: () => void;
  /** Its place among all; -1 once it has ended. */
  place: number;
}

export class DeadlineQueue {
  readonly #runtime: Pick<Runtime, "after">;
  readonly #now: () => number;
  /** In no order: the last one takes the place of one that ends. */
  readonly #open: Deadline[] = [];
  /** When the alarm goes off, by the clock: never after the next limit. */
  #alarmAt = Number.POSITIVE_INFINITY;
  #cancel: () => void = () => undefined;

  /** @param now ms on a clock that never goes back */
  constructor(runtime: Pick<Runtime, "after">, now: () => number) {
    this.#runtime = runtime;
    this.#now = now;
  }

  /** Calls `reached` in `ms` ms, unless the limit is ended before. */
  begin(ms: number, reached: () => void): Deadline {
    const limit = { at: this.#now() + ms, reached, place: this.#open.length };
    this.#open.push(limit);
    if (limit.at < this.#alarmAt) this.#setAlarm(limit.at, ms);
    return limit;
  }

  end(limit: Deadline): void {
    this.#remove(limit);
    if (this.#open.length === 0) this.#stop();
  }

  /** @returns whether it had not ended yet */
  #remove(limit: Deadline): boolean {
    const { place } = limit;
    if (place < 0) return false;
    const last = this.#open.pop();
    if (last !== undefined && last !== limit) {
      this.#open[place] = last;
      last.place = place;
    }
    limit.place = -1;
    return true;
  }

  #setAlarm(at: number, ms: number): void {
    this.#cancel();
    this.#alarmAt = at;
    this.#cancel = this.#runtime.after(Math.max(0, ms), () => this.#look());
  }

  #stop(): void {
    this.#cancel();
    this.#alarmAt = Number.POSITIVE_INFINITY;
  }

  #look(): void {
    this.#alarmAt = Number.POSITIVE_INFINITY;
    const now = this.#now();
    const reached: Deadline[] = [];
    let next = Number.POSITIVE_INFINITY;
    for (const limit of this.#open) {
      if (limit.at <= now) reached.push(limit);
      else next = Math.min(next, limit.at);
    }
    // An alarm may go off a moment too early.
    if (next < Number.POSITIVE_INFINITY) this.#setAlarm(next, Math.max(1, next - now));
    // One may end another.
    for (const limit of reached.sort((one, other) => one.at - other.at)) if (this.#remove(limit)) limit.reached();
  }
}
