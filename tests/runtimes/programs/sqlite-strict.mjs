/** The guards of a SQLite machine's deployments, with and without `strict`, as tests for Node's runner. The argument names the driver. */

// @ts-nocheck: it imports the built package
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync } from "node:fs";
import { afterEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Kysely, Migrator, SqliteDialect } from "kysely";
import { defineDurableMachine, MemoryNetwork, sqliteStore, startReplica } from "metalraft";

const driver = await import(process.argv[2]);
const Database = driver.DatabaseSync ?? driver.default;
// As in a container with a read-only root.
process.env.TMPDIR = "missing";

const exec = (db, sql) => void db.exec(sql);
const script = (sql) => (db) => exec(db, sql);
const define = (schema, more) =>
  defineDurableMachine({
    name: "shop",
    ...sqliteStore((file) => new Database(file)),
    initial: script(schema),
    commands: { exec },
    queries: { exec },
    ...more,
  });
const NARROW = "CREATE TABLE lots (title)";
const WIDE = "CREATE TABLE lots (title, reserve)";
const WIDEN = "ALTER TABLE lots ADD reserve";

const running = new Map();
let notices = [];
afterEach(async () => {
  await Promise.all([...running.values()].map((replica) => replica.stop()));
  running.clear();
  notices = [];
});
const told = () => notices.join("\n");

/** Stops the replica that has the directory, and starts another one there. */
async function restart(machine, data, options) {
  await running.get(data)?.stop();
  const onNotice = ({ kind, message }) => notices.push(`${kind}: ${message}`);
  running.set(data, await startReplica(machine, { data, onNotice, ...options }));
  return running.get(data);
}

async function until(holds) {
  const deadline = Date.now() + 60_000;
  for (; !(await holds()); await sleep(20)) assert.ok(Date.now() < deadline, `${holds}\n${told()}`);
}

async function startCluster(machine) {
  const directory = mkdtempSync("data-");
  const options = {
    network: new MemoryNetwork(),
    members: { 1: "a", 2: "b", 3: "c" },
    capacity: { electionTimeout: 400, electionJitter: 200 },
  };
  const start = (next, id) => restart(next, `${directory}/${id}`, { ...options, id });
  await Promise.all([1, 2, 3].map((id) => start(machine, id)));
  await until(() => [...running.values()].every(({ version }) => version > 0));
  return start;
}
const compareAll = () => until(() => [...running.values()].find(({ isLeader }) => isLeader)?.node.compareStates());

test("the built-in digest sees every stored value, and nothing else", () => {
  const digestAfter = (change) => {
    const db = new Database(":memory:");
    db.exec(`CREATE TABLE "a ""b" ("order", rest); INSERT INTO "a ""b" VALUES (1, 2), (2, 1);
      CREATE TABLE pairs (key PRIMARY KEY, value) WITHOUT ROWID; INSERT INTO pairs VALUES (1, 'one'), (2, 'two');
      CREATE VIRTUAL TABLE texts USING fts5(body); INSERT INTO texts VALUES ('a'); INSERT INTO texts VALUES ('b');
      CREATE VIRTUAL TABLE words USING fts5(body, content='', columnsize=0);
      CREATE VIRTUAL TABLE boxes USING rtree(id, low, high); CREATE VIRTUAL TABLE pages USING dbstat;
      CREATE TABLE Cache (time); ${change}`);
    return JSON.stringify([...define("", { strict: { except: ["CACHE"] } }).digest.read(db)]);
  };
  const values = [
    1,
    "1.0",
    "'1'",
    "'i1'",
    "x'31'",
    "NULL",
    "''",
    "x''",
    2n ** 62n,
    2n ** 62n + 1n,
    0.3,
    0.1 + 0.2,
    "char(0, 97)",
    "char(0, 98)",
  ];
  const changes = [
    "",
    ...values.map((value) => `UPDATE pairs SET value = ${value} WHERE key = 1`),
    'UPDATE "a ""b" SET rest = 3 - rest',
    'UPDATE "a ""b" SET rowid = rowid + 2',
    "UPDATE texts SET body = 'c'",
    "INSERT INTO boxes VALUES (1, 2, 3)",
  ];
  assert.equal(new Set(changes.map(digestAfter)).size, changes.length);
  const harmless = `INSERT INTO cache VALUES (1); INSERT INTO texts (texts) VALUES ('optimize');
    CREATE INDEX by_value ON pairs (value DESC); ANALYZE; VACUUM; PRAGMA reverse_unordered_selects = ON`;
  assert.equal(digestAfter(harmless), digestAfter(""));
});

