/** The guide's bank, as its reader runs it: under `node --test` and from the command line, before and after its fix. */

import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../../support/processes/example.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

const GUIDE = readFileSync(join(ROOT, "docs/guide/simulate.md"), "utf8");
const blocks = (kind: string) =>
  [...GUIDE.matchAll(new RegExp(`\`\`\`${kind}\\n(.*?)\`\`\``, "gs"))].map(([, text = ""]) => text);
const SIM = [join(ROOT, "dist/host/cli/main.js"), "sim"];

it("the guide's bug is found, and its fix holds", () => {
  const cwd = temporaryDirectory();
  const run = (args: readonly string[], input = "") =>
    spawnSync(process.execPath, args, { cwd, input, encoding: "utf8" });
  const [bank = "", test = ""] = blocks("js");
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(ROOT, join(cwd, "node_modules/metalraft"));
  symlinkSync(join(ROOT, "node_modules/valibot"), join(cwd, "node_modules/valibot"));
  writeFileSync(join(cwd, "bank.mjs"), bank);
  writeFileSync(join(cwd, "bank.test.mjs"), test);
  expect(run(["--test", "bank.test.mjs"])).toMatchObject({
    status: 1,
    stdout: expect.stringContaining(blocks("text")[0]?.split("\n")[0] ?? "?"),
  });
  const failed = run([...SIM, "--machine", "bank.mjs", "--jobs", "1"]);
  expect(failed.status).toBe(1);
  expect(failed.stdout).toMatch(/and no fault.*\nFAILED: seed \d+ breaks invariant "money is conserved"\n$/s);
  const report = run([...SIM, "--machine", "bank.mjs", "--runs", "1", "--nodes", "3", "--json"]).stdout;
  expect(run([...SIM, "--sum", "-"], report)).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/to repeat it: metalraft sim --machine bank.mjs --seed \d+ --runs 1 --nodes 3\n/),
  });
  const file = JSON.parse(readFileSync(join(cwd, /--failure (\S+)/.exec(failed.stderr)?.[1] ?? ""), "utf8"));
  expect(file.states[0]).toContain("'treasury' => 1000");

  const [before = "", after = ""] =
    blocks("diff")[0]
      ?.split("\n")
      .map((line) => line.slice(1)) ?? [];
  writeFileSync(join(cwd, "bank.mjs"), bank.replace(before, after));
  const shares = ["0", "1"].map(
    (share) => run([...SIM, "--machine", "bank.mjs", "--runs", "1", "--share", share, "--json"]).stdout,
  );
  expect(shares[0]).not.toBe(shares[1]);
  expect(run([...SIM, "--sum", "-"], shares.join(""))).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(
      /succeeded +refused\n {2}transfer +[1-9]\d+ +[1-9]\d+\nno rule is broken in 2 runs\n$/,
    ),
  });

  const counting = blocks("js").find((block) => block.includes("outcomes"));
  const imports = test.match(/^import .*\n/gm)?.join("");
  writeFileSync(join(cwd, "counting.mjs"), `import assert from "node:assert";\n${imports}${counting}`);
  expect(run(["counting.mjs"])).toMatchObject({ status: 0, stdout: expect.stringContaining("transfer") });

  expect(run([...SIM, "--machine", "bank.test.js"]).stderr).toContain("there is no file bank.test.js");

  writeFileSync(join(cwd, "typo.mjs"), bank.replace("const invariants", "const invariant"));
  expect(run([...SIM, "--machine", "typo.mjs", "--runs", "1"])).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("rename it to invariants"),
  });
});
