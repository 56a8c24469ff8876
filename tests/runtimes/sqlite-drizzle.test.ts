/** The example with Drizzle, from version 1 to version 2. */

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
/** The flags of the guide's command. */
const FREEZE = /^npx esbuild (.*) &&/m
  .exec(readFileSync(join(ROOT, "docs/guide/changing-machines.md"), "utf8"))?.[1]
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

it("three processes gain a column one by one, and a previous with the new schema is named", async () => {
  const cluster = new ExampleCluster();
  const directory = makeProject(PACKAGES, cluster.directory);
  const logOf = (id: number) => readFileSync(cluster.logFile(id), "utf8");
  const ports = await freePorts(3);
  install(directory, join(EXAMPLE, "v1"), ports);
  for (const id of [1, 2, 3]) cluster.start(id);
  expect(await cluster.type(1, "open lamp")).toBe('{"id":1,"title":"lamp"}');
  await cluster.type(3, "lots");
  await freeze(directory);
  install(directory, EXAMPLE, ports);

  // The mistake: version 1 runs the migrations of version 2.
  await cluster.end(3, "SIGTERM");
  const frozen = readFileSync(join(directory, "v1/machine.js"), "utf8");
  writeFileSync(join(directory, "v1/machine.js"), frozen.replace('URL("migrations"', 'URL("../migrations"'));
  // In a process of its own, which imports the machine anew.
  const inspect = () => runProcess(["inspect", "data/auction-3", "--machine", "machine.mjs"], { cwd: directory });
  expect(await inspect()).toMatchObject({ code: 1, stderr: expect.stringContaining("the column lots.reserve") });
  cluster.start(3);
  await eventually("the warning", () => logOf(3).includes("the column lots.reserve") || undefined);
  await cluster.end(3, "SIGTERM");
  writeFileSync(join(directory, "v1/machine.js"), frozen);
  expect(await inspect()).toMatchObject({ code: 0 });

  cluster.start(3);
  expect(await cluster.type(3, "open desk")).toBe('{"id":2,"title":"desk"}');
  await cluster.end(2, "SIGTERM");
  cluster.start(2);
  expect(await cluster.type(2, "open rug")).toBe('{"id":3,"title":"rug"}');
  await cluster.end(1, "SIGTERM");
  cluster.start(1);
  await eventually("version 2", async () => (await cluster.type(1, "lots")).includes("reserve") || undefined, {
    timeout: 60_000,
  });
  await cluster.type(1, "open vase");
  const rows = ["lamp", "desk", "rug", "vase"].map((title, at) => ({ id: at + 1, title, reserve: at < 3 ? 0 : 10 }));
  for (const id of [1, 2, 3]) {
    expect(JSON.parse(await cluster.type(id, "lots"))).toEqual(rows);
  }
  expect(logOf(1) + logOf(2)).not.toMatch(/schema-differs|digest-failed|corrupt/);
});