test("a wrong strict is refused", () => {
  for (const strict of ["true", null, ["lots"], { except: "lots" }, { except: [1] }, { exclude: [] }])
    assert.throws(() => define("", { strict }), /strict of machine "shop"/);
  const other = Object.fromEntries(Object.entries(sqliteStore(() => {})));
  assert.throws(
    () => defineDurableMachine({ name: "shop", ...other, commands: {}, strict: true }),
    /needs sqliteStore/,
  );
});

test("a rolling restart switches strict on, and the machine's own digest on and off", async () => {
  const start = await startCluster(define(NARROW));
  for (const more of [{ strict: true }, { strict: true, digest: () => "same" }, { strict: true }]) {
    for (const id of [1, 2, 3]) {
      await (await start(define(NARROW, more), id)).commands.exec("INSERT INTO lots VALUES ('lamp')");
      for (const { node } of running.values()) await node.compareStates();
    }
    await compareAll();
  }
  assert.doesNotMatch(told(), /corrupt|differ|digest/);
});

test("a machine's own digest takes precedence", async () => {
  await startCluster(
    define(`${NARROW}; INSERT INTO lots SELECT file FROM pragma_database_list`, { digest: () => "same" }),
  );
  await compareAll();
  assert.doesNotMatch(told(), /corrupt/);
});

test("Kysely's table of migrations differs, and raises no alarm", { skip: !driver.SqliteError }, async () => {
  const steps = [
    ["1", { up: ({ schema }) => schema.createTable("lots").addColumn("title", "text").execute() }],
    ["2", { up: ({ schema }) => schema.alterTable("lots").addColumn("reserve", "integer").execute() }],
  ];
  let turn = Promise.resolve();
  const versionOf = (version, strict) => {
    const provider = { getMigrations: async () => Object.fromEntries(steps.slice(0, version)) };
    const migrate = async (database) => {
      // No two members migrate in the same millisecond.
      turn = turn.then(() => sleep(3));
      await turn;
      const db = new Kysely({ dialect: new SqliteDialect({ database }) });
      assert.ifError((await new Migrator({ db, provider }).migrateToLatest()).error);
    };
    return define("", {
      version,
      strict,
      initial: migrate,
      queries: { titles: (db) => db.prepare("SELECT title FROM lots").pluck().all() },
      ...(version > 1 && { migrate, previous: versionOf(1, strict) }),
    });
  };
  const start = await startCluster(versionOf(1, true));
  const acknowledged = [];
  const add = ({ commands }, title) =>
    commands.exec(`INSERT INTO lots (title) VALUES ('${title}')`).then(() => acknowledged.push(title));
  let calls = 0;
  const load = setInterval(() => add([...running.values()][++calls % 3], `lot ${calls}`).catch(() => {}), 10).unref();
  await compareAll();
  for (const version of [1, 2]) {
    for (const id of [1, 2, 3]) await start(versionOf(version, version > 1), id);
    await until(() => [...running.values()].every((replica) => replica.version === version));
    await compareAll();
    await until(() => [...running.values()].every(({ isReady, node }) => isReady && !node.health.corruption));
  }
  clearInterval(load);
  assert.doesNotMatch(told(), /corrupt/);
  const expected = [...acknowledged];
  for (const titles of await Promise.all([...running.values()].map(({ queries }) => queries.titles())))
    assert.ok(expected.length > 0 && expected.every((title) => titles.includes(title)));
});

test("an incomplete migration fails, except in the tables that strict excepts", async () => {
  const previous = define(NARROW);
  const migrate = script("CREATE TABLE bids (amount)");
  for (const [more, version, expected] of [
    [{ strict: true, migrate }, 1, /migration-failed: .*leaves out the column lots.reserve, which/],
    [{ strict: true }, 1, /migration-failed: .*leaves out the column lots.reserve, the table bids/],
    [{ migrate }, 1, /migration-failed: .*leaves out the column lots.reserve, which/],
    [{ strict: { except: ["lots"] }, migrate }, 2, /^schema-differs: .*leaves out/],
  ]) {
    const data = mkdtempSync("data-");
    await restart(previous, data);
    notices = [];
    const replica = await restart(
      define(`${WIDE}; CREATE TABLE bids (amount)`, { version: 2, previous, ...more }),
      data,
    );
    await until(() => replica.isReady);
    assert.equal(replica.version, version);
    assert.match(told(), expected);
  }
});

