/** Limits work that follows each change of the state to a share of the time. Cheap or rare work never waits. */

const DEFAULT_SHARE = 0.1;
/** The ms of work that may be done at once after a quiet time. */
const BURST_MS = 50;
const MAX_DELAY_MS = 1000;

export class Throttle {
  /** The time until which the work so far has used up its share of time. */
  #paidAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: { now(): number },
    private readonly share = DEFAULT_SHARE,
  ) {}

  /** The ms that further work must wait. */
  get delay(): number {
    return Math.max(0, Math.ceil(this.#paidAt - this.clock.now()));
  }

  charge(ms: number): void {
    const now = this.clock.now();
    this.#paidAt = Math.min(Math.max(this.#paidAt, now - BURST_MS / this.share) + ms / this.share, now + MAX_DELAY_MS);
  }
}
