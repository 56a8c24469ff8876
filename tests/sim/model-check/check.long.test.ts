/**
 * The model checker at length: larger worlds are searched completely, removed rules are found with a shortest path to
 * the violation, and a core that breaks an assumption of the search is not searched.
 */

import { describe, expect, it } from "vitest";
import { AssumptionBroken, check } from "../../../sim/model-check/index.js";
import { byExtent } from "../../support/extent.js";
import { compileMutant, FOUND, UNFIT } from "./check-mutants.js";

/** MiB that searches in tests reserve; they touch a fraction of it. */
const MEMORY = 1024;
/** A bound on hanging, in ms, for what compiles a core or searches some ten thousand worlds. */
const TIMEOUT = 240_000;

describe("a larger world", () => {
  it(
    "of three nodes and two terms, with crashes, is searched completely",
    async () => {
      const world = { nodes: 3, maxTerm: 2, maxLog: 1, crashes: 1, storage: "sync" as const };
      const result = await check({ ...world, memory: MEMORY, selfCheck: false });
      expect(result).toMatchObject({ ...world, complete: true, violations: 0 });
      expect(result.states).toBeGreaterThan(10_000);
    },
    TIMEOUT,
  );

  it("is the larger the more flushes may be in flight, up to as many as there ever are", async () => {
    const world = { nodes: 2, maxTerm: 1, maxLog: 2, crashes: 1, memory: MEMORY };
    const states: number[] = [];
    for (const underWay of [1, 2, 15, "any"] as const) states.push((await check({ ...world, underWay })).states);
    const [one = 0, two = 0, most, any] = states;
    expect(two).toBeGreaterThan(one);
    expect(any).toBeGreaterThanOrEqual(two);
    expect(any).toBe(most);
  });

  it("has fewer states when one node campaigns for each term, and is complete", async () => {
    const world = { nodes: 3, maxTerm: 2, maxLog: 1, storage: "sync" as const, selfCheck: false, memory: MEMORY };
    const any = await check(world);
    const named = await check({ ...world, campaigns: [1, 3] });
    expect(named).toMatchObject({ complete: true, campaigns: [1, 3] });
    // Node 3 has led in it: without a second term there would be fewer still.
    expect(named.states).toBeGreaterThan((await check({ ...world, maxTerm: 1, campaigns: [1] })).states);
    expect(named.states).toBeLessThan(any.states);
  });

  it("has messages that bring a log in pieces when commands are long", async () => {
    const world = { nodes: 2, maxTerm: 2, maxLog: 3, storage: "sync" as const, memory: MEMORY };
    const together = await check(world);
    const apart = await check({ ...world, commandBytes: 152 });
    expect(apart.complete).toBe(true);
    expect(apart.states).toBeGreaterThan(together.states);
  });

  it("has about half the states when names do not count", async () => {
    const options = { nodes: 2, maxTerm: 1, maxLog: 1, memory: MEMORY };
    const { states } = await check(options);
    const all = await check({ ...options, symmetry: false });
    expect(all.states).toBeGreaterThan(states);
    expect(all.states).toBeLessThanOrEqual(2 * states);
  });
});

describe("a removed rule is found", () => {
  // Compiling each mutant takes seconds, so only `npm run test:all` tries them all.
  it.each(byExtent({ quick: FOUND.filter((_, at) => at % 2 === 0), all: FOUND }))(
    "$name: $rule after $steps steps",
    async ({ rule, steps, world, ...mutant }) => {
      const { ended, violation, violations } = await check({ memory: MEMORY, ...world }, await compileMutant(mutant));
      expect({ ended, violations }).toEqual({ ended: "violation", violations: 1 });
      expect(violation?.rule).toBe(rule);
      expect(violation?.steps, violation?.steps.join("\n")).toHaveLength(steps);
      expect(violation?.steps[0]).toBe("fire the election timer of 1");
    },
    TIMEOUT,
  );
});

describe("a core that breaks what the search rests on is refused", () => {
  it.each(UNFIT)(
    "$name",
    async ({ message, ...mutant }) => {
      const core = await compileMutant(mutant);
      const search = check({ nodes: 2, maxTerm: 1, maxLog: 1, memory: MEMORY }, core);
      await expect(search).rejects.toThrow(message);
      await expect(search).rejects.toThrow(AssumptionBroken);
    },
    TIMEOUT,
  );
});
