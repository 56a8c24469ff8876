/** Durable machines in SQLite, and the types of the examples. */

import { cpSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { NEWEST_DIRECTORY, RUNTIMES, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { snippet } from "../e2e/guide/snippets.js";
import { byExtent, INCLUDES_ALL_TIER } from "../support/extent.js";
import { makeProject, ROOT } from "../support/processes/example.js";
import { runCli } from "../support/processes/harness.js";
import { freePort } from "../support/processes/ports.js";
import { projectWithPrograms, run } from "./programs.js";

const installed = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)]));

it.each([
  { program: process.execPath, driver: "better-sqlite3", imported: "Database" },
  { program: RUNTIMES["Node 24"], driver: "node:sqlite", imported: "{ DatabaseSync as Database }" },
  { program: RUNTIMES.Bun, driver: "bun:sqlite", imported: "{ Database }" },
])("$driver: the guide's machine keeps its rows over a restart", async ({ driver, imported, program }) => {
  const directory = makeProject(installed("better-sqlite3"));
  const source = `
    import ${imported} from "${driver}";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    ${snippet("embedding", "sqliteStore")}
    const replica = await startReplica(jobs, { data: "data" });
    await replica.commands.push("a job");
    await replica.stop();
    console.log(new Database("data/machine/state.db").prepare("SELECT * FROM jobs").all().length);`;
  writeFileSync(join(directory, "jobs.mjs"), source);
  for (const rows of ["1", "2"]) expect(await run(directory, program, ["jobs.mjs"])).toBe(rows);
});

it.each([
  { driver: "better-sqlite3", program: process.execPath, mib: byExtent({ quick: 512, all: 1024 }) },
  { driver: "node:sqlite", program: RUNTIMES["Node 24"], mib: 80 },
  { driver: "bun:sqlite", program: RUNTIMES.Bun, mib: 80 },
])(
  "$driver: a database of $mib MiB restarts without a replay, and reaches a new member as a stream",
  async ({ driver, mib, program }) => {
    const args = ["large-database.mjs", driver, String(mib), String(await freePort())];
    const printed = await run(projectWithPrograms(installed("better-sqlite3")), program, args);
    console.log(printed);
    const { duplicate, joined, peakMib, restart } = JSON.parse(printed);
    expect(duplicate).toContain("UNIQUE");
    expect(restart).toEqual({ applied: 0, restored: 0, rows: mib + 2 });
    expect(joined).toEqual({ restored: 1, rows: mib + 3, check: "ok" });
    // Both members are in the one process.
    if (mib >= 512) expect(peakMib).toBeLessThan(512);
  },
);

it("the reference's command gathers statistics, without a notice", async () => {
  const directory = makeProject(installed("better-sqlite3"));
  const source = `
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    const initial = (db) => db.exec("CREATE TABLE t (a UNIQUE); INSERT INTO t VALUES (1), (2)");
    const commands = { ${snippet("reference/replicas", "ANALYZE")} };
    const queries = { stat: (db) => db.prepare("SELECT stat FROM sqlite_stat1").pluck().get() };
    const machine = defineDurableMachine({ name: "t", ...sqliteStore((file) => new Database(file)), initial, commands, queries });
    const replica = await startReplica(machine, { onNotice: ({ kind }) => console.log(kind) });
    await replica.commands.analyze();
    console.log(await replica.queries.stat());
    await replica.stop();`;
  writeFileSync(join(directory, "analyze.mjs"), source);
  expect(await run(directory, process.execPath, ["analyze.mjs"])).toBe("2 1");
});

it.each([true, false])("a directory of 0.2.0 opens whole, with its database: %s", async (keepsDatabase) => {
  const directory = makeProject(installed("better-sqlite3"));
  cpSync(join(ROOT, "tests/e2e/released/0.2.0/sqlite"), join(directory, "data"), { recursive: true });
  if (!keepsDatabase) rmSync(join(directory, "data/machine"), { recursive: true });
  const source = `
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    const commands = { exec: (db, sql) => void db.exec(sql) };
    const queries = { all: (db) => db.prepare("SELECT guest FROM visits ORDER BY rowid").pluck().all().join() };
    const visits = defineDurableMachine({ name: "visits", ...sqliteStore((file) => new Database(file)), commands, queries });
    const replica = await startReplica(visits, { data: "data" });
    await replica.commands.exec("BEGIN; INSERT INTO visits VALUES ('new'); COMMIT");
    console.log(await replica.queries.all());
    await replica.stop();`;
  writeFileSync(join(directory, "visits.mjs"), source);
  // The log also has a command with BEGIN, which 0.2.0 refused.
  expect(await run(directory, process.execPath, ["visits.mjs"])).toBe("snapshot,before an error,log,new");
});

