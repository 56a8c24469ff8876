/** Campaigns of several machines: each runs seeds of its own, and their reports become one. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runCli, temporaryDirectory } from "../../support/processes/harness.js";

interface Report {
  readonly seed: number;
  readonly runs: number;
  readonly actions: number;
  readonly core: string;
}

async function campaign(share: number): Promise<{ readonly line: string; readonly report: Report }> {
  const bounds = ["--seed", "5", "--runs", "2", "--share", `${share}`, "--out", temporaryDirectory()];
  const { stdout } = await runCli(["sim", "--campaign", ...bounds, "--json"]);
  return { line: stdout.trim(), report: JSON.parse(stdout) };
}

test("shares have no seed in common, and their sum is that of all", async () => {
  const shares = [await campaign(0), await campaign(1)];
  expect(shares.map(({ report }) => report.seed)).toEqual([5, 7]);
  const file = join(temporaryDirectory(), "reports");
  writeFileSync(file, `metalraft: progress\n${shares.map(({ line }) => line).join("\r\n")}\n`);
  const sum = JSON.parse((await runCli(["sim", "--sum", file, "--json"])).stdout);
  const actions = shares.reduce((all, { report }) => all + report.actions, 0);
  expect(sum).toMatchObject({ seed: 5, runs: 4, actions, failures: [] });
});

test("what is no report is refused by its position, and so are reports of different cores", async () => {
  const { line, report } = await campaign(0);
  const file = join(temporaryDirectory(), "reports");
  writeFileSync(file, `${line}\n{"runs": 1}\n`);
  expect((await runCli(["sim", "--sum", file])).stderr).toContain(`report 2 in ${file} is not one of`);
  writeFileSync(file, `${line}\n${line.replace(report.core, "another")}\n`);
  expect((await runCli(["sim", "--sum", file])).stderr).toContain("different cores");
});
