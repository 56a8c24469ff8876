// @ts-nocheck: its packages are installed only for the test.
/** SQL's clock and randomness in a replica, against SQLite's own functions. The argument names the driver. */

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";

// SQLite computes in UTC. This zone has other minutes and hours, and often another day.
process.env.TZ = "Pacific/Chatham";

const driver = await import(process.argv[2]);
const Database = driver.DatabaseSync ?? driver.Database ?? driver.default;
const open = (file) => new Database(file);
const native = open(":memory:");
const data = mkdtempSync("functions-");

const machineOf = (migrations, store = sqliteStore(open)) =>
  defineDurableMachine({
    name: "tasks",
    ...store,
    strict: true,
    migrations,
    commands: {
      run: (db, [sql, ...values]) => void (values.length > 0 ? db.prepare(sql).run(...values) : db.exec(sql)),
      runPrepared: (db, sql) => void db.prepare(sql).run(),
      runInLoop(db, [sql]) {
        for (const _ of db.prepare("SELECT * FROM loose").iterate()) db.exec(sql);
      },
      read: (db, sql, { now }) => ({ ...db.prepare(sql).get(), now }),
    },
    queries: { exec: (db, sql) => void db.exec(sql), all: (db, sql) => db.prepare(sql).all().map(Object.values) },
  });

async function start(machine, options) {
  const replica = await startReplica(machine, options);
  return { replica, run: (...call) => replica.commands.run(call), all: (sql) => replica.queries.all(sql) };
}

const SCHEMA = `
  CREATE TABLE tasks (id TEXT DEFAULT (hex(randomblob(16))) UNIQUE, made DEFAULT CURRENT_TIMESTAMP, ms DEFAULT (unixepoch('subsec')), due, lot);
  CREATE INDEX by_day ON tasks (date(due));
  CREATE TRIGGER draw AFTER INSERT ON tasks BEGIN UPDATE tasks SET lot = '' || random() WHERE rowid = new.rowid; END;
  CREATE TABLE people (born CHECK (julianday(born) < julianday('now')));
  CREATE TABLE "date" (at, month AS (strftime /* it's */ ('%m', at)) STORED, other);
  CREATE INDEX late ON "date" (at) WHERE time(other) > '12';
  CREATE TABLE loose (at);
  INSERT INTO loose VALUES ('now');
  INSERT INTO tasks DEFAULT VALUES`;
const LIST = [SCHEMA, "INSERT INTO tasks DEFAULT VALUES; CREATE TABLE times (value)"];

async function checkReplay() {
  const begun = Date.now();
  const first = await start(machineOf(LIST.slice(0, 1)), { data });
  const clash = "INSERT OR ROLLBACK INTO tasks (id) SELECT id FROM tasks";
  const sqlAt = (at) => (at === 5 ? clash : "INSERT INTO tasks (due) VALUES (datetime('now', '+1 day'))");
  await Promise.allSettled(Array.from({ length: 9 }, (_, at) => first.run(sqlAt(at))));
  await first.replica.stop();
  const previous = machineOf(LIST.slice(0, 1));
  const rowsAfterStart = async () => {
    const { all, replica } = await start({ ...machineOf(LIST), previous }, { data });
    return all("SELECT id, ms, lot, made, due FROM tasks").finally(() => replica.stop());
  };
  const rows = await rowsAfterStart();
  rmSync(`${data}/machine`, { recursive: true });
  assert.deepEqual(await rowsAfterStart(), rows);
  assert.equal(new Set(rows.flatMap(([id, , lot]) => [id, lot])).size, 20);
  for (const [, seconds] of rows)
    assert.ok(seconds * 1000 >= begun - 1 && seconds * 1000 <= Date.now() + 1, `${seconds}`);
}

