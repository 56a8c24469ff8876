/**
 * Finds out which tests reach each drawn mutant. All eligible tests run once, on sources that have a probe in place of
 * each mutant. Probes and tests append to one log, so the processes that a test starts count too.
 */

import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "../child.js";
import { replaceSource } from "../workshop.js";
import type { Site } from "./sites.js";

/** A test that has passed. `ms` is its time on the processor and in waits, which other programs hardly change. */
export interface Test {
  readonly file: string;
  readonly title: string;
  readonly ms: number;
}

/** The short campaign, as a test file that exists only in the workshop. So each of its runs is a test like any other. */
export const CAMPAIGN = "tests/sim/mutants/short-campaign.test.ts";
const CAMPAIGN_SOURCE = `
import { expect, it } from "vitest";
import { findInWorlds, namedWorlds, replicaWorlds } from "../../../sim/mutants/worlds.js";
for (const world of [...replicaWorlds(30), ...namedWorlds(21)])
  it(world.name, async () => expect(await findInWorlds([world])).toBeUndefined());`;

/** The tests that may catch a mutant. The others take too long for a map of every draw. */
export const ELIGIBLE = [
  ...["replica", "member", "machine/sqlite", "storage", "recovery", "handler"].map((name) => `tests/host/${name}/`),
  "tests/host/cli/admin/backup-check.test.ts",
  "tests/host/cli/inspect/",
  CAMPAIGN,
];

export const TEST_ENVIRONMENT = { METALRAFT_TESTS: "long", METALRAFT_BUILT: "yes" };

export function addCampaign(directory: string): void {
  writeFileSync(join(directory, CAMPAIGN), CAMPAIGN_SOURCE);
}

/** Logs that the running test has reached a site, unless the condition there has the mutant's value anyway. */
const probeSource = (log: string) => `
var lastTests;
function reached(site, value, ...same) {
  const test = globalThis.process?.env.METALRAFT_TEST;
  if (test === undefined || same.includes(value) || (lastTests ??= [])[site] === test) return value;
  lastTests[site] = test;
  process.getBuiltinModule("fs").appendFileSync(${JSON.stringify(log)}, JSON.stringify({ site, test }) + "\\n");
  return value;
}`;

/** Names the running test, and logs it if it passes. What a hook reaches before a test counts for that test. */
const hookSource = (log: string) => `
import { appendFileSync } from "node:fs";
import { randomUUID } from "node:crypto";
import { performance } from "node:perf_hooks";
import { beforeEach } from "vitest";
const titleOf = ({ suite, name }) => (suite ? titleOf(suite) + " " : "") + name;
const spent = ({ user, system } = process.cpuUsage()) => (user + system) / 1000 + performance.nodeTiming.idleTime;
process.env.METALRAFT_TEST = randomUUID();
beforeEach(({ task, onTestFinished }) => {
  const before = spent();
  onTestFinished(() => {
    const passed = { file: task.file.name, title: titleOf(task), ms: Math.round(spent() - before) };
    const line = JSON.stringify({ test: process.env.METALRAFT_TEST, passed });
    if (task.result.state === "pass") appendFileSync(${JSON.stringify(log)}, line + "\\n");
    process.env.METALRAFT_TEST = randomUUID();
  });
});`;

/** Wraps each site of a file in a call of the probe, which gets the site's position in `sites`. Sites may be nested. */
export function withProbes(file: string, source: string, sites: readonly Site[]): string {
  const insertions = sites.flatMap(({ end, file: own, instead, kind, start }, at) => {
    if (own !== file) return [];
    const same = /^\((true|false)\)$/.test(instead) ? `, ${instead}` : "";
    const { close, open } = {
      statement: { open: `{ reached(${at}); `, close: " }" },
      await: { open: `(reached(${at}), `, close: ")" },
      condition: { open: ` reached(${at}, `, close: `${same})` },
    }[kind];
    return [
      { offset: start, order: end - start, text: open },
      { offset: end, order: source.length * 2 - (end - start), text: close },
    ];
  });
  // From the end of the file backwards. At one offset, the later insertion comes to stand before the earlier one.
  insertions.sort((one, other) => other.offset - one.offset || one.order - other.order);
  return insertions.reduce((result, { offset, text }) => result.slice(0, offset) + text + result.slice(offset), source);
}

/** A bound on hanging, in ms. */
const LIMIT = 3_600_000;

/** Puts the probes into a workshop, and runs the eligible tests there. A test that fails is left out of the log. */
export async function recordCoverage(directory: string, sites: readonly Site[], log: string, jobs: number) {
  writeFileSync(log, "");
  for (const file of new Set(sites.map((site) => site.file))) {
    const source = readFileSync(join(directory, file), "utf8");
    replaceSource(directory, file, withProbes(file, source, sites) + probeSource(log));
  }
  appendFileSync(join(directory, "tests/support/wait-bounds.ts"), hookSource(log));
  const args = ["node_modules/vitest/vitest.mjs", "run", ...ELIGIBLE, `--maxWorkers=${jobs}`];
  const { ended, output } = await runProgram(args, { cwd: directory, env: TEST_ENVIRONMENT, limit: LIMIT });
  if (!ended) throw new Error(`the tests did not end within ${LIMIT} ms:\n${output}`);
  return output;
}

/** Returns the tests that have reached a site, by the site's position in the draw. */
export function readCoverage(log: string): (site: number) => Test[] {
  const text = readFileSync(log, "utf8").trimEnd();
  const lines = text.split("\n").map((line) => JSON.parse(line) as { test: string; site?: number; passed?: Test });
  return (site) => {
    const reaching = new Set(lines.filter((line) => line.site === site).map(({ test }) => test));
    return lines.flatMap(({ passed, test }) => (passed !== undefined && reaching.has(test) ? [passed] : []));
  };
}
