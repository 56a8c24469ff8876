/** Directories that stand side by side import each other in one direction, and the tests mirror the sources. */

import { existsSync, readdirSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { circles, type ImportGraph, importGraph } from "./import-graph.js";

/** Directories of tests without sources of the same name: files of a release, and the tests that need a browser. */
const WITHOUT_SOURCES = /\/(first-release|browser)(\/|$)/;

/**
 * The imports between directories. Each import counts for the two directories at which its paths part: an import of
 * `host/node/x.ts` by `host/server/api/y.ts` is one of `host/node` by `host/server`. The directories of `host` and
 * `sim` count as side by side, because the commands in `host/cli` stand above the simulators.
 */
function directoryGraph(files: ImportGraph): ImportGraph {
  const graph = new Map<string, string[]>();
  for (const [file, imports] of files) {
    for (const imported of imports) {
      const [from, to] = [file.split("/").slice(0, -1), imported.split("/").slice(0, -1)];
      const depth = Math.max(2, from.findIndex((name, i) => name !== to[i]) + 1);
      const [one, other] = [from.slice(0, depth).join("/"), to.slice(0, depth).join("/")];
      if (one !== other && depth <= Math.min(from.length, to.length))
        graph.set(one, [...(graph.get(one) ?? []), other]);
    }
  }
  return graph;
}

function directoriesIn(directory: string): string[] {
  const inner = readdirSync(directory, { withFileTypes: true }).filter(
    (entry) => entry.isDirectory() && entry.name !== "node_modules",
  );
  return [directory, ...inner.flatMap(({ name }) => directoriesIn(`${directory}/${name}`))];
}

describe("directories", () => {
  const files: ImportGraph = new Map([...importGraph("assembly"), ...importGraph("host"), ...importGraph("sim")]);

  it("side by side import each other in one direction", () => {
    const graph = directoryGraph(files);
    expect(graph.get("host/server/api")).toContain("host/server/service");
    expect(circles(graph)).toEqual([]);
  });

  it("of the two APIs do not import each other", () => {
    const graph = directoryGraph(files);
    expect(graph.get("host/server/api/etcd") ?? []).not.toContain("host/server/api/v1");
    expect(graph.get("host/server/api/v1") ?? []).not.toContain("host/server/api/etcd");
    expect(graph.get("host/server/api/peer")).toContain("host/server/api/v1");
  });

  it("of the two ports stand on host/port, and the replica's needs nothing of the key-value server", () => {
    const graph = directoryGraph(files);
    for (const port of ["host/server", "host/replica-port"]) expect(graph.get(port)).toContain("host/port");
    for (const shared of ["host/port", "host/replica-port"])
      expect(graph.get(shared)?.filter((one) => one === "host/server" || one === "host/kv")).toEqual([]);
  });

  it("in a circle are found, although no files are in one", () => {
    const graph = new Map([
      ["host/s/a/one.ts", ["host/s/b/deep/one.ts"]],
      ["host/s/b/two.ts", ["host/s/a/two.ts"]],
    ]);
    expect(circles(graph)).toEqual([]);
    expect(circles(directoryGraph(graph))).toEqual([["host/s/a", "host/s/b"]]);
  });

  it("outside the command line import neither it nor a simulator", () => {
    const below = [...files].filter(([file]) => /^host\/(?!cli\/|tools\/)/.test(file));
    const upward = below.flatMap(([file, imports]) =>
      imports.filter((imported) => /^(host\/cli|sim)\//.test(imported)).map((imported) => `${file} -> ${imported}`),
    );
    expect(upward).toEqual([]);
  });

  it("of tests mirror those of the sources", () => {
    const tested = ["tests/host", "tests/sim"].flatMap(directoriesIn);
    const hasSources = (directory: string) => existsSync(directory.slice("tests/".length));
    expect(tested.filter((directory) => !hasSources(directory) && !WITHOUT_SOURCES.test(directory))).toEqual([]);
  });
});
