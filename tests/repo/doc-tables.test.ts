/** Each table in the documents renders as one, and the tables of directories give the true order of their imports. */

import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { markdownFiles } from "../../host/tools/docs/files.mjs";
import { type ImportGraph, importGraph } from "./import-graph.js";

const PAGES = markdownFiles();

const DELIMITER_ROW = /^\|( *:?-+:? *\|)+$/;

/** A bar ends a cell even inside backticks, unless it is escaped. */
function countCells(row: string): number {
  return row.replace(/^\||(?<!\\)\|$/g, "").split(/(?<!\\)\|/).length;
}

/** The faults of a page's tables, with their line numbers. A table runs to the next blank line. */
function checkTables(page: string): string[] {
  const prose = page.replace(/^ *```.*?^ *```/gms, (block) => block.replace(/.+/g, ""));
  const lines = prose.split("\n").map((line) => line.trim());
  const problems: string[] = [];
  let header: number | undefined;
  for (const [at, line] of lines.entries()) {
    const report = (problem: string) => problems.push(`${at + 1}: ${problem}`);
    if (line === "") header = undefined;
    else if (header === undefined) {
      if (!line.startsWith("|")) continue;
      header = at;
      if (!DELIMITER_ROW.test(lines[at + 1] ?? "")) report("the table lacks a header row, or the dashes below it");
    } else if (!line.startsWith("|")) report("the line becomes a row of the table above it");
    else if (at > header + 1 && DELIMITER_ROW.test(line)) report("two tables lack a blank line between them");
    else if (countCells(line) !== countCells(lines[header] ?? "")) report("the row and its header differ in width");
  }
  return problems;
}

/** Where a page's table of the directories in `root` contradicts the imports. */
function checkOrder(page: string, root: string, graph: ImportGraph): string[] {
  const order = [...page.matchAll(/^\| `([\w-]+)\/` \|/gm)].map(([, name]) => name);
  const directoryOf = (file: string) => new RegExp(`^${root}/(?!tools/|deploy/)([^/]+)/`).exec(file)?.[1];
  const problems = [...graph].flatMap(([file, imports]) => {
    const own = directoryOf(file);
    if (own === undefined) return [];
    if (!order.includes(own)) return `${own}/ is not in the table`;
    const below = imports.filter((imported) => order.indexOf(directoryOf(imported)) > order.indexOf(own));
    return below.map((imported) => `${file} imports ${imported}`);
  });
  return [...new Set(problems)];
}

describe("tables", () => {
  it("are well formed in every page", () => {
    const problems = PAGES.flatMap((page) => checkTables(readFileSync(page, "utf8")).map((each) => `${page}:${each}`));
    expect(PAGES).toContain("docs/internals/architecture.md");
    expect(problems).toEqual([]);
  });

  it.each([
    ["no header row", "text\n\n|---|---|\n| a | b |", 3],
    ["no dashes", "| a | b |\n| c | d |", 1],
    ["a blank line between its rows", "| a |\n|---|\n| b |\n\n| c |", 5],
    ["too few dashes", "| a | b |\n|---|", 2],
    ["a bar inside backticks", "| a |\n|---|\n| `b | c` |", 3],
    ["a wrapped row", "| a |\n|---|\n| b\nc |", 4],
    ["another table directly below it", "| a |\n|---|\n| b |\n|---|", 4],
  ])("a table with %s is found", (_, page, line) => {
    expect(checkTables(page)).toEqual([expect.stringMatching(`^${line}: `)]);
  });

  it("may have escaped bars and empty cells, and a code block is no table", () => {
    expect(checkTables("| | |\n|:--|--:|\n| `a \\| b` | |\n\n```text\n| a\n```\n")).toEqual([]);
  });
});

describe("the order of directories", () => {
  it.each([
    ["host/README.md", "host"],
    ["docs/internals/replicas.md", "host/replica"],
  ])("in %s is that of the imports in %s", (page, root) => {
    expect(checkOrder(readFileSync(page, "utf8"), root, importGraph(root))).toEqual([]);
  });

  it("is found to be false, or to lack a directory", () => {
    const graph = new Map([
      ["r/a/one.ts", ["r/b/one.ts", "r/top.ts"]],
      ["r/b/one.ts", ["r/a/two.ts"]],
      ["r/c/one.ts", []],
    ]);
    expect(checkOrder("| `a/` | |\n| `b/` | |", "r", graph)).toEqual([
      "r/a/one.ts imports r/b/one.ts",
      "c/ is not in the table",
    ]);
  });
});
