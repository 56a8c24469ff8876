/** Sizes that a port defines for itself: the node's sources take them, or say which one does not do. */

import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";

const FIRMWARE = fileURLToPath(new URL("../../firmware/", import.meta.url));
const DIRECTORIES = [
  "include",
  "base",
  "flash",
  "frame",
  "kv",
  "aead",
  "net",
  "node",
  "settings",
  "console",
  "wasm",
].map((directory) => `-I${FIRMWARE}${directory}`);
const SOURCES = ["node/node", "node/wire", "kv/kv_machine", "settings/settings", "console/console"].map(
  (name) => `${FIRMWARE}${name}.c`,
);
const hasCompiler = spawnSync("cc", ["--version"]).status === 0;

/** Compiles without output; returns what the compiler said. */
function compile(...sizes: string[]): string {
  const flags = ["-std=c99", "-Wall", "-Wextra", "-Werror", "-fsyntax-only", ...sizes.map((size) => `-D${size}`)];
  return spawnSync("cc", [...flags, ...DIRECTORIES, ...SOURCES], { encoding: "utf8" }).stderr;
}

describe.skipIf(!hasCompiler)("a port's own sizes", () => {
  test.each([
    "METALRAFT_BOARD_NODES=7",
    "METALRAFT_BOARD_WINDOW_ENTRIES=128",
    "METALRAFT_BOARD_WINDOW_BYTES=16384",
    "METALRAFT_BOARD_MESSAGE=1200",
    "METALRAFT_BOARD_ADDRESS=32",
  ])("%s is taken", (size) => {
    expect(compile(size)).toBe("");
  });

  test("a store needs as much room in a snapshot", () => {
    expect(compile("MR_KV_BYTES=16384")).toContain("define more MR_FLASH_PIECES");
    expect(compile("MR_KV_BYTES=16384", "MR_FLASH_PIECES=34")).toBe("");
  });
});
