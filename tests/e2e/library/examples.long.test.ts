/** The examples of replicas, as three processes whose leader is killed. The job queue needs SQLite, and is in tests/runtimes/. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { announced, EXAMPLE_TIMEOUT, ROOT, runExample } from "../../support/processes/example.js";
import { compiled, startExample } from "./example-cluster.js";

it("the bank moves each amount once", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const { leader, one, other, restart } = await startExample("bank");
  expect(await one.type("transfer treasury ada 100")).toBe("transferred");
  const inFlight = one.type("transfer treasury ada 20");
  await leader.kill();
  expect(await inFlight).toBe("transferred");
  expect(await other.type("transfer ada bob 500")).toBe("refused");
  expect(await other.type("balance ada")).toBe("ada has 120");
  expect(await restart(leader).type("balance treasury")).toBe("treasury has 880");
});

it("the cron job runs once in each period", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const { leader, one, other } = await startExample("cron");
  const wait = { timeout: EXAMPLE_TIMEOUT };
  const numbersOf = (lines: readonly string[]) => lines.map((line) => (line.match(/\d+/g) ?? []).map(Number));
  await vi.waitUntil(() => [leader, one, other].some(({ lines }) => lines.length > 0), wait);
  await leader.kill();
  const before = one.lines.length + other.lines.length;
  await vi.waitUntil(() => one.lines.length + other.lines.length >= before + 2, wait);
  const runs = numbersOf([...leader.lines, ...one.lines, ...other.lines]).sort(([a = 0], [b = 0]) => a - b);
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
