import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { circles, importGraph, loadedWith } from "./import-graph.js";

describe("imports", () => {
  it.each(["assembly", "host", "sim"])("no files of %s import each other in a circle, not even types", (directory) => {
    const graph = importGraph(directory);
    expect([...graph.values()].flat().length).toBeGreaterThan(graph.size);
    expect(circles(graph)).toEqual([]);
  });

  it("a circle is found", () => {
    const graph = new Map([
      ["a", ["b", "d"]],
      ["b", ["c"]],
      ["c", ["a"]],
      ["d", []],
      ["e", ["e"]],
    ]);
    expect(circles(graph)).toEqual([["a", "b", "c"], ["e"]]);
  });

  it("`metalraft --version` loads no command and no simulator", () => {
    expect([...loadedWith("host/cli/command.ts")].sort()).toEqual([
      "host/base/fs-errors.ts",
      "host/base/realms.ts",
      "host/base/usage-error.ts",
      "host/cli/command.ts",
      "host/cli/commands.ts",
      "host/cli/completion.ts",
      "host/cli/flags/configuration.ts",
      "host/cli/flags/units.ts",
      "host/cli/process/environment.ts",
      "host/cli/process/output.ts",
      "host/cli/program.ts",
    ]);
  });

  it("users install what a node needs, and the parsers of network input", () => {
    const { dependencies } = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));
    expect(Object.keys(dependencies)).toEqual([
      "@assemblyscript/loader",
      "@bufbuild/protobuf",
      "@node-rs/crc32",
      "cborg",
      "eventsource-parser",
      "valibot",
    ]);
  });

  it("the library loads neither the server's HTTP service nor the command line nor a simulator", () => {
    const loaded = [...loadedWith("host/index.ts")];
    expect(loaded.filter((file) => /^(host\/(server|cli|tools)\/|sim\/)/.test(file))).toEqual([]);
  });

  it("a replica's port loads nothing of the key-value server", () => {
    const loaded = [...loadedWith("host/replica-port/serve-replica.ts")];
    expect(loaded).toContain("host/port/dispatcher.ts");
    expect(loaded.filter((file) => /^host\/(server|kv)\//.test(file))).toEqual([]);
  });

  it("`metalraft/server` loads the key-value server only when one is started", () => {
    const declarations = readFileSync(new URL("../../host/server/index.ts", import.meta.url), "utf8");
    expect(declarations.match(/^(?:import|export) (?!type)[^;(]* from "\.\/.*/gm)).toBeNull();
  });

  it("`metalraft/replica`, with callHandler, loads nothing of the key-value server", () => {
    const loaded = [...loadedWith("host/replica.ts")];
    expect(loaded).toContain("host/handler/call-handler.ts");
    expect(loaded.filter((file) => /^host\/(server|kv)\//.test(file))).toEqual([]);
  });
});
