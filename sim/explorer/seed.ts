/** Runs of the simulator's random driver, as `metalraft sim --seed` takes them. */

import { RandomDriver } from "../core-world/driver/driver.js";
import { parseFaultMix, weightsOf } from "../core-world/faults/fault-mix.js";
import { openRun, type SettingsOptions, settle } from "../core-world/settings.js";
import type { CoreUnderTest } from "../engines/core-under-test.js";
import { Branch } from "./branch.js";

/** The parameters of a run, as in the command's flags. */
export interface Seed {
  readonly seed: number;
  readonly nodes: number;
  readonly steps: number;
  /** The faults, as the flag `--faults` takes them. */
  readonly faults: string;
  readonly sessions: boolean;
  readonly liveness: boolean;
}

function optionsOf({ faults, ...rest }: Seed): SettingsOptions {
  const mix = parseFaultMix(faults);
  const options = { ...rest, faults: [...mix.keys()] };
  const isPlain = [...mix.values()].every((factor) => factor === 1);
  return isPlain ? options : { ...options, weights: weightsOf(mix, settle(options).settings.weights) };
}

/**
 * Runs the simulator's random driver for a seed, and records it as a branch.
 * @throws {Error} when a flag is out of its range
 */
export function runSeed(core: CoreUnderTest, seed: Seed): Branch {
  const { random, settings } = settle(optionsOf(seed));
  const run = openRun(settings, core, random);
  const branch = Branch.begin(core, settings, run);
  const driver = new RandomDriver(run.world, run.clients, random, settings.faults, settings.weights);
  branch.record(() => driver.run(settings.steps));
  return branch;
}
