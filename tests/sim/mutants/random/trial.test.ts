/** What counts as the catch of a random mutant. The tests' runner is a fake. */

import { expect, it } from "vitest";
import { CAMPAIGN, type Test } from "../../../../sim/mutants/random/coverage.js";
import type { Site } from "../../../../sim/mutants/random/sites.js";
import { type Runner, trial } from "../../../../sim/mutants/random/trial.js";

const SITE: Site = { name: "slip", file: "host/storage/wal/writer.ts", kind: "await", start: 0, end: 0, instead: "" };
const NEAR: Test = { file: "tests/host/storage/wal/commit.test.ts", title: "near", ms: 1500 };
const FAR: Test = { file: "tests/host/replica/calls.test.ts", title: "far", ms: 1000 };
const HUGE: Test = { ...NEAR, title: "huge", ms: 60_000 };
const WORLD: Test = { file: CAMPAIGN, title: "world", ms: 10 };

type Behaviour = (test: Test, isMutated: boolean) => boolean | "hangs";

/** @param fails says what a test does */
function verdictOf(fails: Behaviour, reaching = [WORLD, HUGE, FAR, NEAR]) {
  const run: Runner = async (tests, isMutated, limit) => {
    for (const test of tests) {
      const result = fails(test, isMutated);
      if (result === "hangs") return { ms: limit, outcome: "undecided", by: "" };
      if (result) return { ms: 1, outcome: "caught", by: test.title, test };
    }
    return { ms: 1, outcome: "nothing", by: "" };
  };
  return trial(SITE, reaching, run).then(({ by, outcome }) => `${outcome}: ${by}`);
}

it("the nearest test comes first, and the campaign last", async () => {
  expect(await verdictOf((_, isMutated) => isMutated)).toBe("caught: near");
  expect(await verdictOf((test, isMutated) => isMutated && test === WORLD)).toBe("caught: world");
});

it("a survivor's verdict says how many tests the budget has allowed", async () => {
  expect(await verdictOf((test, isMutated) => isMutated && test === HUGE)).toBe(
    "survived: 2 of 3 tests, 1 of 1 worlds",
  );
  expect(await verdictOf(() => true, [])).toBe("unreached: ");
});

it("a test that fails only once, or also without the mutant, catches nothing", async () => {
  let runs = 0;
  expect(await verdictOf(() => ++runs === 1)).toBe("survived: 1 of 3 tests, 1 of 1 worlds");
  expect(await verdictOf((test) => test === NEAR)).toBe("survived: 1 of 3 tests, 1 of 1 worlds");
});

it("a hang is no catch, and counts only if the tests end without the mutant", async () => {
  expect(await verdictOf((_, isMutated) => isMutated && "hangs")).toBe(`hangs: ${NEAR.file}`);
  expect(await verdictOf(() => "hangs")).toBe("survived: 0 of 3 tests, 0 of 1 worlds");
});
