/** `metalraft init`. The tests in tests/runtimes/starter/ install and run the project. */

import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { starterFiles } from "../../../../host/cli/init/starter.js";
import { pack } from "../../../../host/tools/testing/package-smoke.mjs";
import { ROOT } from "../../../support/processes/example.js";
import { runCli, temporaryDirectory } from "../../../support/processes/harness.js";

it("gives the project all files of the package, and no install script", { timeout: 300_000 }, async () => {
  const cwd = temporaryDirectory();
  mkdirSync(join(cwd, "My App"));
  writeFileSync(join(cwd, "My App/.DS_Store"), "");
  const { stderr, stdout } = await runCli(["init", "My App"], { cwd });
  expect(stdout).toMatch(/cd ["']My App["']/);
  expect(stderr.includes("C++ compiler")).toBe(Number(process.versions["napi"]) < 10);
  expect(readFileSync(join(cwd, "My App/.gitignore"), "utf8")).toContain(".DS_Store");
  const secrets = join(cwd, "My App/deploy/.env");
  expect(readFileSync(secrets, "utf8")).toMatch(/^CLUSTER_SECRET=[0-9a-f]{64}\n$/);
  if (process.platform !== "win32") expect(statSync(secrets).mode & 0o777).toBe(0o600);
  const { dependencies, name } = JSON.parse(readFileSync(join(cwd, "My App/package.json"), "utf8"));
  expect(name).toBe("my-app");
  expect(dependencies.metalraft).toMatch(/^file:vendor\/metalraft-[\d.]+-\w{8}\.tgz$/);
  const archive = dependencies.metalraft.replace("file:", "My App/");
  const tar = (...args: string[]) => execFileSync("tar", args, { cwd, encoding: "utf8" });
  const files = tar("-tf", archive).match(/(?<=^package\/).*/gm);
  expect(files?.sort()).toEqual((await pack(cwd)).files.sort());
  expect(JSON.parse(tar("-xOf", archive, "package/package.json"))).not.toHaveProperty("scripts");
});

it.each([
  { target: ".", message: 'is not empty, as it holds ".notes"' },
  { target: ".notes", message: "this path is a file" },
])("refuses $target, and changes nothing", async ({ message, target }) => {
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, ".notes"), "mine");
  expect(await runCli(["init", target], { cwd })).toMatchObject({ code: 1, stderr: expect.stringContaining(message) });
  expect(readdirSync(cwd).map((name) => readFileSync(join(cwd, name), "utf8"))).toEqual(["mine"]);
});

it.each([
  { nodeApi: 9, driver: 12 },
  { nodeApi: 10, driver: 13 },
])("chooses better-sqlite3 $driver for Node-API $nodeApi", ({ driver, nodeApi }) => {
  const files = starterFiles(ROOT, { name: "app", archive: "vendor/a.tgz", nodeApi });
  expect(files.get("package.json")).toContain(`"better-sqlite3": "${driver}.`);
  expect(files.has(".npmrc")).toBe(driver === 13);
  expect(files.get("src/machine.ts")?.includes("versions.napi")).toBe(driver === 13);
});
