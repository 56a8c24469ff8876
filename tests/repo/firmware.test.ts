/**
 * The firmware's directories include each other in one direction, and the files of its node call each other in one
 * direction.
 */

import { readdirSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { describe, expect, it } from "vitest";
import { circles } from "./import-graph.js";

/** The C files, without tests, and without the stand-ins for other people's headers. */
const FILES = readdirSync("firmware", { recursive: true, encoding: "utf8" })
  .map((name) => `firmware/${name.replaceAll("\\", "/")}`)
  .filter((path) => /\.[ch]$/.test(path) && !/\/(test|lwip|build\w*|managed_components)\//.test(path));

const codeOf = (path: string) => readFileSync(path, "utf8").replace(/\/\*.*?\*\//gs, "");

/**
 * A port counts as one directory, and so do the public headers. The ESP-IDF port is two: its component and its example.
 */
function directoryOf(path: string): string {
  return /^firmware\/(ports\/esp-idf\/\w+|ports\/[\w-]+|\w+)/.exec(path)?.[1] ?? "";
}

/**
 * The directories whose headers a file includes. A header of its own directory comes first, and no directory sees into
 * another port.
 */
function includedBy(path: string): string[] {
  return [...codeOf(path).matchAll(/^#include "(.+)"/gm)].flatMap(([, name = ""]) => {
    const found = FILES.filter((file) => basename(file) === basename(name) && file.endsWith(`/${name}`)).map(
      directoryOf,
    );
    return found.includes(directoryOf(path)) ? [] : found;
  });
}

describe("the firmware", () => {
  const directories = new Map(FILES.map((path) => [directoryOf(path), [] as string[]]));
  for (const path of FILES) directories.get(directoryOf(path))?.push(...includedBy(path));

  it("has no directories that include each other in a circle", () => {
    expect(directories.get("node")).toContain("flash");
    expect(circles(directories)).toEqual([]);
  });

  it("has a node that knows no machine, no console and no port", () => {
    expect([...new Set(directories.get("node"))].sort()).toEqual(["aead", "base", "flash", "frame", "include", "net"]);
  });

  it("has no directory that includes a port, but for the example its component", () => {
    const users = [...directories].filter(([, used]) => used.some((directory) => directory.startsWith("ports/")));
    expect(users.map(([directory]) => directory)).toEqual(["ports/esp-idf/main"]);
  });

  it("has no files in its node that call each other in a circle", () => {
    const files = FILES.filter((path) => directoryOf(path) === "node" && path.endsWith(".c"));
    const defined = (path: string) => [...codeOf(path).matchAll(/^(?!static)\w[\w *]*?\b(mr_\w+)(?:\(| =)/gm)];
    const uses = (path: string, other: string) =>
      defined(other).some(([, name]) => new RegExp(`\\b${name}\\b`).test(codeOf(path)));
    const calls = new Map(files.map((path) => [path, files.filter((other) => other !== path && uses(path, other))]));
    expect(calls.get("firmware/node/node.c")).toContain("firmware/node/effects.c");
    expect(circles(calls)).toEqual([]);
  });
});
