/**
 * The time slicer, which spreads long work over ticks of the event loop, so that other work never waits for long. A
 * long task does a short step, asks whether there is time for another one, and otherwise waits for a later tick. All
 * tasks on one instance share its time slice, however many they are.
 */

import { realImmediate } from "./fake-timers.js";
import { runInNextTick } from "./next-tick.js";

/** The time slice: ms of long work per tick. */
export const LONG_WORK_MS = 1;

export class TimeSlicer {
  readonly #later: (action: () => void) => void;
  readonly #now: (() => number) | undefined;
  readonly #waiting: (() => void)[] = [];
  /** When the time of the present tick is over; undefined before its first step. */
  #end: number | undefined;

  /**
   * @param later calls a function in a later tick
   * @param now a clock in ms; without one, a tick has time for a single step
   */
  constructor(later: (action: () => void) => void = runInNextTick, now?: () => number) {
    this.#later = later;
    this.#now = now;
  }

  /** Whether there is time for another short step in this tick. */
  hasTime(): boolean {
    if (this.#now === undefined) return false;
    const now = this.#now();
    this.#end ??= this.#endOf(now);
    return now < this.#end;
  }

  /** Resolves in a later tick, when it is time for a step of the caller. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#waiting.length === 1) this.#later(() => this.#begin());
    });
  }

  /**
   * Does all steps of some work, in as many ticks as it takes.
   * @returns its result
   */
  async finish<Result>(steps: Iterator<unknown, Result>): Promise<Result> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      if (!this.hasTime()) await this.next();
    }
  }

  /** Starts a time slice, which lapses in the next tick, and returns its end. */
  #endOf(now: number): number {
    const end = now + LONG_WORK_MS;
    this.#later(() => {
      if (this.#end === end) this.#end = undefined;
    });
    return end;
  }

  /** Starts a new time slice for the waiting tasks, even if another task has just begun one. */
  #begin(): void {
    this.#end = this.#now === undefined ? undefined : this.#endOf(this.#now());
    this.#serve();
  }

  /** The first waiting task goes on, and then the next one if there is still time. */
  #serve(): void {
    this.#waiting.shift()?.();
    if (this.#waiting.length === 0) return;
    // The resumed task runs before this continues.
    queueMicrotask(() => {
      if (this.hasTime()) this.#serve();
      else this.#later(() => this.#begin());
    });
  }
}

/** The time slicer that all long work in this process's event loop shares. It must outlast a test's fakes. */
export const TIME_SLICER = new TimeSlicer(realImmediate, () => performance.now());
