/** The page explains each rule that the simulator checks. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { RULES, sentenceOf } from "../../../sim/explorer/rules.js";

const DIRECTORIES = ["sim/core-world", "sim/checkers"];

test("every rule that can be broken has a sentence of its own", () => {
  const sources = DIRECTORIES.flatMap((directory) =>
    readdirSync(directory, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts"))
      .map((name) => readFileSync(join(directory, name), "utf8")),
  );
  const reported = sources.flatMap((source) =>
    [...source.matchAll(/\breport\(\s*"([^"]+)"/g)].map(([, rule = ""]) => rule),
  );
  expect(reported.length).toBeGreaterThan(25);
  expect(reported.filter((rule) => !Object.hasOwn(RULES, rule))).toEqual([]);
  expect(sentenceOf("no such rule")).toBe("A rule of the simulator was broken.");
});
