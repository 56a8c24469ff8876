/** The example with Drizzle, from version 1 to version 2: with each mistake that `strict` guards against, and then correctly. */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { expect, it } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { makeProject, ROOT } from "../support/processes/example.js";
import { ExampleCluster } from "../support/processes/example-cluster.js";
import { eventually, runProcess } from "../support/processes/harness.js";
import { freePorts } from "../support/processes/ports.js";
import { run } from "./programs.js";

const EXAMPLE = join(ROOT, "docs/examples/auction");
const PACKAGES = Object.fromEntries(
  ["better-sqlite3", "drizzle-orm"].map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)]),
);
/** The flags of the manual's command. */
const FREEZE = /^npx esbuild (.*) &&/m
  .exec(readFileSync(join(ROOT, "docs/reference/previous.md"), "utf8"))?.[1]
  ?.split(" ");

/** Puts one version's sources into the project, and compiles them, because Node 20 runs no TypeScript. */
function install(directory: string, version: string, ports: readonly number[]): void {
  for (const name of ["machine.ts", "schema.ts", "migrations"])
    cpSync(join(version, name), join(directory, name), { recursive: true });
  for (const [from, name] of [
    [version, "machine"],
    [version, "schema"],
    [EXAMPLE, "main"],
  ] as const) {
    const source = readFileSync(join(from, `${name}.ts`), "utf8")
      .replace("v1/machine.ts", "v1/machine.js")
      .replaceAll('.ts"', '.mjs"')
      .replace(/:700(\d)"/g, (_, id) => `:${ports[Number(id) - 1]}"`);
    writeFileSync(join(directory, `${name}.mjs`), transformSync(source, { loader: "ts" }).code);
  }
}

async function freeze(directory: string): Promise<void> {
  await run(directory, join(ROOT, "node_modules/.bin/esbuild"), FREEZE ?? []);
  cpSync(join(directory, "migrations"), join(directory, "v1/migrations"), { recursive: true });
}

/** @returns a function that undoes the edit */
function edit(file: string, from: string | RegExp, to: string): () => void {
  const text = readFileSync(file, "utf8");
  expect(text).toMatch(from);
  writeFileSync(file, text.replace(from, to));
  return () => writeFileSync(file, text);
}

it("three processes gain a column one by one, after three mistakes have been stopped", async () => {
  const cluster = new ExampleCluster();
  const directory = makeProject(PACKAGES, cluster.directory);
  const logOf = (id: number) => readFileSync(cluster.logFile(id), "utf8");
  const ports = await freePorts(3);
  install(directory, join(EXAMPLE, "v1"), ports);
  for (const id of [1, 2, 3]) cluster.start(id);
  expect(await cluster.type(1, "open lamp")).toBe("1");
  await cluster.type(3, "lots");
  await freeze(directory);
  install(directory, EXAMPLE, ports);

  // In a process of its own, which imports the machine anew.
  const inspect = () => runProcess(["inspect", "data/auction-3", "--machine", "machine.mjs"], { cwd: directory });
  const until = (what: string, holds: () => Promise<boolean> | boolean) =>
    eventually(what, async () => (await holds()) || undefined, { timeout: 90_000 });
  const readiness = (id: number, pattern: RegExp) =>
    until(`${pattern}`, async () => pattern.test(await cluster.type(id, "ready")));
  const roll = async (...ids: number[]) => {
    for (const id of ids) {
      if (cluster.running.includes(id)) await cluster.end(id, "SIGTERM");
      cluster.start(id);
      await readiness(id, /^ready$/);
    }
  };

  // Version 1 runs the migrations of version 2.
  await cluster.end(3, "SIGTERM");
  let undo = edit(join(directory, "v1/machine.js"), 'URL("migrations"', 'URL("../migrations"');
  expect(await inspect()).toMatchObject({ code: 1, stderr: expect.stringContaining("makes the column lots.reserve") });
  cluster.start(3);
  await readiness(3, /the column lots.reserve/);
  await cluster.end(3, "SIGTERM");
  undo();

  // Version 1 has another default, which changes a row and no outcome.
  undo = edit(join(directory, "v1/machine.js"), 'default("open")', 'default("draft")');
  expect(await cluster.type(1, "open clock")).toBe("2");
  cluster.start(3);
  await readiness(3, /not the deployed program/);
  expect(logOf(3)).toContain("its state differs");
  await cluster.end(3, "SIGTERM");
  undo();
  await roll(3);

  // The migration leaves out the column.
  await cluster.end(3, "SIGTERM");
  undo = edit(join(directory, "machine.mjs"), /migrate: .*/, "migrate() {},");
  const gap = expect.stringContaining("leaves out the column lots.reserve");
  expect(await inspect()).toMatchObject({ code: 1, stderr: gap });
  const restoreStrict = edit(join(directory, "machine.mjs"), "strict: true,", "");
  expect(await inspect()).toMatchObject({ code: 0, stderr: gap });
  restoreStrict();
  await roll(3, 2, 1);
  await until("the failed rehearsal", () => /migration-failed.*lots.reserve/.test(logOf(1) + logOf(2) + logOf(3)));
  await cluster.end(3, "SIGTERM");
  undo();

  expect(await inspect()).toMatchObject({ code: 0, stderr: "" });
  await roll(3);
  expect(await cluster.type(3, "open desk")).toBe("3");
  await roll(2, 1);
  await until("version 2", async () => (await cluster.type(1, "lots")).includes("reserve"));
  await cluster.type(1, "open vase");
  const rows = ["lamp", "clock", "desk", "vase"].map((title, at) => ({
    id: at + 1,
    title,
    status: "open",
    reserve: at < 3 ? 0 : 10,
  }));
  for (const id of [1, 2, 3]) {
    expect(JSON.parse(await cluster.type(id, "lots"))).toEqual(rows);
  }
  expect(logOf(1) + logOf(2)).not.toMatch(/schema-differs|digest-|previous-differs/);
});
