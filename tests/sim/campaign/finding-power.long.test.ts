/**
 * How much random runs find. Some cores without one rule are hardly ever noticed in runs of all kinds. The mix that is about
 * the rule finds each of them, within as many seeds as a campaign runs in seconds. In the unchanged core, the same seeds find
 * nothing.
 */

import { beforeAll, describe, expect, it } from "vitest";
import type { CoreModule } from "../../../host/core/module.js";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { exhaustiveTest } from "../../support/extent.js";
import { compileNamed } from "../model-check/check-mutants.js";
import { findInMix } from "./mix-runs.js";

/** Seeds of a mix within which it has to find its mutant. One seed in two or three finds most of them, one in thirty the last. */
const MAX_SEEDS = 12;
const MORE_SEEDS: Readonly<Record<string, number>> = { "late answers": 120 };
/** Bound on compiling a core, in ms: against hanging. */
const COMPILING = 120_000;

const FOUND = [
  ["read-without-a-round", "stale reads", "linearizable reads"],
  ["lease-without-drift", "lease edge", "linearizable reads"],
  ["earlier-term-committed-by-counting", "earlier terms", "leader completeness"],
  ["chunks-of-two-snapshots", "chunks", "liveness"],
  ["witness-gets-what-the-leader-may-lose", "lost payloads", "electability"],
  ["former-voter-does-not-campaign", "joint leases", "electability"],
  ["lease-from-the-time-of-receiving", "late answers", "linearizable reads"],
] as const;

describe.each(FOUND)("%s", (name, mix, rule) => {
  const seeds = MORE_SEEDS[mix] ?? MAX_SEEDS;
  let module: CoreModule;
  beforeAll(async () => {
    module = await compileNamed(name);
  }, COMPILING);

  it(`is found by the mix "${mix}"`, () => {
    expect(findInMix(mix, seeds, new V8Core(module))).toMatchObject({ rule });
  });

  // In CI, the campaign runs the core as it is in these mixes.
  exhaustiveTest("and nothing is found in the core as it is", () => {
    expect(findInMix(mix, seeds, new V8Core())).toBeNull();
  });
});
