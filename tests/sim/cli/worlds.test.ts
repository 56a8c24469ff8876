/** The model checker on several machines: each searches a world by its number, and the reports become one table. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runCli, temporaryDirectory } from "../../support/processes/harness.js";

const SEARCH = ["check", "--json", "--no-self-check", "--memory", "1024"];

test("reports of several worlds become one, and bounds beside a world are refused", async () => {
  const file = join(temporaryDirectory(), "logs");
  const runs = [await runCli([...SEARCH, "--world", "0"]), await runCli([...SEARCH, "--world", "7"])];
  expect(runs.map(({ code }) => code)).toEqual([0, 0]);
  // As the logs of pods are: with progress between the reports.
  writeFileSync(file, runs.map(({ stderr, stdout }) => stderr + stdout).join(""));
  const sum = await runCli(["check", "--sum", file]);
  expect(sum).toMatchObject({ code: 0, stdout: expect.stringContaining("2 worlds, 0 violations") });
  expect(sum.stdout).toMatch(/^\| 3 \| 2 \| 1 \| 0 \| sync \| none \| \d+ \|/m);

  const refused = await runCli([...SEARCH, "--world", "0", "--nodes", "2"]);
  expect(refused.code).not.toBe(0);
  expect(refused.stderr).toContain("leave out --nodes");
  writeFileSync(file, "no report\n");
  expect((await runCli(["check", "--sum", file])).stderr).toContain("has no report");
});
