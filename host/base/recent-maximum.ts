/** The greatest value that was recorded within a sliding window of time. */
export class RecentMaximum {
  /** The values fall, and the times rise. */
  #samples: { readonly value: number; readonly expiresAt: number }[] = [];

  constructor(
    private readonly clock: { now(): number },
    private readonly windowMs: number,
  ) {}

  /** 0 if the window is empty. */
  get value(): number {
    return this.#samples.find(({ expiresAt }) => expiresAt > this.clock.now())?.value ?? 0;
  }

  record(value: number): void {
    const now = this.clock.now();
    this.#samples = this.#samples.filter((sample) => sample.value > value && sample.expiresAt > now);
    this.#samples.push({ value, expiresAt: now + this.windowMs });
  }
}
