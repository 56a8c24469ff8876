/**
 * The faults of the host world. Each fault has a switch (whether a run has it), a rate (below, times a factor that a
 * run may choose), and a counter.
 */

import { type FaultMix, type FaultWords, formatFaultList, parseFaultList } from "../../base/fault-list.js";
import type { EventQueue } from "./event-queue.js";
import { ALL_FAULTS, CHAOS, type ChaosFault, HOST_FAULTS, type HostFault } from "./fault-kinds.js";
import type { Rng } from "./rng.js";
import type { Script, Site } from "./script.js";

/** How often each comes: out of a million calls, messages or writes; those of CHAOS, among what chaos brings. */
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
 * Reads "all", "none", or names with commas between, each perhaps with a factor: "eio:10,power".
 * @throws {FaultListError}
 */
export function parseHostFaults(list: string): HostFaultMix {
  return parseFaultList(list, WORDS);
}

/** A mix as `parseHostFaults` reads it. */
export function formatHostFaults(mix: HostFaultMix): string {
  return formatFaultList(mix, WORDS);
}

/** Draws faults and counts them. */
export class Faults {
  /** Injected so far. */
  readonly counts: Record<HostFault, number>;
  /** False once they have stopped. */
  on = true;

  constructor(
    private readonly mix: HostFaultMix,
    private readonly random: Rng,
    private readonly queue: EventQueue,
    /** Where faults are noted, or come from; undefined if they are drawn and forgotten. */
    readonly script?: Script,
  ) {
    this.counts = Object.fromEntries(ALL_FAULTS.map((fault) => [fault, 0])) as Record<HostFault, number>;
  }

  has(fault: HostFault): boolean {
    return this.on && this.mix.has(fault);
  }

  /** Whether it happens now, according to its rate. */
  chance(fault: HostFault): boolean {
    const factor = this.mix.get(fault);
    if (!this.on || factor === undefined) return false;
    return this.random.below(MILLION) < RATES[fault] * factor;
  }

  /**
   * Whether it happens now, drawn or planned.
   * @param rng the source from which it draws its details
   */
  befalls(fault: HostFault, drawn: boolean, rng: Rng, site: Site): boolean {
    if (!this.has(fault)) return false;
    return this.script === undefined ? drawn : this.script.decide(fault, drawn, rng, site, this.queue.now);
  }

  /** Whether it happens now, drawn or planned. The caller counts it once it has happened. */
  draws(fault: HostFault, rng: Rng, site: Site): boolean {
    return this.befalls(fault, this.chance(fault), rng, site);
  }

  /** @param what describes what it did, where faults are recorded */
  count(fault: HostFault, what?: () => string): void {
    this.counts[fault]++;
    if (what !== undefined) this.script?.tell(fault, what());
  }

  /** The next fault of chaos, undefined if this run has none. */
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
