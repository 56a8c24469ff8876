/** The commands of the guide to Raft print what the page shows. tests/sim/explorer/situations.test.ts has its excerpts. */

import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { moduleOf } from "../../../sim/cli/core.js";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { playSituation } from "../../../sim/explorer/situations/diagram.js";
import { SITUATIONS, situationNamed } from "../../../sim/explorer/situations/situations.js";
import { rootOfSources } from "../../../sim/mutants/root.js";
import { compileQuickly, inWorkshop } from "../../../sim/mutants/workshop.js";
import { runCli } from "../../support/processes/harness.js";
import { commands } from "./snippets.js";

test.each(Object.keys(SITUATIONS))("the situation %s goes wrong without its rule", async (name) => {
  const [command] = commands("raft", `--situation ${name}\n`);
  expect(command?.line).toBe(`npm run sim -- --situation ${name}`);
  const { code, stderr, stdout } = await runCli(["sim", "--situation", name]);
  expect([code, stdout]).toEqual([0, `${command?.shown.join("\n")}\n`]);
  expect(stdout).toContain("\nBroken: ");
  expect(stderr).toContain("is in term 3 and leads");
});

test("a situation runs on the reader's edit of its rule", () =>
  inWorkshop(async (clone) => {
    const paths = (name: string) => [join(rootOfSources(), name), join(clone, name)] as const;
    for (const name of ["assembly", "asconfig.json", "package.json", "build/program"])
      cpSync(...paths(name), { recursive: true });
    for (const name of ["docs", "node_modules", "build/packages", "build/metalraft.wasm"]) symlinkSync(...paths(name));
    const [original, edited] = paths("assembly/raft/commit.ts");
    const runWith = (condition: string) => {
      writeFileSync(edited, readFileSync(original, "utf8").replace(" || index < n.termIndex", condition));
      const args = [join(clone, "build/program/main.js"), "sim", "--situation", "figure-8"];
      return execFileSync(process.execPath, args, { encoding: "utf8", stdio: "pipe" });
    };
    expect(runWith("")).toMatch(/^You have edited the core.*\nBroken: leader completeness/s);
    expect(runWith(" || n.termIndex > index")).toMatch(/^You have edited the core.*\nNo check fails/s);
  }));

test("the situation on reads catches a leader that sends no new heartbeat", () =>
  inWorkshop(async (directory) => {
    const edit = {
      file: "assembly/raft/reads.ts",
      text: "requestRound(n);\n    n.readTicket",
      instead: "n.readTicket",
    };
    const file = await compileQuickly(directory, rootOfSources(), { name: "edit", rule: "ReadIndex", ...edit });
    const { broken } = playSituation(situationNamed("reads"), new V8Core(moduleOf(file)));
    expect(broken?.rule).toBe("linearizable reads");
  }));
