/**
 * Timers for tests and simulation: time moves only when the test says so, and the jitter comes from a seed. Two runs
 * with the same seed and the same calls fire the same timers at the same times in the same order: by deadline, and for
 * equal deadlines in the order in which they were armed.
 */

import { expectKnownOptions } from "../base/warning.js";
import type { Timers } from "../traits/timer.js";

/** The options of `ManualTimers`. */
export interface ManualTimersOptions {
  /** Seed of the jitter, an unsigned 32-bit number. Default 1. */
  readonly seed?: number;
  /** The initial value of `now()`, in ms. Default 0. */
  readonly origin?: number;
}

/** An armed timer. */
export interface ArmedTimer {
  readonly kind: number;
  /** When it is due, in ms by `now()`. */
  readonly deadline: number;
}

/** Most timers that may fire within one `advanceTo`. If more do, a timer re-arms itself without delay and time would
 * stand still. */
const MAX_FIRINGS = 100_000;

interface Arming extends ArmedTimer {
  /** Counts armings, to order equal deadlines. */
  readonly order: number;
}

/**
 * Timers that move only on request.
 * @example
 * const timers = new ManualTimers({ seed: 1 });
 * await new RaftNode({ ...options, timers }).start();
 * timers.advance(2000);
 */
export class ManualTimers implements Timers {
  readonly #random: () => number;
  readonly #armed = new Map<number, Arming>();
  #now: number;
  #armings = 0;
  #fired: ((kind: number) => void) | undefined;

  constructor(options: ManualTimersOptions = {}) {
    expectKnownOptions("ManualTimers", options, ["seed", "origin"]);
    this.#random = seededRandom(options.seed ?? 1);
    this.#now = options.origin ?? 0;
  }

  now(): number {
    return this.#now;
  }

  start(fired: (kind: number) => void): void {
    this.#fired = fired;
  }

  /** Arms the timer of `kind`. It has no effect before `start` and after `stop`. */
  arm(kind: number, delay: number, jitter: number): void {
    if (this.#fired === undefined) return;
    const deadline = this.#now + delay + Math.floor(this.#random() * (jitter + 1));
    this.#armings += 1;
    this.#armed.set(kind, { kind, deadline, order: this.#armings });
  }

  cancel(kind: number): void {
    this.#armed.delete(kind);
  }

  stop(): void {
    this.#fired = undefined;
    this.#armed.clear();
  }

  /** The armed timers in the order in which they will fire. */
  armed(): ArmedTimer[] {
    return [...this.#armed.values()].sort(firesBefore).map(({ kind, deadline }) => ({ kind, deadline }));
  }

  /** Advances time by `ms`; see {@link advanceTo}. */
  advance(ms: number): void {
    this.advanceTo(this.#now + ms);
  }

  /**
   * Advances time until `now()` is `time`. Fires every timer that becomes due on the way at its own deadline, including
   * timers armed meanwhile. Time never goes back: with an earlier `time`, only timers that are already due fire.
   */
  advanceTo(time: number): void {
    for (let firings = 0; firings < MAX_FIRINGS; firings++) {
      const next = this.#next();
      if (next === undefined || next.deadline > Math.max(time, this.#now)) {
        this.#now = Math.max(time, this.#now);
        return;
      }
      // Its deadline is not in the past: it would have fired then.
      this.#now = next.deadline;
      this.fire(next.kind);
    }
    throw new Error(`${MAX_FIRINGS} timers fired before time reached ${time} ms: one re-arms itself without delay`);
  }

  /**
   * Fires the timer of `kind` now, whether it is due or armed or neither. (A timer may fire early or twice, and tests
   * make it do so.)
   * @returns whether it was armed; it no longer is.
   */
  fire(kind: number): boolean {
    const wasArmed = this.#armed.delete(kind);
    this.#fired?.(kind);
    return wasArmed;
  }

  #next(): Arming | undefined {
    let next: Arming | undefined;
    for (const arming of this.#armed.values()) {
      if (next === undefined || firesBefore(arming, next) < 0) next = arming;
    }
    return next;
  }
}

function firesBefore(a: Arming, b: Arming): number {
  return a.deadline - b.deadline || a.order - b.order;
}

/** A xorshift generator (Marsaglia 2003, shifts 13, 17, 5) over numbers in [0, 1). */
function seededRandom(seed: number): () => number {
  // The odd multiplier separates neighbouring seeds. Zero is the one state that the generator cannot leave.
  let state = Math.imul(seed, 0x9e3779b1) >>> 0 || 1;
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) / 0x1_0000_0000;
  };
}
