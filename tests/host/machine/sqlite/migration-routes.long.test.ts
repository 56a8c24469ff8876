/**
 * A list of `migrations` gives one database, whichever route leads to it. The measure is one release for each script.
 */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import {
  defineDurableMachine,
  type Machine,
  type ReplicaOptions,
  sqliteStore,
  startReplica,
} from "../../../../host/index.js";
import type { TransactionKind } from "../../../../host/machine/machine.js";
import { DatabaseFile } from "../../../../host/machine/sqlite/database-file.js";
import { simulate } from "../../../../sim/index.js";
import { ignorePauses } from "../../../support/clocks.js";
import { makeProject } from "../../../support/processes/example.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { BETTER_SQLITE, type Database, openDatabase, SQLITE_DRIVER, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { Project } from "../bundle/project.js";

beforeEach(({ skip }) => {
  skip(...WITHOUT_SQLITE);
  ignorePauses();
});

const USERS = "(id INTEGER PRIMARY KEY, name TEXT NOT NULL)";
const seed = (key = "ON DELETE CASCADE ON UPDATE CASCADE") => `CREATE TABLE users ${USERS};
  CREATE TABLE notes (owner INTEGER REFERENCES users ${key}, text TEXT);
  INSERT INTO users VALUES (1, 'ada'), (2, 'bob'); INSERT INTO notes VALUES (1, 'a'), (2, 'b')`;
const SEEDED = "1 ada,2 bob; 1 a,2 b";
const REBUILD = [
  `CREATE TABLE new_users ${USERS}`,
  "INSERT INTO new_users SELECT id, name FROM users",
  "DROP TABLE users",
  "ALTER TABLE new_users RENAME TO users",
];
/** As drizzle-kit 0.31 writes two changed tables: it turns the keys on again after the first. */
const DRIZZLE = ["PRAGMA foreign_keys=OFF", ...REBUILD, "PRAGMA foreign_keys=ON", ...REBUILD]
  .join(";--> statement-breakpoint\n")
  .replaceAll(/\b(new_)?users\b/g, "`$&`");
const PRISMA = `-- RedefineTables\nPRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF; ${REBUILD.join(";")};
  PRAGMA foreign_keys=ON; PRAGMA defer_foreign_keys=OFF;`.replaceAll(/\b(new_)?users\b/g, '"$&"');
const DELETE = "DELETE FROM users WHERE id = (SELECT max(id) FROM users)";
const INSERT = "INSERT INTO users (name) VALUES ('new')";
const CLEAN = "DELETE FROM notes WHERE owner NOT IN (SELECT id FROM users)";
const MERGE = "UPDATE notes SET owner = 1";
const DROP = "CREATE TABLE drafts (text); DROP TABLE drafts";
const CHANGES = [
  REBUILD.join(";"),
  DRIZZLE,
  PRISMA,
  DELETE,
  INSERT,
  DROP,
  "INSERT INTO notes SELECT id, name FROM users",
  "REPLACE INTO users VALUES (1, 'other')",
  "UPDATE users SET id = id + 1 WHERE id = (SELECT max(id) FROM users)",
  "UPDATE notes SET text = text || (text LIKE 'A%')",
  "DELETE FROM notes WHERE owner = (SELECT max(id) FROM users)",
  "PRAGMA case_sensitive_like = ON",
];

function rowsOf(db: Database): string {
  const rows = (select: string) => db.prepare(select).all();
  const tables = [rows("SELECT * FROM users ORDER BY id"), rows("SELECT * FROM notes ORDER BY 1, 2")];
  return tables.map((table) => table.map((row) => Object.values(row).join(" ")).join()).join("; ");
}

const machineOf = (migrations: string[], previous?: Machine) =>
  defineDurableMachine({
    name: "notes",
    ...sqliteStore(openDatabase),
    migrations,
    ...(previous && { previous }),
    commands: { touch() {} },
    queries: { rows: rowsOf },
  });

/** Runs a release on a directory, a new one by default, and returns its rows. */
async function deploy(list: string[], options: ReplicaOptions = {}, backup?: string): Promise<string> {
  const replica = await startReplica(machineOf(list), { data: temporaryDirectory(), onNotice() {}, ...options });
  if (backup !== undefined) await replica.backup(backup);
  return replica.queries.rows().finally(() => replica.stop());
}

