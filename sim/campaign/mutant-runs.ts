/**
 * The simulator's runs for a mutant: one of each focused mix, then one with the usual faults, and again with the next
 * seed. So the case that a rule exists for comes up soon, and often enough.
 */

import type { SettingsOptions } from "../core-world/settings.js";
import { drawMix, MIX_NAMES } from "./mixes.js";
import { generatorOf } from "./swarm.js";

/** The cluster sizes of the runs with the usual faults, in rotation. */
const NODES = [3, 5, 4, 3, 7] as const;
/** The actions of a run with the usual faults: enough for snapshots, membership changes and full windows. */
const STEPS = 20_000;

/** A run, and its name in reports. */
export interface MutantRun {
  readonly name: string;
  readonly options: SettingsOptions;
}

/** Yields `count` runs for a mutant, the same ones each time. */
export function* mutantRuns(count: number): Generator<MutantRun> {
  const period = MIX_NAMES.length + 1;
  for (let i = 0; i < count; i++) {
    const seed = 1 + Math.floor(i / period);
    const mix = MIX_NAMES[i % period];
    const nodes = NODES[seed % NODES.length] ?? 3;
    yield mix === undefined
      ? {
          name: `usual faults, --seed ${seed} --nodes ${nodes} --steps ${STEPS}`,
          options: { seed, nodes, steps: STEPS },
        }
      : { name: `${mix}, seed ${seed}`, options: drawMix(mix, seed, generatorOf(seed)) };
  }
}
