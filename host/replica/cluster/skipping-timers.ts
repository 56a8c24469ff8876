/** Timers that can skip the wait before the first election. A member that is alone has no leader to wait for. */

import { TimerKind } from "../../core/abi.js";
import type { Timers } from "../../traits/timer.js";

export class SkippingTimers implements Timers {
  readonly #inner: Timers;
  #skipped = 0;
  #fired: ((kind: number) => void) | undefined;

  constructor(inner: Timers) {
    this.#inner = inner;
  }

  /** Moves the clock forward, and fires the election timer. */
  skip(ms: number): void {
    this.#skipped += ms;
    this.#fired?.(TimerKind.ELECTION);
  }

  now(): number {
    return this.#inner.now() + this.#skipped;
  }

  start(fired: (kind: number) => void): void {
    this.#fired = fired;
    this.#inner.start(fired);
  }

  arm(kind: number, delay: number, jitter: number): void {
    this.#inner.arm(kind, delay, jitter);
  }

  cancel(kind: number): void {
    this.#inner.cancel(kind);
  }

  stop(): void {
    this.#inner.stop();
  }
}
