/** `sqliteStore` with the drivers of Bun and Deno, and with encryption. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { NEWEST_DIRECTORY, RUNTIMES } from "../../host/tools/testing/runtimes.mjs";
import { Project } from "../host/machine/bundle/project.js";
import { exhaustiveTest } from "../support/extent.js";
import { makeProject, ROOT } from "../support/processes/example.js";
import { projectWithPrograms, run } from "./programs.js";

const NODE = RUNTIMES["Node 24"];
const IMPORTS = `import { defineDurableMachine, sqliteStore, startReplica } from "metalraft/replica";`;
/** Node builds the bundles, so the driver is chosen when the program runs. */
const DRIVER = `const { DatabaseSync, Database = DatabaseSync } =
  process.getBuiltinModule(process.versions.bun ? "bun:sqlite" : "node:sqlite");`;
/** The two cascades cannot share a transaction, so they run on a copy. */
const MIGRATIONS = [
  `CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE notes (owner REFERENCES users ON DELETE CASCADE);
   INSERT INTO users VALUES (1), (2), (3); INSERT INTO notes VALUES (2), (3)`,
  "DELETE FROM users WHERE id = 2",
  "DELETE FROM users WHERE id = 3",
];
const releaseOf = (release: number) => `${IMPORTS} ${DRIVER}
  function open(file) {
    globalThis.hasOpenedCopy ||= file.endsWith(".new");
    const db = new Database(file);
    db.exec("PRAGMA foreign_keys = ON");
    return db;
  }
  export default defineDurableMachine({ name: "notes", ...sqliteStore(open), strict: true,
    migrations: ${JSON.stringify(MIGRATIONS.slice(0, release === 3 ? 3 : 1))},
    commands: { add: (db) => void db.prepare("INSERT INTO notes VALUES (1)").run() },
    queries: { release: () => ${release} } });`;
/** A program that gets the exclusive lock takes itself for the last user, and may delete the member's "-wal" file. */
const REPORT = `${DRIVER}
  function count(mode) {
    const db = new Database("data/machine/state.db");
    db.exec("PRAGMA locking_mode = " + mode);
    return db.prepare("SELECT count(*) AS n FROM notes WHERE owner = 1").get().n;
  }
  let lock = "not locked";
  try { count("EXCLUSIVE"); } catch (error) { lock = error.message; }
  console.log(lock === "not locked" ? lock : count("NORMAL") + " rows, " + lock);`;

exhaustiveTest.each([
  ["Node 24", []],
  ["Bun", ["--no-install"]],
  ["Deno", ["run", "--allow-all", "--no-lock", "--node-modules-dir=manual"]],
] as const)("%s: the member keeps its lock, and another process sees every row", async (name, flags) => {
  const { directory } = new Project(projectWithPrograms()).write({
    "release-1.mjs": releaseOf(1),
    "release-2.mjs": releaseOf(2),
    "release-3.mjs": releaseOf(3),
    "report.mjs": REPORT,
  });
  for (const out of ["release-1", "release-2", "release-3"])
    await run(directory, NODE, [join(ROOT, "dist/host/cli/main.js"), "bundle", `${out}.mjs`, "--out", out]);
  const seen = JSON.parse(await run(directory, RUNTIMES[name], [...flags, "sqlite-readers.mjs", ...flags]));
  const steps = ["start", "deployment", "migration on a copy", "snapshot taken", "snapshot installed"];
  const expected = (rows: number) => `${rows} rows, database is locked; state.db state.db-shm state.db-wal`;
  expect(seen).toEqual(Object.fromEntries(steps.map((step, at) => [step, expected(at + 1)])));
});

it("Bun 1.3: a command may give run a script with a transaction of its own", async () => {
  const source = `${IMPORTS} ${DRIVER}
    const replica = await startReplica(defineDurableMachine({ name: "rows", ...sqliteStore((file) => new Database(file)),
      migrations: ["CREATE TABLE t (a)"],
      commands: { add: (db) => db.run("BEGIN; INSERT INTO t VALUES (1); INSERT INTO t VALUES (2); COMMIT;") },
      queries: { count: (db) => db.query("SELECT count(*) AS n FROM t").get().n } }), { data: "data" });
    await replica.commands.add();
    console.log(await replica.queries.count());
    await replica.stop();`;
  const { directory } = new Project().write({ "main.mjs": source });
  expect(await run(directory, RUNTIMES["Bun 1.3"], ["main.mjs"])).toBe("2");
});

it.each(["Bun 1.3", "Bun"] as const)(
  "%s: from cluster version 8, a script that is split counts as one",
  async (name) => {
    const source = `${IMPORTS} ${DRIVER}
    const internal = (path) => import(new URL(path, import.meta.resolve("metalraft")));
    const { Pin } = await internal("machine/pin.js");
    const { rulesOf } = await internal("replica/state/cluster-version.js");
    const machine = defineDurableMachine({ name: "rows", ...sqliteStore((file) => new Database(file)), commands: {} });
    const attempt = (call) => { try { return call().changes; } catch { return "throws"; } };
    const runScripts = (db) => [
      attempt(() => db.run("CREATE TABLE t (a DEFAULT (date('now'))); INSERT INTO t VALUES (0); INSERT INTO t VALUES (1)")),
      attempt(() => db.run("INSERT INTO t VALUES (2); INSERT INTO t VALUES (date('2027-01-01') || 'create')")),
      attempt(() => db.exec("INSERT INTO t VALUES (?); INSERT INTO t VALUES (date('2027-01-01') || 'drop')", [3])),
    ];
    for (const version of [7, 8]) {
      const { close, durability, state } = await machine.openStore({ id: 1, directory: async () => undefined });
      await durability.transaction(1, () => {
        durability.isolation.pin(new Pin("secret", { index: 1, seedLow: 1, seedHigh: 2, time: 0 }, rulesOf(version)));
        console.log(String(runScripts(state)));
      });
      await close();
    }`;
    const { directory } = new Project().write({ "main.mjs": source });
    expect(await run(directory, RUNTIMES[name], ["main.mjs"])).toBe("1,1,throws\n2,2,2");
  },
);