test("after an edit of initial, a member is not ready until the database fits", async () => {
  const data = mkdtempSync("data-");
  await restart(define(NARROW), data);
  const edited = await restart(define(WIDE), data);
  await until(() => assert.equal(edited.isReady, false) ?? edited.unreadyReason.includes("lots.reserve"));
  await edited.commands.exec(WIDEN);
  await until(() => edited.isReady);
  await assert.rejects(edited.queries.exec("SELECT typo FROM lots"));
  assert.match(told(), /schema-differs: .*"typo", which the database lacks/);
  assert.ok(!readdirSync(`${data}/machine`).includes("scratch"));
  await restart(define("typo", { strict: true }), data);
  assert.match(told(), /strict cannot check the schema of version 1.*typo/);
});

test("without strict, a new replica runs initial once, and a program may keep its latest connection", async () => {
  const data = mkdtempSync("data-");
  let runs = 0;
  let kept;
  const machine = define(NARROW, {
    ...sqliteStore((file) => (kept = new Database(file))),
    initial: () => exec(kept, `${NARROW} -- ${++runs}`),
    commands: { add: () => kept.prepare("INSERT INTO lots VALUES ('vase')").run().lastInsertRowid },
  });
  for (const count of [1, 2])
    assert.deepEqual([await (await restart(machine, data)).commands.add(), runs], [count, count]);
});

test("without strict, previous stops being ready when a call misses a column that the migration adds", async () => {
  const start = await startCluster(define(NARROW));
  const wrapped = (db) => {
    try {
      exec(db, 'SELECT "reserve" FROM lots');
    } catch (cause) {
      throw new Error("the query has failed", { cause });
    }
  };
  const queries = { exec, wrapped };
  for (const name of Object.keys(queries)) {
    const previous = define(NARROW, { queries });
    const replica = await start(define(WIDE, { version: 2, queries, previous, migrate: script(WIDEN) }), 1);
    await assert.rejects(replica.queries.exec("SELECT typo FROM lots"));
    await until(() => replica.isReady);
    await assert.rejects(replica.queries[name]("SELECT lots.reserve FROM lots"));
    await until(() => /previous.*lots.reserve/.test(replica.unreadyReason));
  }
});

test("a migration may keep the orphans that it finds, and may add none", async () => {
  const schema = `CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE visits (user REFERENCES users);
    CREATE TABLE likes (user PRIMARY KEY REFERENCES users ON DELETE CASCADE) WITHOUT ROWID`;
  const rebuild = `CREATE TABLE next (user INTEGER REFERENCES users); INSERT INTO next SELECT * FROM visits ORDER BY 1;
    DROP TABLE visits; ALTER TABLE next RENAME TO visits`;
  const previous = define(schema);
  for (const [change, version] of [
    ["CREATE TABLE tags (name)", 2],
    [rebuild, 2],
    ["ALTER TABLE visits RENAME TO calls; ALTER TABLE users RENAME TO people", 2],
    ["DELETE FROM users WHERE id = 2", 2],
    ["INSERT INTO visits VALUES (99)", 1],
    ["INSERT INTO likes VALUES (98)", 1],
    ["DELETE FROM visits WHERE user = 99; DELETE FROM users WHERE id = 1", 1],
  ]) {
    const data = mkdtempSync("data-");
    mkdirSync(`${data}/machine`);
    const adopted = new Database(`${data}/machine/state.db`);
    adopted.exec(`PRAGMA foreign_keys = OFF; ${schema}; INSERT INTO users VALUES (1), (2);
      INSERT INTO visits VALUES (99), (1); INSERT INTO likes VALUES (99), (2)`);
    adopted.close();
    await restart(previous, data);
    const replica = await restart(define("", { version: 2, previous, migrate: script(change) }), data);
    assert.equal(replica.version, version, `${change}\n${told()}`);
  }
});
