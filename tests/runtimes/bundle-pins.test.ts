/** The pins of a bundle in each runtime, with the column defaults of Drizzle. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { Project } from "../host/machine/bundle/project.js";
import { makeProject, ROOT } from "../support/processes/example.js";
import { run } from "./programs.js";

const MACHINE = `import { randomUUID } from "node:crypto";
  import { integer, real, sqliteTable, text } from "drizzle-orm/sqlite-core";
  import { drizzle } from "drizzle-orm/sqlite-proxy";
  import { defineDurableMachine, sqliteStore } from "metalraft/replica";
  const { DatabaseSync, Database = DatabaseSync } = process.getBuiltinModule(process.versions.bun ? "bun:sqlite" : "node:sqlite");
  const orders = sqliteTable("orders", {
    id: text().$defaultFn(randomUUID),
    at: integer({ mode: "timestamp_ms" }).$defaultFn(() => new Date()),
    lot: real().$defaultFn(Math.random),
  });
  const insert = (db) => drizzle(async (sql, values) => (db.prepare(sql).run(...values), { rows: [] })).insert(orders).values({});
  export default defineDurableMachine({
    name: "shop",
    ...sqliteStore((file) => new Database(file)),
    migrations: ["CREATE TABLE orders (id, at, lot)"],
    commands: {
      returned: insert,
      async returnedLater(db) { await null; return insert(db); },
      async awaited(db) { await new Promise((resolve) => setTimeout(resolve, 2)); await insert(db); },
      forgotten: async (db) => void insert(db).then(() => insert(db)),
    },
    queries: { all: (db) => JSON.stringify(db.prepare("SELECT * FROM orders").all()) },
  });`;
const MAIN = `import { MemoryNetwork, startReplica } from "metalraft";
  import machine from "./machine.mjs";
  const options = { bundle: "out", network: new MemoryNetwork(), members: { 1: "a", 2: "b" }, timeout: 120_000, onNotice() {} };
  const replicas = await Promise.all([1, 2].map((id) => startReplica(machine, { ...options, id, data: "data/" + id })));
  await Promise.all(Object.values(replicas[0].commands).map((command) => command()));
  const [one, other] = await Promise.all(replicas.map(({ queries }) => queries.all()));
  console.log(String(one === other), String(new Set(JSON.parse(one).map(({ id }) => id)).size));
  await Promise.all(replicas.map((replica) => replica.stop()));`;

it.each([
  ["Node 22", []],
  ["Node 24", []],
  ["Bun", ["--no-install"]],
  ["Deno", ["run", "--allow-all", "--no-lock", "--node-modules-dir=manual"]],
] as const)("%s: the defaults of Drizzle are equal on all members", async (name, flags) => {
  const packages = { "drizzle-orm": join(RUNTIMES_DIRECTORY, "node_modules/drizzle-orm") };
  const { directory } = new Project(makeProject(packages)).write({ "machine.mjs": MACHINE, "main.mjs": MAIN });
  const build = [join(ROOT, "dist/host/cli/main.js"), "bundle", "machine.mjs", "--out", "out", "--json"];
  expect(JSON.parse(await run(directory, RUNTIMES["Node 24"], build)).warnings).toEqual([]);
  expect(await run(directory, RUNTIMES[name], [...flags, "main.mjs"])).toBe("true 5");
});
