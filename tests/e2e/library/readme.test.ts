/** The programs of the README do what their comments say, with the package as it is built. */

import { execSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { announced, EXAMPLE_TIMEOUT, ROOT, runExample } from "../../support/processes/example.js";
import { CliProcess, eventually, MAIN } from "../../support/processes/harness.js";
import { Reader } from "../guide/reader.js";
import { commands } from "../guide/snippets.js";

it("the programs of the README run", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const blocks = [...readFileSync(join(ROOT, "README.md"), "utf8").matchAll(/```js\n(.*?)\n```/gs)];
  expect(blocks).not.toEqual([]);
  for (const [, block = ""] of blocks)
    expect(await runExample(new Map([["example.mjs", block]]), "example.mjs")).toBe(announced(block));
});

const SHOWN = [...commands("README", "host.mjs"), ...commands("README", "--seed 1")].filter(
  ({ shown }) => shown.length > 0,
);

it.each(SHOWN)("$line prints what the README shows", ({ line, shown }) => {
  const built = line.replace("npm run sim --", `node "${MAIN}" sim`);
  expect(execSync(built, { cwd: ROOT, encoding: "utf8", stdio: "pipe" })).toContain(shown.join("\n"));
});

it("the counter runs on three members, and goes on without the first", async () => {
  const reader = new Reader();
  reader.write(
    "counter.mjs",
    await reader.localized(readFileSync(join(ROOT, "docs/examples/counter/main.mjs"), "utf8")),
  );
  const members = ["1", "2", "3"].map((id) => new CliProcess([id], { script: "counter.mjs", cwd: reader.directory }));
  const countsOf = ({ stdout }: CliProcess) => stdout.match(/^\d+(?=\n)/gm) ?? [];
  await eventually("a count on each member", () => members.every((member) => countsOf(member).length > 0) || undefined);
  members[0]?.kill("SIGKILL");
  const before = members.flatMap(countsOf).length;
  await eventually("further counts", () => members.flatMap(countsOf).length > before + 3 || undefined);
  const counts = members.flatMap(countsOf);
  expect([...new Set(counts)]).toEqual(counts);
});
