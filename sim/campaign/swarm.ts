/**
 * Swarm testing (Groce and others, 2012): each seed draws its own mix of faults, weights, sizes and features. Leaving
 * some things out of a run makes room for more of the rest, so runs reach states that a run with everything hardly ever
 * does. Some states need more than that; they have mixes of their own (mixes.ts), which a fixed share of the seeds use.
 */

import { Random } from "../base/random.js";
import {
  type Draw,
  type Fault,
  RARER_FAULTS,
  USUAL_FAULTS,
  WEIGHTS,
  type Weights,
} from "../core-world/faults/faults.js";
import { ROOMY_CAPACITY, type SettingsOptions, TINY_CAPACITY } from "../core-world/settings.js";
import { drawMix, MIX_NAMES, type MixName } from "./mixes.js";

/** Numbers of nodes, each as often as it appears here. A single node is rare, because little can go wrong with it. */
const NODES = [1, 2, 2, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 5, 6, 7, 7];
/** Fewest and most actions of a run. Most runs are short, so that many mixes are tried. */
const STEPS = { least: 500, most: 20_000 } as const;
/** Usual kinds of faults stay with a chance of 1 to CHANCES out of CHANCES. */
const CHANCES = 4;
/** Half of the runs have no rare faults. In the others, each has a chance of 1 to MAX_RARER in this number. */
const RARER_CHANCES = 10;
const MAX_RARER = 4;
/** One run in this many has clients with sessions. */
const SESSIONS = 3;
/** The factors from which each action's weight multiplier is drawn. */
const FACTORS = [0.25, 1, 1, 4];
/** Multipliers for the actions that a run needs to make progress: with fewer of them, nothing happens until faults
 * stop. */
const DRIVING_FACTORS = [1, 1, 2, 4];
/** From this cluster size on, actions that make progress get a further multiplier: nodes send each other more. */
const MANY_NODES = 4;
const MORE_DRIVING = 2;
/** The multipliers for the passing of time. If it passes faster than messages arrive, nobody is elected. */
const TIME_FACTORS = [0.25, 0.5, 1, 1, 2];
const DRIVING: readonly Draw[] = ["deliver", "durable", "restart", "heal"];
/** The weights in swarm runs. Most reads go to nodes that believe they lead, since others refuse or forward them. */
const SWARM_WEIGHTS: Weights = { ...WEIGHTS, query: 20, leaderQuery: 60 };
/** One seed in this many uses a mix that concentrates on one thing. */
const FOCUSED = 3;
/** The choices for the number of entries kept after a snapshot. */
const KEPT = [0, 0, 5, 40, 1000];
/** How far clocks drift apart in a run with leases, in thousandths. */
const DRIFTS = [0, 0, 0, 50, 200];
/** The choices for the number of idle rounds after which a group quiesces. */
const QUIESCE_ROUNDS = [0, 0, 0, 1, 3];
const HEARTBEATS = [10, 10, 30];
const INFLIGHT = [1, 2, 3, 16];
/** Mixed into the seed of the generator that draws a run's settings. */
const SALT = 0x5bd1e995;

/** The run that a campaign does for a seed. */
export function drawSwarm(seed: number): SettingsOptions {
  const own = generatorOf(seed);
  const mix = drawMixName(own);
  return mix === null ? drawAnything(seed, own) : drawMix(mix, seed, own);
}

/** The mix of a campaign's seed; null if it has none. */
export function mixOf(seed: number): MixName | null {
  return drawMixName(generatorOf(seed));
}

/** The generator for the settings of a seed. The world draws from the seed itself; this makes another sequence of
 * numbers. */
export function generatorOf(seed: number): Random {
  return new Random(new Random(seed).next() ^ SALT);
}

function drawMixName(own: Random): MixName | null {
  return own.oneIn(FOCUSED) ? (MIX_NAMES[own.below(MIX_NAMES.length)] ?? null) : null;
}

/** A run whose seed draws everything that can be drawn. */
function drawAnything(seed: number, own: Random): SettingsOptions {
  const pick = (values: readonly number[]) => values[own.below(values.length)] as number;
  const base = own.oneIn(2) ? TINY_CAPACITY : ROOMY_CAPACITY;
  const capacity = {
    ...base,
    keepEntries: pick(KEPT),
    leaseDrift: pick(DRIFTS),
    quiesceRounds: pick(QUIESCE_ROUNDS),
    heartbeat: pick(HEARTBEATS),
    inflightMessages: pick(INFLIGHT),
  };
  const chance = 1 + own.below(CHANCES);
  const usual = USUAL_FAULTS.filter(() => own.below(CHANCES) < chance);
  const range = own.oneIn(3) ? STEPS.most : STEPS.most >> 2;
  const steps = STEPS.least + own.below(range - STEPS.least);
  const nodes = pick(NODES);
  const drawn = { seed, nodes, steps, weights: drawWeights(nodes, own), capacity, liveness: true };
  return { ...drawn, faults: [...usual, ...drawRarer(own)], sessions: own.oneIn(SESSIONS) };
}

function drawRarer(random: Random): Fault[] {
  if (random.oneIn(2)) return [];
  const chance = 1 + random.below(MAX_RARER);
  return RARER_FAULTS.filter(() => random.below(RARER_CHANCES) < chance);
}

function drawWeights(nodes: number, random: Random): Weights {
  const weights = Object.entries(SWARM_WEIGHTS).map(([draw, weight]) => {
    if (weight === 0) return [draw, 0];
    const drives = DRIVING.some((driving) => driving === draw);
    const factors = drives ? DRIVING_FACTORS : draw === "time" ? TIME_FACTORS : FACTORS;
    const much = drives && nodes >= MANY_NODES ? MORE_DRIVING : 1;
    const factor = much * (factors[random.below(factors.length)] as number);
    return [draw, Math.max(1, Math.round(weight * factor))];
  });
  return Object.fromEntries(weights) as Weights;
}
