/** `metalraft sim --mutant`, and the diagram of the run that it finds. */

import { expect, it } from "vitest";
import { runCli, temporaryDirectory } from "../../support/processes/harness.js";

it("shows a failing run of a mutant, drawn up to the step that breaks the rule", { timeout: 300_000 }, async () => {
  const { code, stderr } = await runCli([
    "sim",
    "--mutant",
    "up-to-date-by-index-alone",
    "--minutes",
    "4",
    "--out",
    temporaryDirectory(),
  ]);
  expect(code).toBe(1);
  const diagram = stderr.slice(stderr.indexOf("shrunk to"));
  const drawn = [...diagram.matchAll(/^metalraft: (\d+) {2}/gm)].at(-1)?.[1];
  expect(Number(drawn)).toBeGreaterThanOrEqual(Number(/step (\d+) of seed/.exec(diagram)?.[1]));
});

it("names the mutants if there is none of a name", async () => {
  expect((await runCli(["sim", "--mutant", "nothing"])).stderr).toContain("up-to-date-by-index-alone");
});
