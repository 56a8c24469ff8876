/** The errors of commands, for people and for programs. */

import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { MAIN, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";

const NOBODY = ["--node", "127.0.0.1:1"];
const BOOTSTRAP = ["--bootstrap", "--listen", "127.0.0.1:1", "--http", "127.0.0.1:2"];

describe("with --json", () => {
  test.each([
    [["status", ...NOBODY], "no answer", "no node answers"],
    [["members", ...NOBODY, "--timeout", "1"], "not done", "not done after 1 s"],
    [["inspect", "absent.wasm"], "failed", "absent.wasm"],
    [["inspect", "--frob"], "usage", "unknown option '--frob'"],
    [["backup", ""], "failed", "the name of the file is empty"],
    [["serve", "--data", ""], "usage", "Give the path of a directory"],
    [["clustr"], "usage", "unknown command 'clustr'"],
  ])("%j ends with an object that says why", async (args, error, message) => {
    const { code, stderr, stdout } = await runCli([...args, "--json"], { cwd: temporaryDirectory() });
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toEqual({ error, message: expect.stringContaining(message) });
    expect(stderr).not.toBe("");
  });

  test("help is no failure", async () => {
    const { code, stdout } = await runCli(["inspect", "--json", "--help"]);
    expect(code).toBe(0);
    expect(stdout).toMatch(/^Usage:/);
  });
});

describe("what the system refuses is explained", () => {
  const serve = (data: string) => ["serve", "--id", "1", "--cluster", "c", "--data", data, ...BOOTSTRAP];

  test.each([
    [
      "a file in place of a directory",
      ["cluster", "--data", "file"],
      /create the directory .*file: .*\(EEXIST\)\. Choose a directory/,
    ],
    ["a file on the way", ["cluster", "--data", "file/below"], /\(ENOTDIR\)\. Choose a directory: a part of this path/],
    [
      "a directory in place of a file",
      ["sim", "--trace", "directory"],
      /cannot read directory: .*\(EISDIR\)\. Give a file/,
    ],
    ["a directory without a member", ["inspect", "directory"], /directory has no log: give the data directory/],
    ["a trace that is not there", ["sim", "--trace", "absent"], /absent.*\(ENOENT\)\. Check the path/],
    [
      "a trace that cannot be written",
      ["sim", "--steps", "9", "--record", "no/trace"],
      /cannot write to no\/: .*\(ENOENT\)\. Check/,
    ],
  ])("%s", async (_, args, message) => {
    const cwd = temporaryDirectory();
    writeFileSync(join(cwd, "file"), "");
    mkdirSync(join(cwd, "directory"));
    const { code, stderr } = await runCli(args, { cwd });
    expect(stderr).toMatch(message);
    expect(code).toBe(1);
  });

  // Node's own way of making directories never returns there.
  test.runIf(process.platform === "linux")("a directory where none can be made", async () => {
    const { code, stderr } = await runCli(serve("/proc/metalraft/1"));
    expect(stderr).toMatch(/cannot create the directory \/proc\/metalraft\/1: .*\(ENOENT\)/);
    expect(code).toBe(1);
  });
});

test.skipIf(process.platform === "win32")("a node that can write nothing says why, and ends", async () => {
  const data = join(temporaryDirectory(), "node");
  const address = `127.0.0.1:${await freePort()}`;
  const flags = ["--bootstrap", "--listen", address, "--http", `127.0.0.1:${await freePort()}`];
  const ran = await runCli(["serve", "--id", "1", "--cluster", "c", "--data", data, ...flags], { fileBlocks: 0 });
  expect(ran.stderr).toMatch(/cannot .*\(EFBIG\)\. Raise the limit/);
  expect(ran.code).toBe(1);
});

test("a reader that stops early is no failure", async () => {
  const child = spawn(process.execPath, [MAIN, "inspect", "--json"], { stdio: ["ignore", "pipe", "pipe"] });
  child.stdout.destroy();
  let stderr = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
  });
  const code = await new Promise((resolve) => child.once("close", resolve));
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
});
