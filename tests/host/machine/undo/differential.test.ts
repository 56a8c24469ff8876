/** Random programs behave through the undo log as on plain data. tests/runtimes/undo.test.ts runs many more. */

import { it } from "vitest";
import { byExtent } from "../../../support/extent.js";
import { compareOnSeed, PROGRAMS_PER_SEED } from "./differential.js";

const SEEDS_PER_TEST = 8;
const firstSeeds = Array.from({ length: byExtent({ quick: 3, all: 200 }) }, (_, at) => at * SEEDS_PER_TEST);

it.each(firstSeeds)(`${SEEDS_PER_TEST * PROGRAMS_PER_SEED} programs, from seed %i on`, async (first) => {
  for (let seed = first; seed < first + SEEDS_PER_TEST; seed++) await compareOnSeed(seed);
});
