/** The examples in docs/examples/ do what their comments say, with the package as it is built. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { announced, EXAMPLE_TIMEOUT, ROOT, runExample } from "../../support/processes/example.js";

const DIRECTORY = join(ROOT, "docs/examples");
const NAMES = readdirSync(DIRECTORY).filter((name) => name.endsWith(".mjs"));
const FILES = new Map(NAMES.map((name) => [name, readFileSync(join(DIRECTORY, name), "utf8")]));
const TESTS = [...FILES.keys()].filter((name) => name.endsWith(".test.mjs"));
const PROGRAMS = [...FILES].filter(([, source]) => source.includes("console.log"));

it.each(PROGRAMS)("%s prints what it says", { timeout: EXAMPLE_TIMEOUT }, async (name, source) => {
  expect(announced(source)).not.toBe("");
  expect(await runExample(FILES, name)).toBe(announced(source));
});

it.each(TESTS)("%s passes", { timeout: EXAMPLE_TIMEOUT }, async (name) => {
  const report = await runExample(FILES, name, ["--test", "--test-reporter=tap"]);
  expect(report).toMatch(/^# fail 0$/m);
  expect(report).not.toMatch(/^# pass 0$/m);
});
