/** `simulate` over many seeds. METALRAFT_SEEDS and METALRAFT_RUNS make it longer. */

import { describe, expect, it } from "vitest";
import { BUGGY, CORRECT } from "./machines.js";

const SEEDS = Array.from({ length: Number(process.env["METALRAFT_SEEDS"] ?? 1) }, (_, at) => at + 2);
const RUNS = Number(process.env["METALRAFT_RUNS"] ?? 25);

describe("with default settings", { timeout: 24 * 3_600_000 }, () => {
  it.each(BUGGY)("every seed finds that %s", async (_, subject) => {
    for (const seed of SEEDS)
      await expect(subject()({ seed }), `seed ${seed}`).rejects.toMatchObject({ name: "MachineFailure" });
  });

  it.each(Object.entries(CORRECT))("no run accuses %s", async (_, subject) => {
    expect((await subject()({ seed: 1000, runs: RUNS })).runs).toBe(RUNS);
  });
});
