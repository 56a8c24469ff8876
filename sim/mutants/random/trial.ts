/** Tests one random mutant: the tests that reach it run in batches, the nearest and cheapest first, until one fails. */

import { basename, dirname } from "node:path";
import type { Finding } from "../finding.js";
import { CAMPAIGN, type Test } from "./coverage.js";
import type { Site } from "./sites.js";

/** The most that each batch may cost, in ms: first those of the tests, and then the one of the campaign. */
const TEST_BATCHES = [2000, 8000, 30_000];
const CAMPAIGN_BATCHES = [15_000];
/** What it costs, in ms, to load a test file, and at least to run a test. */
const FILE_COST = 200;
const MIN_COST = 30;
/** A batch counts as hanging after this many ms, plus this multiple of its cost. */
const HANG_MS = 20_000;
const HANG_FACTOR = 5;

export interface Verdict {
  readonly name: string;
  /** "unreached" is a survivor that no eligible test reaches. */
  readonly outcome: "caught" | "hangs" | "survived" | "unreached";
  /** The test that has failed, or how many tests have run. */
  readonly by: string;
}

/** Runs tests with the mutant or without it, for at most `limit` ms. */
export type Runner = (tests: readonly Test[], isMutated: boolean, limit: number) => Promise<Finding>;

function costOf(tests: readonly Test[]): number {
  const files = new Set(tests.map(({ file }) => file));
  return tests.reduce((sum, { ms }) => sum + Math.max(ms, MIN_COST), files.size * FILE_COST);
}

/** Grows with the number of directories between a test and the source. A test of the source's own name is nearest. */
function distance(source: string, test: string): number {
  if (basename(test).split(".")[0] === basename(source, ".ts")) return 1;
  let steps = 1;
  for (let path = dirname(source); path !== "." && !test.startsWith(`tests/${path}/`); path = dirname(path)) steps++;
  return 4 ** steps;
}

/** The nearest and cheapest tests first. The cheaper tests of its file add to a test's cost, so the files take turns. */
function inOrder(source: string, tests: readonly Test[]): Test[] {
  const spent = new Map<string, number>();
  const ranked = tests
    .toSorted((one, other) => one.ms - other.ms)
    .map((test) => {
      const ms = (spent.get(test.file) ?? FILE_COST) + test.ms;
      spent.set(test.file, ms);
      return { test, rank: ms * distance(source, test.file) };
    });
  return ranked.sort((one, other) => one.rank - other.rank).map(({ test }) => test);
}

/** Takes tests from the front of the queue while they fit the budget. */
function takeBatch(queue: Test[], budget: number): Test[] {
  const batch: Test[] = [];
  for (const test of [...queue]) {
    if (costOf([...batch, test]) <= budget) batch.push(...queue.splice(queue.indexOf(test), 1));
  }
  return batch;
}

/**
 * Runs a batch. A failure counts only if it happens again, and does not happen without the mutant; otherwise the batch
 * goes on without that test. A batch that does not end counts only if it needs at most half the limit without the mutant.
 * @returns the number of tests that have passed, if none has noticed the mutant
 */
async function tryBatch(batch: readonly Test[], run: Runner): Promise<Omit<Verdict, "name"> | number> {
  if (batch.length === 0) return 0;
  const limit = HANG_MS + HANG_FACTOR * costOf(batch);
  const { by, ms, outcome, test } = await run(batch, true, limit);
  if (outcome === "nothing") return batch.length;
  const failed = batch.filter(({ file, title }) => test === undefined || (file === test.file && title === test.title));
  if (failed.length === 0) return 0;
  const unchanged = await run(failed, false, limit);
  if (unchanged.outcome === "nothing") {
    const files = [...new Set(failed.map(({ file }) => file))].join(", ");
    if (ms >= limit && unchanged.ms < limit / 2) return { outcome: "hangs", by: files };
    const again = await run(failed, true, 2 * limit);
    if (again.outcome === "nothing" && test === undefined) return batch.length;
    if (again.ms >= 2 * limit) return { outcome: "hangs", by: files };
    if (again.outcome !== "nothing") return { outcome: "caught", by };
  }
  const others = batch.filter((one) => !failed.includes(one));
  return tryBatch(others, run);
}

export async function trial({ file, name }: Site, reaching: readonly Test[], run: Runner): Promise<Verdict> {
  if (reaching.length === 0) return { name, outcome: "unreached", by: "" };
  const sorted = inOrder(file, reaching);
  const stages = [
    { what: "tests", budgets: TEST_BATCHES, queue: sorted.filter((test) => test.file !== CAMPAIGN) },
    { what: "worlds", budgets: CAMPAIGN_BATCHES, queue: sorted.filter((test) => test.file === CAMPAIGN) },
  ];
  const counts: string[] = [];
  for (const { budgets, queue, what } of stages) {
    const total = queue.length;
    let passed = 0;
    for (const budget of budgets) {
      const result = await tryBatch(takeBatch(queue, budget), run);
      if (typeof result !== "number") return { name, ...result };
      passed += result;
    }
    counts.push(`${passed} of ${total} ${what}`);
  }
  return { name, outcome: "survived", by: counts.join(", ") };
}
