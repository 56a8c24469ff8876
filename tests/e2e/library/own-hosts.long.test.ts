/** The guides to hosts and scenarios, from the packed package. The host in Python needs python3 with pip. */

import { execSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { installInto, pack } from "../../../host/tools/testing/package-smoke.mjs";
import { announced, EXAMPLE_TIMEOUT, ROOT } from "../../support/processes/example.js";
import { commands } from "../guide/snippets.js";

const timeout = EXAMPLE_TIMEOUT;
const project = mkdtempSync(join(tmpdir(), "metalraft-hosts-"));
const run = (line: string, cwd = project) => execSync(line, { cwd, encoding: "utf8", timeout }).trim();

beforeAll(async () => installInto(project, join(project, (await pack(project)).archive)), timeout);
afterAll(() => rmSync(project, { recursive: true }));

/** Runs the guide's `pip install` below build/, once for each version, and links the result into the project. */
function installWasmtime(line: string): void {
  const cache = join(ROOT, "build", `wasmtime-${line.split("==")[1]}`);
  if (!existsSync(cache)) {
    const unfinished = mkdtempSync(`${cache}-`);
    run(line, unfinished);
    renameSync(unfinished, cache);
  }
  symlinkSync(join(cache, "packages"), join(project, "packages"));
}

function typeBlock(phrase: string): void {
  for (const { line, shown } of commands("hosts", phrase)) {
    if (line.includes("pip install")) installWasmtime(line);
    else expect(run(line), line).toBe(shown.join("\n"));
  }
}

it.each(["hosts.md", "scenarios.md"])("the program of %s prints what it says", { timeout }, (name) => {
  const page = readFileSync(join(project, "node_modules/metalraft/docs/guide", name), "utf8");
  const program = [...page.matchAll(/```js\n(.*?)```/gs)].map(([, block]) => block).join("");
  writeFileSync(join(project, "program.mjs"), program);
  const blocks = [...page.matchAll(/```(js|text)\n(.*?)\n```/gs)];
  const shown = blocks.map(([, kind, block = ""]) => (kind === "js" ? announced(block) : block)).filter(Boolean);
  expect(shown).not.toEqual([]);
  expect(run("node program.mjs")).toBe(shown.join("\n"));
});

it("the host in Node prints what the guide shows", { timeout }, () => typeBlock("node host.mjs"));

it("the host in Python prints what the guide shows, and withstands random faults", { timeout }, () => {
  typeBlock("python3 host.py");
  copyFileSync(new URL("host-faults.py", import.meta.url), join(project, "faults.py"));
  expect(run("PYTHONPATH=packages python3 faults.py")).toBe("the nodes agree");
});
