/**
 * The faults of a run. Some kinds need a coincidence: a page tears only if power fails during a write that crosses its end. So a seed
 * may have a focus: one kind of fault that its run makes likely. A simulation picks such seeds for the kinds that it has not met yet.
 */

import type { FaultMix } from "../../base/fault-list.js";
import { Random } from "../../base/random.js";
import { MACHINE_FAULTS, type MachineFault } from "../options.js";

/** One seed in this many has a focus: a kind of fault that its run makes likely. */
const FOCUSED_SEEDS = 3;
/** The fault that a run focuses on is this many times as frequent as usual. */
const FOCUS_FACTOR = 10;
/** The faults that decide what a power failure does to unsynced writes. */
const POWER_EFFECTS: readonly MachineFault[] = ["lost", "torn-sector", "torn-page", "reorder", "names"];

export const AIMED_FAULTS = ["pause", "kill", "delay"] as const;
export type Aim = (typeof AIMED_FAULTS)[number];
/** The aimed faults that the runs of a program take in turn. Left to chance, some simulations would lack one. */
export const AIMS = [undefined, ...AIMED_FAULTS];

/**
 * The only kind of fault that strikes the programs of a run; undefined if all kinds do. An aimed fault does harm only if the other members
 * go on meanwhile, and a lost call can make up for a repeated one.
 */
export function aimOf(seed: number): Aim | undefined {
  return focusOf(seed) === undefined ? new Random(seed).fork().fork().fork().pick(AIMS) : undefined;
}

export function focusOf(seed: number): MachineFault | undefined {
  const random = new Random(seed).fork().fork();
  return random.oneIn(FOCUSED_SEEDS) ? random.pick(MACHINE_FAULTS) : undefined;
}

/**
 * The seed of a run. The first run has the given seed itself. Neighbouring seeds share none of their later runs.
 * @param focus the focus that the seed of a later run must have
 * @param aim without a focus, the aim that it must have
 */
export function seedOfRun(seed: number, run: number, focus?: MachineFault, aim?: Aim): number {
  if (run === 0) return seed;
  const random = new Random(new Random(seed).next() + run * 2 ** 32);
  for (;;) {
    const drawn = random.below(2 ** 16) * 2 ** 32 + random.next();
    if (focus === undefined ? aim === undefined || aimOf(drawn) === aim : focusOf(drawn) === focus) return drawn;
  }
}

/** Draws the faults of a run. Half of the runs lack some kinds of faults, and so have more of the others. */
export function drawFaultMix(
  allowed: FaultMix<MachineFault>,
  focus: MachineFault | undefined,
  random: Random,
): FaultMix<MachineFault> {
  if (focus === undefined) return random.oneIn(2) ? allowed : new Map([...allowed].filter(() => !random.oneIn(3)));
  const frequent = POWER_EFFECTS.includes(focus) ? [focus, "power"] : [focus];
  return new Map(
    [...allowed].map(([fault, factor]) => [fault, frequent.includes(fault) ? factor * FOCUS_FACTOR : factor]),
  );
}

/** Whether a run with this focus needs writes that span sectors and pages. */
export function needsLongWrites(focus: MachineFault | undefined): boolean {
  return focus !== undefined && POWER_EFFECTS.includes(focus);
}
