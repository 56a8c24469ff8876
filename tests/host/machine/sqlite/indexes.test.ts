/** The indexes of a database that is too large for SQLite's own, blocking check. */

import { createReadStream, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { TIME_SLICER } from "../../../../host/base/time-slicer.js";
import { defineDurableMachine, sqliteStore, startReplica } from "../../../../host/index.js";
import { checkIndexes, checkStructure } from "../../../../host/machine/sqlite/integrity.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";

const USERS = "CREATE TABLE users (name TEXT, note TEXT, score REAL, initial AS (substr(name, 1, 1)))";
const ROWS = `INSERT INTO users (name, note, score) VALUES ('adalovelace', '-note', 2), ('Bob', '-b', 0.5), ('eve', '-e', NULL);
  CREATE TABLE big AS SELECT zeroblob(3000000) AS bytes`;

// biome-ignore format: a table
const SCHEMAS = [
  `${USERS}; CREATE INDEX names ON users (name)`,
  `${USERS}; CREATE INDEX "a (name)" ON users (score DESC, initial, name COLLATE NOCASE)`,
  `${USERS}; CREATE INDEX names ON users (substr(name, 1, 20) COLLATE NOCASE DESC, /* , */ score + 1) -- (`,
  `${USERS}; CREATE UNIQUE INDEX names ON users (name) WHERE (score >= 1) OR note IN ('-e', ')')`,
  "CREATE TABLE users (name TEXT UNIQUE, note TEXT, score REAL)",
  "CREATE TABLE users (id INTEGER PRIMARY KEY, name, note, score); CREATE INDEX names ON users (name, id)",
  "CREATE TABLE users (score, name, note, PRIMARY KEY (name COLLATE NOCASE))",
  "CREATE TABLE users (id PRIMARY KEY, name, note, score) WITHOUT ROWID; CREATE INDEX names ON users (name)",
];

function create(schema: string, directory = temporaryDirectory()): string {
  const file = join(directory, "state.db");
  const db = openDatabase(file);
  db.exec(schema);
  const ids = "(id, name, note, score) VALUES (1, 'adalovelace', '-note', 2), (2, 'Bob', '-b', 0.5), (3, ";
  db.exec(schema.includes("WITHOUT ROWID") ? ROWS.replace(/\(name.*\((?='eve')/, ids) : ROWS);
  db.close();
  return file;
}

/** Flips a bit of the name in the index. In the table, the note follows it. */
function damage(file: string): void {
  const bytes = readFileSync(file);
  const at = bytes.toString("latin1").search(/adalovelace(?!-note)/);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 2, at);
  writeFileSync(file, bytes, { flag: "r+" });
}

function open(file: string) {
  const db = openDatabase(file);
  onTestFinished(() => void db.close());
  return db;
}

const checkIntegrity = (db: Database) => checkStructure(db).then(() => checkIndexes(db));
const countTo = (last: number) => `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${last})`;

describe.skipIf(WITHOUT_SQLITE[0])("the check of indexes", () => {
  it.each(SCHEMAS)("finds a flipped bit, and otherwise only seeks: %s", async (schema) => {
    const file = create(schema);
    const db = open(file);
    const prepare = vi.spyOn(db, "prepare");
    await checkIntegrity(db);
    const statements = prepare.mock.calls.map(([sql]) => sql);
    expect(statements.join()).not.toContain("_check");
    const plan = db.prepare(`EXPLAIN QUERY PLAN ${statements.find((sql) => sql.includes("NOT EXISTS"))}`).all();
    expect(plan.map(({ detail }) => detail).join()).toMatch(/SEARCH .*INDEX .*=\?\)/);
    damage(file);
    await expect(checkIntegrity(open(file))).rejects.toMatchObject({ code: "SQLITE_CORRUPT" });
  });

  it.each([
    "(a, b, name)",
    "(a, b, name, PRIMARY KEY (a, b DESC)) WITHOUT ROWID",
    "(a, b, name, PRIMARY KEY (b COLLATE NOCASE DESC, a)) WITHOUT ROWID",
  ])("looks up each row once, in short ranges: %s", async (table) => {
    const db = open(create(USERS)) as Database & { function(...args: unknown[]): void };
    const seen: number[] = [];
    db.function("seen", { deterministic: true }, (value: number) => seen.push(value) * 0 + value);
    const mixed =
      "CASE i % 4 WHEN 0 THEN i WHEN 1 THEN i / 7.0 WHEN 2 THEN 'a' || char(0) || i ELSE CAST(i AS BLOB) END";
    db.exec(`CREATE TABLE t ${table}; CREATE INDEX of_t ON t (seen(name)) WHERE name > 0;
      ${countTo(5000)} INSERT INTO t SELECT iif(i % 4 = 2, i, i % 2), ${mixed}, i FROM n`);
    seen.length = 0;
    const ends: number[] = [];
    const prepare = db.prepare.bind(db);
    db.prepare = (sql) => {
      ends.push(new Set(seen).size);
      return prepare(sql);
    };
    await checkIndexes(db);
    expect(new Set(seen).size).toBe(5000);
    expect(seen.length % 5000).toBe(0);
    expect(Math.max(...ends.map((end, at) => end - (ends[at - 1] ?? 0)))).toBeLessThanOrEqual(512);
  });

  it("finds an entry without a row", async () => {
    const file = create(`${USERS}; CREATE INDEX names ON users (name)`);
    const db = open(file);
    const { bytes, page } = db
      .prepare("SELECT pgoffset AS page, pgsize AS bytes FROM dbstat WHERE name = 'names'")
      .get() as Record<"bytes" | "page", number>;
    const before = readFileSync(file).subarray(page, page + bytes);
    db.exec("DELETE FROM users WHERE name = 'Bob'");
    writeFileSync(file, readFileSync(file).fill(before, page, page + bytes), { flag: "r+" });
    await expect(checkIntegrity(open(file))).rejects.toThrow("entries in index names");
  });

  it.each(["comparedState", "snapshot"] as const)("holds no transaction between the ranges of a %s", async (method) => {
    const directory = temporaryDirectory();
    create(SCHEMAS[0] as string, directory);
    const inTransaction: unknown[] = [];
    function connect(path: string) {
      const db = openDatabase(path);
      const prepare = db.prepare.bind(db);
      db.prepare = (sql) => {
        if (sql.includes("NOT EXISTS (")) inTransaction.push(Object(db).inTransaction ?? Object(db).isTransaction);
        return prepare(sql);
      };
      return db;
    }
    const machine = defineDurableMachine({ name: "users", ...sqliteStore(connect), commands: {} });
    const store = await machine.openStore({ id: 1, directory: async () => directory, slicer: TIME_SLICER });
    onTestFinished(async () => store.close?.());
    for await (const _ of store[method]?.(() => undefined) ?? []);
    expect(inTransaction).toEqual([false]);
  });

  it.each([
    ["comparedState", "before"],
    ["comparedState", "after"],
    ["snapshot", "before"],
  ] as const)("is part of the first %s, and finds damage from %s the start", async (method, when) => {
    const directory = temporaryDirectory();
    const file = create(SCHEMAS[0] as string, directory);
    if (when === "before") damage(file);
    const machine = defineDurableMachine({ name: "users", ...sqliteStore(openDatabase), commands: {} });
    const store = await machine.openStore({ id: 1, directory: async () => directory, slicer: TIME_SLICER });
    onTestFinished(async () => store.close?.());
    if (when === "after") damage(file);
    const read = async () => {
      for await (const _ of store[method]?.(() => undefined) ?? []);
    };
    await expect(read()).rejects.toThrow("missing from index names");
  });

  it("follows each start of a lone replica, which has no comparisons, and runs no digest", async () => {
    const [data, kinds, digest] = [temporaryDirectory(), [] as string[], vi.fn(() => [])];
    const migrations = [`${SCHEMAS[0]}; ${ROWS}`];
    const machine = defineDurableMachine({
      name: "users",
      ...sqliteStore(openDatabase),
      migrations,
      digest,
      commands: { idle() {} },
    });
    async function start() {
      const replica = await startReplica(machine, {
        data,
        onNotice: ({ kind }) => void kinds.push(kind),
      });
      onTestFinished(() => replica.stop());
      return replica;
    }
    const first = await start();
    await first.commands.idle().finally(() => first.stop());
    damage(join(data, "machine/state.db"));
    await start();
    await expect.poll(() => kinds, { timeout: 30_000 }).toEqual(["damage-found"]);
    expect(digest).not.toHaveBeenCalled();
  });

  it("gives way to a snapshot, whose hold on the write-ahead log it would prolong", async () => {
    const directory = temporaryDirectory();
    damage(create(SCHEMAS[0] as string, directory));
    const machine = defineDurableMachine({ name: "users", ...sqliteStore(openDatabase), commands: {} });
    const store = await machine.openStore({ id: 1, directory: async () => directory, slicer: TIME_SLICER });
    onTestFinished(async () => store.close?.());
    const snapshot = store.snapshot(() => undefined) as AsyncGenerator<Uint8Array>;
    await snapshot.next();
    await store.durability?.isolation?.verifyIndexes();
    const finish = async () => {
      for await (const _ of snapshot);
    };
    await expect(finish()).rejects.toThrow("missing from index names");
  });

  it("rebuilds those of a snapshot, which all members may have", async () => {
    const machine = defineDurableMachine({ name: "users", ...sqliteStore(openDatabase), commands: {} });
    const [directory, notice] = [temporaryDirectory(), vi.fn()];
    const store = await machine.openStore({ id: 1, directory: async () => directory, slicer: TIME_SLICER, notice });
    onTestFinished(async () => store.close?.());
    const file = create(SCHEMAS[0] as string);
    damage(file);
    await store.restore(createReadStream(file));
    await checkIntegrity(open(join(directory, "state.db")));
    expect(notice.mock.calls).toMatchObject([[{ kind: "indexes-rebuilt" }]]);
  });
});
