/** `simulate` over many seeds. METALRAFT_SEEDS and METALRAFT_RUNS make it longer. */

import { resolve } from "node:path";
import { describe, expect, it } from "vitest";
import type { Machine } from "../../../host/index.js";
import { type SimulateOptions, simulate } from "../../../sim/index.js";
import { MACHINE_FAULTS } from "../../../sim/simulate/options.js";
import { byExtent, exhaustiveTest, INCLUDES_ALL_TIER } from "../../support/extent.js";
import { BUGGY, CORRECT, MORE_RUNS } from "./catalog.js";
import type { Subject } from "./machines.js";
import { reports } from "./programs.js";

const SEEDS = Array.from({ length: Number(process.env["METALRAFT_SEEDS"] ?? 1) }, (_, at) => at + 2);
const RUNS = Number(process.env["METALRAFT_RUNS"] ?? byExtent({ quick: 2, all: 15 }));
const NAMES = ["treasury", "ada", "bob"];

/** A machine of docs/examples/. It imports the built package. */
function example(name: string, generate: SimulateOptions["generate"]): () => Subject {
  return () => async (options) => {
    const module = await import(resolve("docs/examples", name, "machine.ts"));
    return simulate(module[name] as Machine, { generate, ...options } as never);
  };
}

const EXAMPLES = {
  "a leader with fencing": reports,
  "the example bank": example("bank", {
    transfer: (random) => ({ from: random.pick(NAMES), to: random.pick(NAMES), amount: random.below(500) }),
    balance: (random) => random.pick(NAMES),
  }),
  "the example cron": example("cron", { claim: () => undefined, claimed: () => undefined }),
};

describe("with default settings", { timeout: 24 * 3_600_000 }, () => {
  // simulate.test.ts runs the whole catalog with one seed.
  exhaustiveTest.each(BUGGY)("every seed finds that %s", async (name, subject) => {
    for (const seed of SEEDS)
      await expect(subject()({ seed, ...MORE_RUNS[name] }), `seed ${seed}`).rejects.toMatchObject({
        name: "MachineFailure",
      });
  });

  exhaustiveTest("every seed meets every kind of fault with a program", async () => {
    for (const seed of SEEDS) {
      const { counts } = await EXAMPLES["the example cron"]()({ seed, program: () => undefined } as never);
      expect(Object.keys(counts), `seed ${seed}`).toEqual(expect.arrayContaining([...MACHINE_FAULTS]));
    }
  });

  // Each machine has runs of its own.
  const correct = Object.entries({ ...EXAMPLES, ...(INCLUDES_ALL_TIER ? CORRECT : {}) }).map(([name, subject], at) => ({
    name,
    subject,
    seed: 1000 + at,
  }));
  it.each(correct)("no run accuses $name", async ({ seed, subject }) => {
    const { counts, runs } = await subject()({ seed, runs: RUNS });
    expect(runs).toBe(RUNS);
    expect(counts).not.toHaveProperty(["notice: corrupt"]);
  });
});
