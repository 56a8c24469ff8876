/** The generated reference of commands is the same on every machine; otherwise `npm test` would find it stale there. */

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const ON_ANOTHER_MACHINE = `
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
os.hostname = () => "elsewhere";
os.totalmem = () => 3 * 2 ** 30;
os.availableParallelism = () => 37;
os.homedir = os.tmpdir = () => "/elsewhere";
syncBuiltinESMExports();
const { commandsReference } = await import("./host/tools/commands-reference.mjs");
process.stdout.write((await commandsReference())[1]);
`;

test("no default in the help depends on the machine", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", ON_ANOTHER_MACHINE]);
  expect(stdout).toBe(readFileSync("docs/reference/commands.md", "utf8"));
});
