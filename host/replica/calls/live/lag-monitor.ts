/** Tells the operator when live queries fall behind, and which query takes the time. */

import type { Notices } from "../../notices.js";

/** A live query's refresh that has waited this long is late. */
const MAX_LAG_MS = 2000;
/** A notice of late live queries names a query only if its runs have taken this share of the wait. */
const MIN_COST_SHARE = 0.005;

export class LagMonitor {
  /** By query: the ms that its recent runs have taken. */
  readonly #costs = new Map<string, number>();
  #countedSince = 0;

  constructor(
    private readonly clock: { now(): number },
    private readonly notices: Notices,
  ) {}

  ran(name: string, ms: number): void {
    this.#costs.set(name, (this.#costs.get(name) ?? 0) + ms);
  }

  /** Notes the lag of the refresh that has waited longest, just before it runs, and reports it if it is late. */
  waited(lag: number): void {
    const now = this.clock.now();
    if (lag >= MAX_LAG_MS) this.#report(lag, now);
    // Only the runs during its wait can have delayed it.
    if (now - lag - this.#countedSince < MAX_LAG_MS) return;
    this.#costs.clear();
    this.#countedSince = now;
  }

  #report(lag: number, now: number): void {
    const [name, ms = 0] = [...this.#costs].sort(([, one], [, other]) => other - one)[0] ?? [];
    // Otherwise something else has held the machine, such as a snapshot or a migration.
    if (ms < lag * MIN_COST_SHARE) return;
    const message =
      `live queries are ${(lag / 1000).toFixed(1)} s behind, and query "${name}" takes the most time: give it and all frequent commands ` +
      "an entry in the machine's tags, so that a command reruns fewer queries, or spread the clients over more members";
    this.notices.throttled("live queries", now, () => ({ kind: "live-queries-behind", message }));
  }
}