/** A database that takes releases as a member does. The kind "migration" runs a release's scripts as 1.0.0 did. */
async function createDatabase(list: string[]) {
  const notices: string[] = [];
  const machine = machineOf(list);
  const store = await machine.openStore({
    id: 1,
    directory: async () => undefined,
    slicer: new TimeSlicer(setImmediate),
    notice: ({ message }) => notices.push(message),
  });
  await store.durability?.transaction(1, () => void machine.initial?.(store.state), "bootstrap");
  let version = list.length;
  const upgrade = async (next: string[], kind: TransactionKind = "stepwise") => {
    await store.durability?.transaction(next.length, () => void machineOf(next).migrate?.(store.state, version), kind);
    version = next.length;
  };
  return { notices, upgrade, finish: () => Promise.resolve(rowsOf(store.state)).finally(() => store.close?.()) };
}

/** Brings a database of the first script up to date. `report` has the error or the notices. */
async function catchUp(list: string[], kind?: TransactionKind) {
  const database = await createDatabase(list.slice(0, 1));
  const error = await database.upgrade(list, kind).catch(String);
  const rows = await database.finish();
  return { rows: error === undefined ? rows : undefined, report: error ?? database.notices.join() };
}

const keys = fc.constantFrom(undefined, undefined, "ON DELETE SET NULL", "", "DEFERRABLE INITIALLY DEFERRED");

it("a new database, and one of any earlier version, gets the rows that one release for each script gives", async () => {
  const script = fc.array(fc.constantFrom(...CHANGES), { minLength: 1, maxLength: 2 }).map((parts) => parts.join(";"));
  const property = fc.asyncProperty(keys, fc.array(script, { minLength: 3, maxLength: 7 }), async (key, drawn) => {
    const list = [seed(key)];
    const live = await createDatabase(list);
    for (const sql of drawn) {
      await live.upgrade([...list, sql]).then(
        () => list.push(sql),
        (error) => expect(String(error)).toContain("FOREIGN KEY"),
      );
    }
    const rows = await live.finish();
    for (let version = 1; version <= list.length; version++) {
      const database = await createDatabase(list.slice(0, version));
      if (version < list.length) await database.upgrade(list);
      expect(await database.finish(), `from version ${version}`).toBe(rows);
    }
    expect((await machineOf(list).initialColumns?.())?.get("users"), "the build's check").toEqual(["id", "name"]);
  });
  await fc.assert(property, { seed: 1, numRuns: 40 });
});

it.each([1, 3])(
  "a history of 1.0.0 with up to %i scripts in a release gives its rows, or a hint",
  async (maxLength) => {
    const script = fc.constantFrom(...CHANGES, DELETE, DELETE, DELETE, CLEAN, CLEAN, MERGE);
    const history = fc.array(fc.array(script, { minLength: 1, maxLength }), { minLength: 2, maxLength: 4 });
    const counts = { right: 0, rightWithNotice: 0, otherRowsWithNotice: 0, refused: 0 };
    const property = fc.asyncProperty(keys, history, async (key, releases) => {
      const list = [seed(key)];
      const joined = [...list];
      const live = await createDatabase(list);
      for (const scripts of releases) {
        if (await live.upgrade([...list, ...scripts], "migration").catch(String)) continue;
        list.push(...scripts);
        joined.push(scripts.join(";"), ...scripts.slice(1).fill("SELECT 1"));
      }
      const expected = await live.finish();
      const { report, rows } = await catchUp(list);
      if (rows === expected) return void counts[report === "" ? "right" : "rightWithNotice"]++;
      counts[rows === undefined ? "refused" : "otherRowsWithNotice"]++;
      expect(report).toMatch(/migrations \d+ to \d+ .*"SELECT 1"/);
      expect((await catchUp(joined)).rows, "after following the hint").toBe(expected);
      if (rows === undefined && (await catchUp(list, "migration")).rows === expected)
        expect(report, "the only reason to refuse what 1.0.0 restored").toContain("would inherit");
    });
    await fc.assert(property, { seed: 1, numRuns: 250 });
    console.log(`up to ${maxLength} in a release: ${JSON.stringify(counts)}`);
  },
);

