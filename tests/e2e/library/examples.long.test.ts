/** The examples of replicas, as three processes whose leader is killed. The job queue needs SQLite, and is in tests/runtimes/. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { announced, compiled, EXAMPLE_TIMEOUT, ROOT, runExample } from "../../support/processes/example.js";
import { ExampleCluster } from "../../support/processes/example-cluster.js";

it("the bank moves each amount once", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const cluster = await ExampleCluster.start("bank");
  const { leader, one, other } = await cluster.roles();
  expect(await cluster.type(one, "transfer treasury ada 100")).toBe("transferred");
  const inFlight = cluster.type(one, "transfer treasury ada 20");
  await cluster.end(leader, "SIGKILL");
  expect(await inFlight).toBe("transferred");
  expect(await cluster.type(other, "transfer ada bob 500")).toBe("refused");
  expect(await cluster.type(other, "balance ada")).toBe("ada has 120");
  cluster.start(leader);
  expect(await cluster.type(leader, "balance treasury")).toBe("treasury has 880");
});

it("the cron job runs once in each period", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const cluster = await ExampleCluster.start("cron");
  const { leader, one, other } = await cluster.roles();
  const wait = { timeout: EXAMPLE_TIMEOUT };
  const numbersOf = (lines: readonly string[]) => lines.map((line) => (line.match(/\d+/g) ?? []).map(Number));
  await vi.waitUntil(() => cluster.lines(leader, one, other).length > 0, wait);
  await cluster.end(leader, "SIGKILL");
  const before = cluster.lines(one, other).length;
  await vi.waitUntil(() => cluster.lines(one, other).length >= before + 2, wait);
  const runs = numbersOf(cluster.lines(leader, one, other)).sort(([a = 0], [b = 0]) => a - b);
  const [periods, tokens] = [runs.map(([period]) => period), runs.map(([, token = 0]) => token)];
  expect(new Set(periods).size).toBe(periods.length);
  expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
});

it("the guide's first program prints what it says", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const [, block = ""] = /```js\n([\s\S]*?)```/.exec(readFileSync(join(ROOT, "docs/guide/embedding.md"), "utf8")) ?? [];
  expect(announced(block)).not.toBe("");
  expect(await runExample(new Map([["example.mjs", block]]), "example.mjs")).toBe(announced(block));
});

it.each(["bank", "cron"])("the %s passes its simulation", { timeout: EXAMPLE_TIMEOUT }, async (name) => {
  const files = new Map(["machine", "machine.test"].map((file) => [`${file}.mjs`, compiled(name, file)]));
  const report = await runExample(files, "machine.test.mjs", ["--test", "--test-reporter=tap"]);
  expect(report).toMatch(/^# pass 1$/m);
});
