/** Wakes requests that wait for a leader when there may be a new one. */

export class LeaderSignal {
  readonly #waiting = new Set<() => void>();

  /** The leader changed. */
  changed(): void {
    for (const wake of [...this.#waiting]) wake();
  }

  /** Calls back at every change, until the function that it returns is called. */
  follow(onChange: () => void): () => void {
    this.#waiting.add(onChange);
    return () => this.#waiting.delete(onChange);
  }

  /** Resolves at the next change, or after `ms`. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        stop();
        resolve();
      };
      const timer = setTimeout(wake, ms);
      const stop = this.follow(wake);
    });
  }
}
