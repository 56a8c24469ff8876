/**
 * The clock with which a proposer stamps envelopes: log time, continued by this node's monotonic clock. So it does not
 * depend on any time of day, and never runs faster than real time, on any proposer. A promise in log time therefore
 * holds at least as long in real time. While nobody proposes, log time may stand still.
 *
 * The clock continues only its own stamps. Time that passed while another node proposed is not added: that node's entries
 * may be recent, however low their stamps are.
 */

/**
 * The clock with which a proposer stamps envelopes.
 * @example
 * const clock = new LogClock(() => machine.logTime, () => performance.now());
 */
export class LogClock {
  readonly #logTime: () => number;
  readonly #monotonic: () => number;
  readonly #term: () => number;
  /** Log time at the moment `#since` of the monotonic clock. */
  #base = 0;
  #since = 0;
  /** The latest stamp of this clock, and the term in which it was made. */
  #stamp = -1;
  #stampTerm = 0;

  /**
   * @param logTime the latest time that this node's state machine has seen, in ms.
   * @param monotonic ms on a clock that never goes back.
   * @param term the node's term, for a clock that stamps only on the leader. With it, the clock also notices the entries of another
   *   leader that did not advance log time.
   */
  constructor(logTime: () => number, monotonic: () => number, term: () => number = () => 0) {
    this.#logTime = logTime;
    this.#monotonic = monotonic;
    this.#term = term;
  }

  /** Whole ms; never less than the latest time in the log, nor than an earlier stamp of the same term. */
  now(): number {
    const time = this.#monotonic();
    const seen = this.#logTime();
    const term = this.#term();
    if (term !== this.#stampTerm || seen > this.#stamp) {
      // A new leader's first stamp differs from all in the log: below cluster version 4, stamps tell a lease's renewals apart.
      this.#base = term === this.#stampTerm ? seen : seen + 1;
      this.#since = time;
    }
    this.#stampTerm = term;
    this.#stamp = Math.floor(this.#base + (time - this.#since));
    return this.#stamp;
  }
}
