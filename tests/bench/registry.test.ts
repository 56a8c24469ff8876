/** The registry of benchmarks matches the programs in this directory, and the page of figures. */

import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { CHECKOUT_BENCHMARKS, SHIPPED_BENCHMARKS } from "../../host/cli/bench/registry.js";

const NAMES = CHECKOUT_BENCHMARKS.map(({ name }) => name);

it("lists exactly the programs of the checkout", () => {
  const files = readdirSync("tests/bench", { recursive: true, encoding: "utf8" });
  const programs = files.flatMap((file) => /^([\w-]+)[\\/]main\.ts$/.exec(file)?.[1] ?? []);
  expect(NAMES.toSorted()).toEqual(programs.toSorted());
});

it("has no name twice", () => {
  const all = [...NAMES, ...SHIPPED_BENCHMARKS.map(({ name }) => name)];
  expect([...new Set(all)]).toEqual(all);
});

it("has no program that the page of figures leaves out", () => {
  const page = readFileSync("docs/reference/performance.md", "utf8");
  expect(NAMES.filter((name) => !page.includes(`npm run bench -- --${name}`))).toEqual([]);
});
