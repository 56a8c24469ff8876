/** The model checker: small worlds are searched completely. Larger ones, and removed rules, are in check.long.test.ts. */

import { describe, expect, it } from "vitest";
import { check } from "../../../sim/model-check/index.js";
import { longTest } from "../../support/extent.js";

/** MiB that searches in tests reserve; they touch a fraction of it. */
const MEMORY = 1024;
/** A bound on hanging, in ms, for what compiles a core or searches some ten thousand worlds. */
const TIMEOUT = 240_000;

describe("a small world", () => {
  longTest(
    "of three nodes is searched completely",
    async () => {
      const progress: number[] = [];
      const result = await check({ nodes: 3, maxTerm: 1, maxLog: 1, memory: MEMORY }, undefined, (found) => {
        progress.push(found);
      });
      expect(result).toMatchObject({ complete: true, ended: "complete", violations: 0, violation: null });
      expect(result.fingerprintCollisionProbability).toBe(0);
      expect(result.sha256).toMatch(/^[0-9a-f]{64}$/);
      // It holds an election, a commit, and what can go wrong in between.
      expect(result.states).toBeGreaterThan(1000);
      expect(result.found).toBeGreaterThanOrEqual(result.states);
      expect(result.transitions).toBeGreaterThan(result.found);
      expect(result.depth).toBeGreaterThan(15);
      expect(progress.length).toBeGreaterThan(0);
    },
    TIMEOUT,
  );

  it.each([
    { crashes: 1 },
    { storage: "sync" as const, maxTerm: 2 },
    { crashes: 1, underWay: 1, maxTerm: 2 },
    { duplicates: 1 },
    { duplicates: 0, crashes: 1 },
    { unreachable: true },
    { symmetry: false },
    { nodes: 1, maxTerm: 2, maxLog: 3, crashes: 2 },
    { membership: "single" as const, storage: "sync" as const, maxLog: 2 },
    { membership: "joint" as const, storage: "sync" as const, maxLog: 3 },
    { membership: "single" as const, voters: 1, maxLog: 2 },
  ])(
    "of two nodes is searched completely: %j",
    async (options) => {
      const result = await check({ nodes: 2, maxTerm: 1, maxLog: 1, memory: MEMORY, ...options });
      expect(result).toMatchObject({ complete: true, violation: null });
    },
    TIMEOUT,
  );

  it("that does not fit the memory is not called complete", async () => {
    const result = await check({ nodes: 3, maxTerm: 2, maxLog: 2, memory: 1 });
    expect(result).toMatchObject({ complete: false, ended: "memory", violations: 0 });
  });

  it("whose time is up is not called complete", async () => {
    const result = await check({ nodes: 3, maxTerm: 2, maxLog: 2, memory: MEMORY, minutes: 0 });
    expect(result).toMatchObject({ complete: false, ended: "time", violations: 0 });
  });
});
