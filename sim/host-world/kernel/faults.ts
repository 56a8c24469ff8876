/**
 * The faults of the host world. Each fault has a switch (whether a run has it), a rate (below, times a factor that a
 * run may choose), and a counter.
 */

import { type FaultMix, type FaultWords, formatFaultList, parseFaultList } from "../../base/fault-list.js";
import type { EventQueue } from "./event-queue.js";
import { ALL_FAULTS, CHAOS, type ChaosFault, HOST_FAULTS, type HostFault } from "./fault-kinds.js";
import type { Rng } from "./rng.js";
import type { Script, Site } from "./script.js";

/** The rate of each fault, per million calls, messages or writes. For the faults in CHAOS, it is a relative weight. */
export const RATES: Readonly<Record<HostFault, number>> = {
  // Outcomes of unsynced writes, out of a million power failures that find some.
  lost: 900_000,
  "torn-sector": 500_000,
  "torn-page": 500_000,
  reorder: 500_000,
  names: 700_000,
  "fsync-lie": 60_000,
  "fsync-fail": 1_500,
  misdirect: 4_000,
  eio: 250,
  short: 200_000,
  slow: 4_000,
  drop: 10_000,
  duplicate: 10_000,
  delay: 10_000,
  // Out of a million chunks of snapshots.
  renewal: 200_000,
  // Weights.
  "bit-rot": 16,
  "scattered-rot": 10,
  enospc: 12,
  power: 40,
  blackout: 6,
  kill: 30,
  pause: 20,
  partition: 20,
  snapshot: 20,
  transfer: 16,
  membership: 6,
  disaster: 4,
  unheard: 20,
  misroute: 20,
  "log-loss": 20,
  clock: 10,
  move: 20,
  "empty-volume": 20,
  deploy: 20,
  emfile: 20,
  "mix-up": 20,
  "edited-list": 20,
  lag: 20,
  split: 20,
  skip: 20,
  stall: 20,
  "bad-release": 20,
  migration: 20,
};

export * from "./fault-kinds.js";

const MILLION = 1_000_000;

/** Which faults a run has, and by what factor their rate differs. */
export type HostFaultMix = FaultMix<HostFault>;

const WORDS: FaultWords<HostFault> = {
  faults: ALL_FAULTS,
  sets: { none: [], all: HOST_FAULTS },
  unknown: (name) => `there is no fault "${name}" of hosts: choose among ${HOST_FAULTS.join(", ")}`,
};

/**
 * Parses a mix of faults: "all", "none", or names with optional factors, as in "eio:10,power".
 * @throws {FaultListError}
 */
export function parseHostFaults(list: string): HostFaultMix {
  return parseFaultList(list, WORDS);
}

/** Formats a mix of faults as `parseHostFaults` reads it. */
export function formatHostFaults(mix: HostFaultMix): string {
  return formatFaultList(mix, WORDS);
}

/** Draws faults and counts them. */
export class Faults {
  /** How often each fault has been injected so far. */
  readonly counts: Record<HostFault, number>;
  /** Whether faults are still injected; false once they have stopped. */
  on = true;

  constructor(
    private readonly mix: HostFaultMix,
    private readonly random: Rng,
    private readonly queue: EventQueue,
    /** The script that records or replays the faults; undefined if they are drawn and forgotten. */
    readonly script?: Script,
  ) {
    this.counts = Object.fromEntries(ALL_FAULTS.map((fault) => [fault, 0])) as Record<HostFault, number>;
  }

  has(fault: HostFault): boolean {
    return this.on && this.mix.has(fault);
  }

  /** Draws whether a fault happens now, according to its rate. */
  chance(fault: HostFault): boolean {
    const factor = this.mix.get(fault);
    if (!this.on || factor === undefined) return false;
    return this.random.below(MILLION) < RATES[fault] * factor;
  }

  /** Whether a fault happens now: as `drawn`, or as a script plans. `rng` is the source of the fault's details. */
  befalls(fault: HostFault, drawn: boolean, rng: Rng, site: Site): boolean {
    if (!this.has(fault)) return false;
    return this.script === undefined ? drawn : this.script.decide(fault, drawn, rng, site, this.queue.now);
  }

  /** Whether a fault happens now, by chance or by plan. The caller counts it once it has happened. */
  draws(fault: HostFault, rng: Rng, site: Site): boolean {
    return this.befalls(fault, this.chance(fault), rng, site);
  }

  /** Counts an injected fault. `what` describes its effect, for a script that records faults. */
  count(fault: HostFault, what?: () => string): void {
    this.counts[fault]++;
    if (what !== undefined) this.script?.tell(fault, what());
  }

  /** Draws the next fault to inject at a random moment; undefined if this run has no such faults. */
  drawChaos(): ChaosFault | undefined {
    if (!this.on) return undefined;
    const weights = CHAOS.map((fault) => RATES[fault] * (this.mix.get(fault) ?? 0));
    const sum = weights.reduce((a, b) => a + b, 0);
    if (sum === 0) return undefined;
    let site = (this.random.next() / 2 ** 32) * sum;
    for (const [i, fault] of CHAOS.entries()) {
      site -= weights[i] ?? 0;
      if (site < 0) return fault;
    }
    return undefined;
  }
}
