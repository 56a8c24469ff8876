/** The sources use the glossary's words (docs/internals/architecture.md), and not those that they replaced. */

import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { importGraph } from "./import-graph.js";

const COMMENT = /^\s*(\/\*|\*|\/\/)/;

const linesIn = (...directories: string[]) =>
  directories
    .flatMap((directory) => [...importGraph(directory).keys()])
    .flatMap((file) =>
      readFileSync(file, "utf8")
        .split("\n")
        .map((text, i) => ({ text, at: `${file}:${i + 1}` })),
    );

describe("the sources", () => {
  const lines = linesIn("assembly", "host", "sim");

  // Only comments are searched: published names and messages keep the old words.
  it.each([
    ["whoever", "a noun"],
    ["under way", "in flight"],
    ["way out", "hint"],
    ["patience", "timeout"],
    ["loyalty", "leader stickiness"],
    ["judge", "check"],
    ["hunt", "mutation run"],
  ])("have no comment that says %j: write %s", (word) => {
    const pattern = new RegExp(`\\b${word}`, "i");
    expect(lines.filter(({ text }) => COMMENT.test(text) && pattern.test(text)).map(({ at }) => at)).toEqual([]);
  });

  it("list the fields of an object, and spread no literal", () => {
    expect(lines.filter(({ text }) => text.includes("...{")).map(({ at }) => at)).toEqual([]);
  });
});

it("the titles of tests have none of the replaced words", () => {
  const titles = linesIn("assembly/__tests__", "tests").filter(({ text }) => /^\s*(it|test|describe)\(["`]/.test(text));
  const replaced =
    /\b(whoever|under way|patience|loyal\w*|judge[sd]?|refusals?|an answer|a folder|at rest|in office)\b/;
  expect(titles.length).toBeGreaterThan(1000);
  expect(titles.filter(({ text }) => replaced.test(text)).map(({ at }) => at)).toEqual([]);
});