it("inspect migrates a directory of 0.2.0 by the rules of an upgraded cluster", async () => {
  const directory = makeProject(installed("better-sqlite3"));
  const [data, file] = [join(directory, "data"), join(directory, "next.mjs")];
  cpSync(join(ROOT, "tests/e2e/released/0.2.0/sqlite"), data, { recursive: true });
  const source = `
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore } from "metalraft";
    const first = { name: "visits", ...sqliteStore((file) => new Database(file)), commands: { exec: (db, sql) => void db.exec(sql) } };
    const migrate = (db) => db.exec("BEGIN; ALTER TABLE visits RENAME TO guests; COMMIT");
    export default defineDurableMachine({ ...first, version: 2, previous: defineDurableMachine(first), migrate });`;
  writeFileSync(file, source);
  const { stdout } = await runCli(["inspect", data, "--machine", file, "--json"]);
  expect(JSON.parse(stdout)).toMatchObject({ upgrade: { from: 1, to: 2 }, tables: { guests: { rows: 3 } } });
});

it("the examples of replicas are right by the types of the package", async () => {
  const directory = makeProject({
    ...installed("better-sqlite3", "@types/better-sqlite3", "@types/express", "drizzle-orm"),
    esbuild: join(ROOT, "node_modules/esbuild"),
    valibot: join(ROOT, "node_modules/valibot"),
    "@types/node": join(ROOT, "node_modules/@types/node"),
  });
  cpSync(join(ROOT, "docs/examples"), join(directory, "examples"), { recursive: true });
  // The login's files compile only within a project, which starter/login.test.ts builds.
  const files = readdirSync(join(directory, "examples"), { recursive: true, encoding: "utf8" }).filter(
    (name) => name.endsWith(".ts") && !name.startsWith("starter-login"),
  );
  const flags = [
    "--noEmit",
    "--strict",
    "--skipLibCheck",
    "--allowImportingTsExtensions",
    "--module",
    "nodenext",
    "--types",
    "node",
  ];
  const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
  expect(files.length).toBeGreaterThanOrEqual(6);
  expect(await run(directory, process.execPath, [compiler, ...flags, ...files.map((name) => `examples/${name}`)])).toBe(
    "",
  );
});

const DRIVERS = [
  { driver: "better-sqlite3", on: "this Node" },
  { driver: "node:sqlite", on: "Node 26" },
  { driver: "better-sqlite3", on: "Node 26" },
  { driver: "node:sqlite", on: "Node 22" },
  { driver: "node:sqlite", on: "Node 24" },
] as const;

it.each(byExtent({ quick: DRIVERS.slice(0, 2), all: [...DRIVERS] }))(
  "$driver on $on: errors, migrations, readers and damage are handled as the manual says",
  async ({ driver, on }) => {
    const program = on === "this Node" ? process.execPath : RUNTIMES[on];
    const modules = join(on === "Node 26" ? NEWEST_DIRECTORY : RUNTIMES_DIRECTORY, "node_modules");
    const directory = projectWithPrograms({ "better-sqlite3": join(modules, "better-sqlite3") });
    expect(await run(directory, program, ["--test-reporter=tap", "sqlite-rules.mjs", driver])).toMatch(/^# fail 0$/m);
  },
);

it.each([
  { driver: "better-sqlite3", program: process.execPath },
  { driver: "node:sqlite", program: RUNTIMES["Node 24"] },
  { driver: "bun:sqlite", program: RUNTIMES.Bun },
])("$driver: outcomes and rows do not depend on batches", async ({ driver, program }) => {
  const isWhole = INCLUDES_ALL_TIER || driver === "better-sqlite3";
  const args = ["sqlite-batches.mjs", driver, "1", isWhole ? "90" : "20"];
  const reached = JSON.parse(await run(projectWithPrograms(installed("better-sqlite3")), program, args));
  expect(reached.shared).toBeGreaterThan(isWhole ? 300 : 0);
  if (isWhole) expect(reached.repeated).toBeGreaterThan(5);
});

it.each([
  { driver: "better-sqlite3", program: process.execPath, caches: true },
  { driver: "node:sqlite", program: RUNTIMES["Node 22"], caches: true },
  { driver: "node:sqlite", program: RUNTIMES["Node 24"], caches: true },
  { driver: "bun:sqlite", program: RUNTIMES.Bun, caches: false },
])("$driver: statements behave as on a connection without a cache", async ({ caches, driver, program }) => {
  const args = ["sqlite-statements.mjs", driver];
  const compiled = JSON.parse(await run(projectWithPrograms(installed("better-sqlite3")), program, args));
  expect(compiled).toEqual({ repeated: caches ? 0 : 100, evicted: 1, long: 1 });
});

it.each([
  { driver: "node:sqlite", program: RUNTIMES["Node 24"] },
  { driver: "bun:sqlite", program: RUNTIMES.Bun },
])("$driver: SQL's clock and randomness follow the log", async ({ driver, program }) => {
  expect(await run(projectWithPrograms(), program, ["sqlite-functions.mjs", driver])).toBe("passed");
});

it("node:sqlite: no cached statement escapes an authorizer, a function or a session", async () => {
  expect(await run(projectWithPrograms(), RUNTIMES["Node 24"], ["sqlite-settings.mjs"])).toBe("passed");
});