/** Each release and each runtime must draw these values, also from the pool of a long statement. */
async function checkDraws() {
  const library = import.meta.resolve("metalraft");
  const { Pin } = await import(new URL("machine/pin.js", library));
  const { ClusterVersion, rulesOf } = await import(new URL("replica/state/cluster-version.js", library));
  const drawn = [];
  for (const rules of [ClusterVersion.PINNED, ClusterVersion.EXACT].map((version) => rulesOf(version))) {
    const { close, durability, state } = await machineOf(LIST).openStore({ id: 1, directory: async () => undefined });
    await durability.transaction(1, () => {
      durability.isolation.pin(new Pin("secret", { index: 7, seedLow: 1, seedHigh: 2, time: 0 }, rules));
      const draw = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000),
        r AS MATERIALIZED (SELECT random() AS v FROM n) SELECT count(DISTINCT v) || ' ' || max(v) AS v FROM r`;
      drawn.push(state.prepare(draw).get().v);
    });
    await close();
  }
  assert.deepEqual(drawn, ["2000 9196537757903647407", "2000 9174824990446497688"]);
}

async function checkClock({ all, replica }) {
  const calls = (now) => [
    ...["date", "time", "datetime", "julianday", "unixepoch"].map((name) => `${name}(${now})`),
    `strftime('%f %j', ${now})`,
    `timediff(${now}, '2000-01-01')`,
    `datetime(${now}, 'start of month', '+3 days')`,
  ];
  const short =
    "CURRENT_DATE, CURRENT_TIME, CURRENT_TIMESTAMP, date(), strftime('%s'), time('SubSec'), date(x'6e6f77')";
  const long = (now) =>
    `date(${now}), time(${now}), datetime(${now}), date(${now}), strftime('%s', ${now}), time(${now}, 'subsec'), date(${now})`;
  const { now, v } = await replica.commands.read(`SELECT json_array(${calls("'NOW'")}, ${short}) AS v`);
  const time = `'${new Date(now).toISOString()}'`;
  assert.equal(v, native.prepare(`SELECT json_array(${calls(time)}, ${long(time)}) AS v`).get().v);
  await new Promise((resolve) => setTimeout(resolve, 20));
  const ask = async () => (await all("SELECT unixepoch('subsec') * 1000, hex(randomblob(8))"))[0];
  const [one, other] = [await ask(), await ask()];
  assert.ok(one[0] > now + 10 && one[1] !== other[1], "queries keep the real clock and randomness");
  const sizes =
    "SELECT json_array(typeof(random()), length(randomblob(-1)), length(randomblob('3x')), length(randomblob(70.9)), length(randomblob(NULL))) AS v";
  assert.equal((await replica.commands.read(sizes)).v, native.prepare(sizes).get().v);
}

async function checkResults({ all, run }) {
  const days = ["2024", "2023", "1900", "1969", "0099", "9999"].flatMap((year) =>
    ["01-01", "02-28", "02-29", "02-30", "04-30", "04-31", "12-31", "13-01", "06-00"].map((day) => `${year}-${day}`),
  );
  const times = ["", " 00:00:00", "T23:59:59.999Z", " 23:59:59.9999", " 24:00:00", " 12:34", "T01:02:03+05:30", "\n"];
  const others = [
    "NULL",
    "0",
    "-1",
    "1.5",
    "86399",
    "1709210096",
    "253402300799",
    "253402300800",
    "'17'",
    "x'00'",
    "2460000.5",
  ];
  const values = [...days.flatMap((day) => times.map((time) => `'${day}${time}'`)), ...others];
  const fill = `INSERT INTO times VALUES ${values.map((value) => `(${value})`)}`;
  await run(fill);
  native.exec(`CREATE TABLE times (value); ${fill}`);
  const formats = [
    "'%Y-%m'",
    "'%d.%m.%Y %H:%M:%S'",
    "'%s'",
    "'%%Y'",
    "'%W'",
    "''",
    "'constructor'",
    "'%'",
    "NULL",
    "7",
  ];
  for (const start of [
    "date(",
    "time(",
    "datetime(",
    "julianday(",
    "unixepoch(",
    ...formats.map((each) => `strftime(${each}, `),
  ]) {
    for (const rest of ["", ", 'unixepoch'", ", 'auto'", ", '+1 month'", ", 'now'"]) {
      const sql = `SELECT quote(${start}value${rest})) AS result, quote(value) FROM times`;
      assert.deepEqual(await all(sql), native.prepare(sql).all().map(Object.values), sql);
    }
  }
}

/** On Bun, these calls are rewritten. */
async function checkJulianDays({ all, replica, run }) {
  for (const time of ["at", "coalesce(NULL, 'now')", "julianday(loose.at, '+0 days')", "/* none */"]) {
    const { day, now } = await replica.commands.read(`SELECT "julianday" (${time}) AS day FROM loose`);
    assert.equal(day, native.prepare("SELECT julianday(?) AS day").get(new Date(now).toISOString()).day, time);
  }
  await run(`CREATE TABLE days (due, day); CREATE INDEX of_days ON days (JULIANDAY("due"))`);
  await run("INSERT INTO days (day) VALUES (julianday(?))", "now");
  const columns = ["julianday(at)", "1 + julianday(at)", "max(0, julianday(at), 1) || ' julianday(at)'"];
  const { now, ...row } = await replica.commands.read(`SELECT ${columns} FROM loose ORDER BY 1, julianday(at)`);
  const expected = native.prepare(`SELECT ${columns} FROM (SELECT ? AS at)`).get(new Date(now).toISOString());
  assert.deepEqual(row, { ...expected });
  assert.deepEqual(await all("WITH julianday(n) AS (SELECT 1) SELECT * FROM julianday"), [[1]]);
  const [plan] = await all("EXPLAIN QUERY PLAN SELECT * FROM days d WHERE julianday(d.due) < julianday('now')");
  assert.match(plan.at(-1), /USING INDEX of_days/);
}

/** On Bun, a view's or a trigger's call cannot be rewritten, so its column refuses the clock. */
async function checkStoredTimes({ all, run }) {
  await run(`CREATE VIEW ages AS SELECT julianday(v."began") AS a, julianday(datetime(ended)) AS b FROM visits v;
    CREATE TABLE visits (began, ended, paid, day, note); CREATE TABLE others (began);
    CREATE TRIGGER pay AFTER INSERT ON visits BEGIN UPDATE visits SET day = julianday(new.paid); END`);
  await run("INSERT INTO visits VALUES ('2027-03-01', 'now', NULL, NULL, 'now'); INSERT INTO others VALUES ('now')");
  for (const sql of ["INSERT INTO visits (paid) VALUES (?)", "UPDATE visits SET began = ?"]) {
    const written = run(sql, "Now");
    await ("Bun" in globalThis ? assert.rejects(written, /visits\.(paid|began).*julianday\(datetime/) : written);
  }
  if ("Bun" in globalThis) assert.deepEqual(await all("SELECT began FROM visits"), [["2027-03-01"]]);
  await run("DROP VIEW ages; DROP TRIGGER pay; UPDATE visits SET began = 'now'; ALTER TABLE visits DROP COLUMN paid");
}

async function checkStoredKeywords({ replica, run }) {
  // No function can be registered during an iteration. better-sqlite3 allows no writes then either.
  const define = "unsafeMode" in native ? replica.commands.run : replica.commands.runInLoop;
  for (const sql of [
    "CREATE INDEX today ON loose (at) WHERE at > CURRENT_DATE",
    `CREATE UNIQUE INDEX today ON loose (at || "current_time"())`,
    "CREATE TABLE today (at, age AS /* days */ (unixepoch(CURRENT_TIMESTAMP) - at))",
    "ALTER TABLE loose ADD age GENERATED ALWAYS AS (current_date)",
  ]) {
    await assert.rejects(run(sql), /non-deterministic functions prohibited/, sql);
    await assert.rejects(define([sql]), /non-deterministic functions prohibited/, sql);
    await assert.rejects(replica.commands.runPrepared(sql), /non-deterministic functions prohibited/, sql);
  }
  await define([
    `CREATE TABLE kept ("current_date", at DEFAULT CURRENT_TIMESTAMP CHECK (at <= CURRENT_TIMESTAMP),
      copy AS ("current_date" || 'current_time'));
    -- (not by current_date)
    CREATE INDEX of_kept ON kept ("current_date");
    CREATE TABLE copied AS WITH today AS (SELECT CURRENT_DATE AS day) SELECT * FROM today`,
  ]);
}

async function checkStoredCalls({ replica, run }) {
  const refuses = (...call) => assert.rejects(run(...call), /non-deterministic/, call[0]);
  await refuses("INSERT INTO tasks (due) VALUES (?)", "NOW");
  await refuses("UPDATE tasks SET due = trim(?)", " subsec ");
  await refuses("INSERT INTO tasks (due) SELECT at FROM loose");
  await assert.rejects(run("INSERT INTO people VALUES ('1990-01-01')"), /non-deterministic|julianday/);
  await refuses(`INSERT INTO "date" (at) VALUES ('now')`);
  await refuses(`INSERT INTO "date" (other) VALUES ('now')`);
  await refuses("CREATE INDEX of_loose ON loose (date(at))");
  await refuses(
    "CREATE TABLE copy (at); CREATE INDEX of_copy ON copy (date(at)); INSERT INTO copy SELECT at FROM loose",
  );
  // Neither a rollback nor a query's pragma takes the check away.
  await assert.rejects(run("DROP INDEX by_day; INSERT INTO tasks (id) SELECT id FROM tasks"), /UNIQUE/);
  await refuses("INSERT INTO tasks (due) VALUES ('now')");
  await run("SAVEPOINT own; DROP INDEX by_day; ROLLBACK TO own");
  await replica.queries.exec("PRAGMA temp_store = MEMORY");
  await refuses("INSERT INTO tasks (due) VALUES ('now')");
  await run(`INSERT INTO "date" (at) VALUES (date('now')); DROP INDEX by_day; INSERT INTO tasks (due) VALUES ('now')`);
  await run("ALTER TABLE tasks DROP COLUMN due");
  // The check must fail no row that SQLite accepts: a call may stand behind a condition, and name any column.
  const stamp = "at DEFAULT (datetime('now'))";
  for (const schema of [
    `CREATE TABLE t (v, ${stamp}); CREATE INDEX of_t ON t (date(v ->> 'day') DESC) WHERE json_valid(v)`,
    `CREATE TABLE t (v, ${stamp}, day AS (CASE WHEN json_valid(v) THEN date(v ->> 'day') END))`,
    `CREATE TABLE t (v PRIMARY KEY, ${stamp}, CHECK (NOT json_valid(v) OR date(v ->> 'day') > '')) WITHOUT ROWID`,
    `CREATE TABLE t (v, ${stamp}, CHECK (v = 'prose' OR rowid < 0 OR coalesce(date(main.t.v ->> 'day'), date(rowid)) > ''))`,
  ]) {
    await run(`DROP TABLE IF EXISTS t; ${schema}`);
    await run(`INSERT INTO t (v) VALUES ('prose'), ('{"day": "2020-01-01"}')`);
    await refuses(`INSERT INTO t (v) VALUES ('{"day": "now"}')`);
  }
}

async function checkUnpinned() {
  const untrusting = (file) => {
    const db = open(file);
    db.exec("PRAGMA trusted_schema = OFF");
    return db;
  };
  const schema = `CREATE TABLE t (v, made DEFAULT (datetime('now'))); CREATE TABLE log (v);
    CREATE VIEW today AS SELECT strftime('%d') AS day;
    CREATE TRIGGER gone AFTER DELETE ON t BEGIN INSERT INTO log VALUES (unixepoch('subsec')); END`;
  const draws = ["INSERT INTO log VALUES (random())", "INSERT INTO log VALUES (CURRENT_DATE)"];
  for (const [store, reason, pinsDraws] of [
    [sqliteStore(open, { nativeDates: true }), /nativeDates/, true],
    [sqliteStore((file) => Object.assign(open(file), { function: undefined })), /no method function\(\)/, false],
    [sqliteStore(untrusting), /trusted_schema/, false],
  ]) {
    const { all, replica, run } = await start(machineOf([schema], store));
    const refuses = (...call) => assert.rejects(run(...call), reason, call[0]);
    await run("INSERT INTO t VALUES (?, datetime(?, 'unixepoch', 'subsec')) -- random()", "soon", 0);
    await run("UPDATE t SET v = 'date(''now'')', made = date(made)");
    await refuses("INSERT INTO t (v) VALUES (1)");
    await refuses("INSERT INTO log SELECT day FROM today");
    await refuses("DELETE FROM t");
    await refuses("INSERT INTO log VALUES (date(?))", "NOW");
    await refuses("INSERT INTO log VALUES (1); INSERT INTO log VALUES (timediff('2020-01-01', coalesce(NULL, 'now')))");
    await refuses("CREATE TABLE later (at DEFAULT (time())); INSERT INTO later DEFAULT VALUES");
    for (const sql of draws) await (pinsDraws ? run(sql) : refuses(sql));
    // The schema's rollback also ends what was known of it.
    await assert.rejects(run("DROP TRIGGER gone; DELETE FROM t; typo"), /syntax/);
    await refuses("DELETE FROM t");
    await run("DROP TRIGGER gone");
    await run("DELETE FROM t");
    assert.deepEqual(await all("SELECT count(*), typeof(random()) FROM log, today"), [[pinsDraws ? 2 : 0, "integer"]]);
    await replica.stop();
  }
  await assert.rejects(start(machineOf([`${schema}; ${draws[0]}`], sqliteStore(untrusting))), /trusted_schema/);
}

/** Python's and PHP's SQLite take a word in double quotes for a text, and SQLite keeps accepting such a schema. */
async function checkDoubleQuotes() {
  const directory = mkdtempSync("quotes-");
  const schema = `CREATE TABLE t ("a day", at DEFAULT (datetime('now')), CHECK ("date"("t"."a day") <> 'its'));
    CREATE INDEX by_month ON t (strftime('%Y-%m', "A DAY") COLLATE "nocase") WHERE "a day" <> 'never'`;
  mkdirSync(`${directory}/machine`);
  const file = `${directory}/machine/state.db`;
  const old = open(file);
  old.exec(schema);
  old.close();
  const bytes = readFileSync(file, "latin1").replace(/'(its|%Y-%m|never)'/g, '"$1"');
  writeFileSync(file, bytes, "latin1");
  const commands = { add: (db, day) => db.prepare(`INSERT INTO t ("a day") VALUES (?)`).run(day).changes };
  const initial = (db) => db.exec(schema);
  const { replica } = await start(defineDurableMachine({ name: "t", ...sqliteStore(open), initial, commands }), {
    data: directory,
  });
  assert.equal(await replica.commands.add("2027-03-01"), 1);
  await assert.rejects(replica.commands.add("now"), /non-deterministic/);
  await replica.stop();
  rmSync(directory, { recursive: true });
}

await checkReplay();
await checkDraws();
const member = await start(machineOf(LIST));
assert.equal((await member.all("SELECT DISTINCT id FROM tasks")).length, 2);
for (const check of [
  checkClock,
  checkResults,
  checkJulianDays,
  checkStoredTimes,
  checkStoredKeywords,
  checkStoredCalls,
])
  await check(member);
await member.replica.stop();
await checkUnpinned();
await checkDoubleQuotes();
rmSync(data, { recursive: true });
console.log("passed");