it("Bun 1.3: a default that reads the clock refuses only the rows that need it", async () => {
  const source = `${IMPORTS} ${DRIVER}
    const replica = await startReplica(defineDurableMachine({ name: "rows", ...sqliteStore((file) => new Database(file)),
      migrations: ["CREATE TABLE t (made DEFAULT CURRENT_TIMESTAMP)"],
      commands: { run: (db, sql) => db.run(sql).changes } }), { data: "data" });
    await replica.commands.run("INSERT INTO t DEFAULT VALUES").catch((error) => console.log(error.message));
    console.log(String(await replica.commands.run("INSERT INTO t VALUES ('2027-01-01')")));
    await replica.stop();`;
  const { directory } = new Project().write({ "main.mjs": source });
  expect(await run(directory, RUNTIMES["Bun 1.3"], ["main.mjs"])).toMatch(/CURRENT_TIMESTAMP .* another value.*\n1$/);
});

it("Bun 1.3: a part of a script that has no words is still a syntax error", async () => {
  const source = `${IMPORTS} ${DRIVER}
    const replica = await startReplica(defineDurableMachine({ name: "rows", ...sqliteStore((file) => new Database(file)),
      migrations: ["CREATE TABLE t (a)"],
      commands: { add: (db) => db.exec("INSERT INTO t VALUES (1); (SELECT 1); -- done") } }), { data: "data" });
    await replica.commands.add().catch((error) => console.log(error.message));
    await replica.stop();`;
  const { directory } = new Project().write({ "main.mjs": source });
  expect(await run(directory, RUNTIMES["Bun 1.3"], ["main.mjs"])).toContain("syntax error");
});

it("Bun 1.3: a command's script ends at a NUL, as in SQLite", async () => {
  const source = `${IMPORTS} ${DRIVER}
    const script = "INSERT INTO t VALUES (1);\\0;INSERT INTO t VALUES (2);";
    const replica = await startReplica(defineDurableMachine({ name: "rows", ...sqliteStore((file) => new Database(file)),
      migrations: ["CREATE TABLE t (a)"],
      commands: { add: (db) => db.exec(script).changes } }), { data: "data" });
    console.log(String(await replica.commands.add()));
    await replica.stop();`;
  const { directory } = new Project().write({ "main.mjs": source });
  expect(await run(directory, RUNTIMES["Bun 1.3"], ["main.mjs"])).toBe("1");
});

it.each(["Bun 1.3", "Bun"] as const)("%s: a script fails at its first error, and a correct one runs", async (name) => {
  const source = `${IMPORTS} ${DRIVER}
    const first = "CREATE TABLE users (mail); INSERT INTO users VALUES ('ada'), ('ada');";
    const rebuild = "CREATE TABLE next (mail UNIQUE); INSERT INTO next SELECT * FROM users; DROP TABLE users";
    const commands = { script: (db, method) => void db[method](rebuild) };
    const queries = { count: (db) => db.query("SELECT count(*) AS n FROM users").get().n };
    const store = { name: "users", ...sqliteStore((file) => new Database(file)), atomic: true, commands, queries };
    const start = (...migrations) => startReplica(defineDurableMachine({ ...store, migrations }), { data: "data" });
    const print = (error) => console.log(/UNIQUE constraint/.exec(error.message)?.[0] ?? error);
    const replica = await start(first);
    for (const method of ["exec", "run"]) await replica.commands.script(method).catch(print);
    console.log(await replica.queries.count());
    await replica.stop();
    await start(first, rebuild).then((next) => next.stop(), print);
    console.log(queries.count(new Database("data/machine/state.db")));`;
  const { directory } = new Project().write({ "main.mjs": source });
  const failure = "UNIQUE constraint";
  expect((await run(directory, RUNTIMES[name], ["main.mjs"])).split("\n")).toEqual([
    failure,
    failure,
    "2",
    failure,
    "2",
  ]);
});

it("a new database with a passphrase takes a snapshot, installs it, and explains one with another key", async () => {
  const driver = "better-sqlite3-multiple-ciphers";
  const source = `${IMPORTS}
    import { rmSync } from "node:fs";
    import Database from "${driver}";
    function open(file) {
      const db = new Database(file);
      db.pragma("key = '" + (process.argv[2] ?? "passphrase") + "'");
      return db;
    }
    const machine = defineDurableMachine({ name: "secrets", ...sqliteStore(open), migrations: ["CREATE TABLE t (a)"],
      commands: { add: (db) => db.prepare("INSERT INTO t VALUES (1)").run().lastInsertRowid } });
    for (let round = 0; round < 2; round++) {
      const replica = await startReplica(machine, { data: "data" });
      console.log(await replica.commands.add());
      await replica.node.snapshot();
      await replica.stop();
      rmSync("data/machine", { recursive: true });
    }`;
  const project = new Project(makeProject({ [driver]: join(NEWEST_DIRECTORY, "node_modules", driver) }));
  expect(await run(project.write({ "main.mjs": source }).directory, NODE, ["main.mjs"])).toBe("1\n2");
  await expect(run(project.directory, NODE, ["main.mjs", "another"])).rejects.toThrow(
    /the snapshot does not open as a database .* with the same key/,
  );
});
