/**
 * Divides long work into turns of the event loop, so that other work never waits for long. A long task does a short
 * step, asks whether there is time for another one, and otherwise waits for a later turn. All who share an instance share the
 * time, too: however much is pending, a turn spends no more on it.
 */

import { nextTurn } from "./next-tick.js";

/** ms that a turn has for long work. */
export const LONG_WORK_MS = 1;

export class TimeSlicer {
  readonly #later: (action: () => void) => void;
  readonly #now: (() => number) | undefined;
  readonly #waiting: (() => void)[] = [];
  /** When the time of the present turn is over; undefined before its first step. */
  #end: number | undefined;

  /**
   * @param later calls a function in a later turn
   * @param now a clock in ms; without one, a turn has time for a single step
   */
  constructor(later: (action: () => void) => void = nextTurn, now?: () => number) {
    this.#later = later;
    this.#now = now;
  }

  /** Whether there is time for another short step in this turn. */
  hasTime(): boolean {
    if (this.#now === undefined) return false;
    const now = this.#now();
    this.#end ??= this.#endOf(now);
    return now < this.#end;
  }

  /** Resolves in a later turn, when it is time for a step of the caller. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#waiting.length === 1) this.#later(() => this.#begin());
    });
  }

  /** Does all steps of some work, in as many turns as it takes. @returns its result */
  async finish<Result>(steps: Iterator<unknown, Result>): Promise<Result> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      if (!this.hasTime()) await this.next();
    }
  }

  /** The time of a turn begins. */
  #endOf(now: number): number {
    const end = now + LONG_WORK_MS;
    this.#later(() => {
      if (this.#end === end) this.#end = undefined;
    });
    return end;
  }

  /** Those who wait have time of their own, even if others have just begun with something. */
  #begin(): void {
    this.#end = this.#now === undefined ? undefined : this.#endOf(this.#now());
    this.#serve();
  }

  /** The first of those who wait goes on, and then the next one if there is still time. */
  #serve(): void {
    this.#waiting.shift()?.();
    if (this.#waiting.length === 0) return;
    // What was resolved goes on before this does.
    queueMicrotask(() => {
      if (this.hasTime()) this.#serve();
      else this.#later(() => this.#begin());
    });
  }
}

/** For all long work in this process's event loop. */
export const TIME_SLICER = new TimeSlicer(globalThis.setImmediate ?? nextTurn, () => performance.now());