it("development, a backup, inspect and simulate give those rows too", async () => {
  const [list, rows] = [[seed(), DRIZZLE, DELETE, INSERT], "1 ada,2 new; 1 a"];
  const project = new Project(makeProject({ "better-sqlite3": BETTER_SQLITE }));
  const [data, restore] = [project.path("data"), project.path("backup")];
  expect(await deploy(list, { development: true })).toBe(rows);
  await deploy(list.slice(0, 2), { data, development: true }, restore);
  expect(await deploy(list, { restore })).toBe(rows);
  project.write({
    "machine.mjs": `import { defineDurableMachine, sqliteStore } from "metalraft/replica";
      import ${SQLITE_DRIVER === "node:sqlite" ? "{ DatabaseSync as Driver }" : "Driver"} from "${SQLITE_DRIVER}";
      const define = (migrations, previous) => defineDurableMachine({ name: "notes", migrations, previous,
        ...sqliteStore((file) => new Driver(file)), commands: { touch() {} }, queries: { rows: ${rowsOf} } });
      export default define(${JSON.stringify(list)}, define(${JSON.stringify(list.slice(0, 2))}));`,
  });
  expect((await project.run("inspect", "data", "--machine", "machine.mjs", "--query", "rows")).stdout).toContain(rows);
  expect(await deploy(list, { data, development: true })).toBe(rows);
  const invariants = { rows: (db: Database) => [rows, SEEDED].includes(rowsOf(db)) };
  const previous = machineOf(list.slice(0, 2));
  await simulate(machineOf(list), { invariants, runs: 1 });
  await simulate(machineOf(list, previous), { invariants, runs: 1, upgradeFrom: previous });
});

it.each([
  [["ALTER TABLE notes RENAME text TO body; UPDATE notes SET body = 'x'", DELETE], "1 ada; 1 x"],
  [["PRAGMA foreign_keys=OFF", ...REBUILD], SEEDED],
  [[DELETE, DROP], "1 ada; 1 a"],
  [[DELETE, INSERT, PRISMA, "DELETE FROM users WHERE id = 1"], "2 new; "],
  [
    ["CREATE VIEW names AS SELECT name FROM users", "PRAGMA legacy_alter_table = ON", REBUILD.join(";"), DELETE],
    "1 ada; 1 a",
  ],
])("one release may have these scripts: %j", async (scripts, rows) => {
  const data = temporaryDirectory();
  await deploy([seed()], { data });
  expect([await deploy([seed(), ...scripts], { data }), await deploy([seed(), ...scripts])]).toEqual([rows, rows]);
});

it.each([
  [seed(""), [DELETE, CLEAN, INSERT], "1 ada,2 new; 1 a"],
  [seed(""), [DELETE, "UPDATE notes SET owner = 1; UPDATE users SET name = 'eve'"], "1 eve; 1 a,1 b"],
  [seed("DEFERRABLE INITIALLY DEFERRED"), [DELETE, CLEAN], "1 ada; 1 a"],
  [seed(""), [DELETE, DROP, CLEAN], "1 ada; 1 a"],
  [seed("ON DELETE SET NULL NOT NULL"), [DELETE, MERGE], "1 ada; 1 a,1 b"],
  [
    seed(),
    [
      "CREATE TABLE tags (id PRIMARY KEY)",
      "ALTER TABLE notes ADD tag REFERENCES tags ON DELETE CASCADE DEFAULT 7",
      "INSERT INTO tags VALUES (7)",
      DELETE,
      DROP,
    ],
    "1 ada; 1 a 7",
  ],
  [seed(), [`${DROP}; ${DELETE}`, CLEAN], "1 ada; 1 a"],
  [
    seed(),
    [
      "CREATE TABLE tags (id PRIMARY KEY); ALTER TABLE notes ADD tag REFERENCES tags DEFAULT 7",
      "INSERT INTO tags VALUES (7)",
    ],
    "1 ada,2 bob; 1 a 7,2 b 7",
  ],
])("a script may leave orphans to later ones, as in one release of 1.0.0: %#", async (first, scripts, rows) => {
  const [list, restore] = [[first, ...scripts], join(temporaryDirectory(), "backup")];
  await deploy([first], {}, restore);
  expect([await deploy(list, { restore }), await deploy(list)]).toEqual([rows, rows]);
});

it("the check of the build and of strict passes a list that 1.0.0 could only run as one script", async () => {
  const columns = await machineOf([seed(""), DELETE, INSERT]).initialColumns?.();
  expect(columns?.get("users")).toEqual(["id", "name"]);
});

