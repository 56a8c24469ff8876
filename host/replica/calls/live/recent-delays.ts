/** The delays that slow live queries have caused. They excuse a member's silence, so they expire: a frozen member must be detected quickly. */

export const DELAY_WINDOW_MS = 60_000;

export class RecentDelays {
  /** The recent delays with their expiry. From first to last, the delays fall, and the times rise. */
  #samples: { readonly ms: number; readonly expiresAt: number }[] = [];

  constructor(private readonly clock: { now(): number }) {}

  /** The longest recent delay, in ms; 0 if all have expired. */
  get longest(): number {
    return this.#samples.find(({ expiresAt }) => expiresAt > this.clock.now())?.ms ?? 0;
  }

  record(ms: number): void {
    const now = this.clock.now();
    this.#samples = this.#samples.filter((sample) => sample.ms > ms && sample.expiresAt > now);
    this.#samples.push({ ms, expiresAt: now + DELAY_WINDOW_MS });
  }
}
