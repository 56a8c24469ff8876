/** Looks at something again and again while the node runs. */
export abstract class PeriodicMonitor {
  #timer: NodeJS.Timeout | undefined;

  /** @param interval ms between two looks */
  constructor(private readonly interval: number) {}

  /** Never throws. */
  abstract look(): unknown;

  start(): void {
    this.#timer = setInterval(() => this.look(), this.interval).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