it.each([
  [seed(), [DELETE, DROP, INSERT, "TYPO"], "syntax error (in migration 5)"],
  [seed(""), [DELETE, "ALTER TABLE notes RENAME TO a", ...REBUILD, INSERT], "if migrations 2 to 8 ran as one"],
  [seed(""), [DELETE, INSERT], "a row of notes refers to no row of users (in migration 2)"],
  [seed(""), [DELETE, "UPDATE notes SET owner = 2; UPDATE users SET id = 2"], "of users (in migration 2)"],
  [seed(""), [`ALTER TABLE users RENAME TO a; DELETE FROM a`, "INSERT INTO a VALUES (1, ''), (2, '')"], "migration 2"],
])("a release that would give other rows is refused, and changes nothing: %#", async (first, scripts, message) => {
  const data = temporaryDirectory();
  await deploy([first], { data });
  await expect(deploy([first, ...scripts], { data })).rejects.toThrow(message);
  expect(readdirSync(join(data, "machine"))).toEqual(["state.db"]);
  expect(await deploy([first], { data })).toBe(SEEDED);
});

it("a pending function migrate runs once, although the scripts take several transactions", async () => {
  const data = temporaryDirectory();
  await deploy([seed()], { data });
  const migrate = (db: Database) => void db.exec("UPDATE notes SET text = text || '!'");
  const previous = defineDurableMachine({
    name: "notes",
    ...sqliteStore(openDatabase),
    version: 2,
    migrate,
    commands: { touch() {} },
  });
  const replica = await startReplica(machineOf([seed(), "SELECT 1", DELETE, DROP], previous), { data, onNotice() {} });
  expect(await replica.queries.rows().finally(() => replica.stop())).toBe("1 ada; 1 a!");
});

it("a member that cannot open the copy fails, and does not run the scripts in another way", async () => {
  const data = temporaryDirectory();
  await deploy([seed()], { data });
  const store = sqliteStore((file) =>
    file.endsWith(".new") ? expect.fail("no key for the copy") : openDatabase(file),
  );
  const machine = defineDurableMachine({
    name: "notes",
    ...store,
    migrations: [seed(), DELETE, DELETE],
    commands: { touch() {} },
  });
  await expect(startReplica(machine, { data, onNotice() {} })).rejects.toThrow("no key for the copy");
  expect(await deploy([seed()], { data })).toBe(SEEDED);
});

it("scripts that only add to the schema cause no further search for orphans", async () => {
  const db = openDatabase(":memory:");
  const prepare = vi.spyOn(Object.getPrototypeOf(db), "prepare");
  onTestFinished(() => prepare.mockRestore());
  db.close();
  const additions = ["CREATE TABLE a (n REFERENCES users)", "CREATE INDEX b ON a (n)", "ALTER TABLE notes ADD c"];
  await catchUp([seed(), ...additions, DROP]);
  expect(prepare.mock.calls.filter(([sql]) => String(sql).includes("foreign_key_check"))).toHaveLength(2);
});

it("a new database takes the lists that 1.0.0 took, and loses no rows in a rebuild", async () => {
  expect(await deploy([`${seed()}; ${PRISMA}`])).toBe(SEEDED);
  const early = `${seed("DEFERRABLE INITIALLY DEFERRED")}; INSERT INTO notes VALUES (3, 'c')`;
  expect(await deploy([early, INSERT])).toBe("1 ada,2 bob,3 new; 1 a,2 b,3 c");
  const list = [seed(), REBUILD.join(";"), `${DROP}; ${DELETE}`];
  expect(await deploy(list)).toBe("1 ada; 1 a");
  await expect(machineOf(list).initialColumns?.()).rejects.toThrow("(in migration 3). Foreign keys are off");
  await expect(deploy([seed(), `${DELETE}; ${REBUILD.join(";")}`])).rejects.toThrow("(in migration 2)");
});

it("a new database that was left half filled begins again", async () => {
  const data = temporaryDirectory();
  await expect(deploy([seed(""), DRIZZLE, "TYPO"], { data })).rejects.toThrow("in migration 3");
  const file = await DatabaseFile.open(join(data, "machine/state.db"), openDatabase, true);
  expect(rowsOf(file.writer.db)).toBe(SEEDED);
  await file.close();
  expect(await deploy([seed(), DRIZZLE, DELETE], { data })).toBe("1 ada; 1 a");
});
