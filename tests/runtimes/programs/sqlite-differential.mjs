// @ts-nocheck: its packages are installed only for the test.
/**
 * Runs the same statements through a replica and through plain SQLite, by each way and with each option of a driver,
 * and compares values, types, errors and query plans. The arguments are the driver, the first seed and a count.
 */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";

const [name, firstSeed = "1", seeds = "1"] = process.argv.slice(2);
const driver = await import(name);
const Database = driver.DatabaseSync ?? driver.Database ?? driver.default;
const STEPS_PER_WAY = 12;

/** The tag store or the query that the function of `sqliteStore` has made, before the replica had the connection. */
const early = new WeakMap();
const EARLY_QUERY = "SELECT unixepoch('subsec') * 1000";
const template = (sql) => Object.assign(sql.split("?"), { raw: sql.split("?") });
const ITERATE = {
  iterate(rows) {
    try {
      return [...rows];
    } finally {
      // Otherwise, a plain tag store repeats an error at the statement's next use.
      rows.return?.();
    }
  },
};
class Row {}

/** The ways to run a statement that each of `methods` has, on the result of `make`. */
const waysOf = (label, methods, make) =>
  methods.map((method) => ({
    label: `${label}.${method}`,
    hasRows: method !== "run",
    call: (db, sql, values) => (ITERATE[method] ?? ((result) => result))(make(db, sql, method, values)),
  }));
const USUAL = ["all", "get", "iterate", "run"];
const prepared = (label, prepare, methods = USUAL) =>
  waysOf(label, methods, (db, sql, method, values) => prepare(db, sql)[method](...values));
const withMode = (mode) =>
  prepared(`prepare.${mode}`, (db, sql) => {
    const statement = db.prepare(sql);
    if (statement.reader !== false) statement[mode](true);
    return statement;
  });
const tagged = (label, storeOf) =>
  waysOf(label, USUAL, (db, sql, method, values) => storeOf(db)[method](template(sql), ...values));
const script = (method) => ({ label: method, isScript: true, call: (db, sql) => void db[method](sql) });
const BUN_METHODS = [...USUAL, "values", "raw"];

const DRIVERS = {
  "node:sqlite": {
    options: [
      {},
      { returnArrays: true },
      { readBigInts: true },
      { enableDoubleQuotedStringLiterals: true },
      { defensive: false },
    ],
    open(file, options) {
      const db = new Database(file, options);
      early.set(db, db.createTagStore());
      return db;
    },
    ways: () => [
      script("exec"),
      ...prepared("prepare", (db, sql) => db.prepare(sql)),
      ...prepared("prepare with options", (db, sql) => db.prepare(sql, { readBigInts: true, returnArrays: true })),
      ...["setReadBigInts", "setReturnArrays", "setAllowUnknownNamedParameters"].flatMap(withMode),
      ...tagged("tag store", (db) => db.createTagStore()),
      ...tagged("early tag store", (db) => early.get(db)),
    ],
  },
  "better-sqlite3": {
    options: [{}, { defaultSafeIntegers: true }, { unsafeMode: true }],
    open(file, options) {
      const db = new Database(file);
      for (const method of Object.keys(options)) db[method](true);
      return db;
    },
    ways: () => [
      script("exec"),
      ...prepared("prepare", (db, sql) => db.prepare(sql)),
      ...["pluck", "raw", "expand", "safeIntegers"].flatMap(withMode),
      ...waysOf("bind", USUAL, (db, sql, method, values) =>
        db
          .prepare(sql)
          .bind(...values)
          [method](),
      ),
    ],
  },
  "bun:sqlite": {
    options: [{}, { strict: true }, { safeIntegers: true }],
    open(file, options) {
      const db = new Database(file, { create: true, ...options });
      db.query(EARLY_QUERY);
      return db;
    },
    ways: () => [
      script("exec"),
      { label: "run", call: (db, sql, values) => db.run(sql, values) },
      ...prepared("prepare", (db, sql) => db.prepare(sql), BUN_METHODS),
      ...prepared("query", (db, sql) => db.query(sql), BUN_METHODS),
      ...prepared("prepare.as", (db, sql) => db.prepare(sql).as(Row)),
      ...withMode("safeIntegers"),
      { label: "for of", hasRows: true, call: (db, sql, values) => [...db.prepare(sql, values)] },
    ],
  },
};
const { open, options: OPTIONS, ways: listWays } = DRIVERS[name];
const WAYS = listWays();

const SCHEMA = `CREATE TABLE sales (
    id INTEGER PRIMARY KEY, day, cents REAL CHECK (cents IS NOT 13), month AS (strftime('%m', day)));
  CREATE INDEX by_day ON sales (day); CREATE INDEX by_date ON sales (date(day));
  CREATE INDEX by_julian ON sales (julianday(day));
  CREATE VIEW daily AS SELECT day, sum(cents) AS cents FROM sales GROUP BY day;
  CREATE TABLE names (name UNIQUE, made DEFAULT CURRENT_TIMESTAMP CHECK (made <= CURRENT_TIMESTAMP));
  INSERT INTO names (name) VALUES ('ada'); CREATE TABLE counts (n INTEGER PRIMARY KEY)`;
const TIMES = [
  "2027-03-01",
  "2027-03-11 12:00",
  "2024-02-29T23:59:59.5Z",
  "2023-02-31",
  "12:30",
  "soon",
  "",
  0,
  1.5,
  1709210096,
  2460000,
  null,
];
const MODIFIERS = [
  "+14 days",
  "start of month",
  "-1 year",
  "weekday 0",
  "unixepoch",
  "auto",
  "julianday",
  "floor",
  "nonsense",
];
const KEYS = ["day", "date(day)", "julianday(day)"];
const FORMATS = ["%Y-%m", "%s", "%J", "%f", "%w %j", "%"];
const CLOCKS = [
  "CURRENT_DATE",
  "CURRENT_TIME",
  "CURRENT_TIMESTAMP",
  "date('now')",
  "unixepoch()",
  "julianday('now')",
  "julianday()",
];

/** Draws a statement and its parameters. Its result does not depend on the time or on chance. */
function drawStatement(pick, bindsValues) {
  const values = [];
  const value = (choices) => {
    const chosen = pick(choices);
    if (!bindsValues || pick([true, false])) return typeof chosen === "string" ? `'${chosen}'` : String(chosen);
    values.push(chosen);
    return "?";
  };
  const time = () => value(TIMES) + pick([() => "", () => `, ${value(MODIFIERS)}`])();
  const call = () =>
    pick([
      () => `${pick(["date", "time", "datetime", "julianday", "unixepoch"])}(${time()})`,
      () => `strftime(${value(FORMATS)}, ${time()})`,
      () => `timediff(${value(TIMES)}, ${value(TIMES)})`,
      () => `(julianday('2027-03-11 12:00') - julianday(${value(["2027-03-01 12:00", "2027-03-01"])})) / 7`,
      () => `typeof(${pick([...CLOCKS, "random()", "randomblob(2)"])})`,
      () => `length(randomblob(${value([-1, 0, 3, 2.5, "4x", null])}))`,
      () => `${pick(CLOCKS.slice(0, 3))} IN (date(), time(), datetime('now'))`,
      () => pick(["date(1, 2, 3)", "timediff(1)", "random(1)", "missing(1)", '"text"', "9007199254740993"]),
    ])();
  const clock = () => pick([...CLOCKS, "random()"]);
  const volatile = () => pick(["random()", ...CLOCKS.slice(0, 3)]);
  const [writes, make] = pick([
    [false, () => `SELECT v, typeof(v) AS type FROM (SELECT ${call()} AS v)`],
    [false, () => `SELECT ${call()} AS one, ${call()} AS other`],
    [false, () => `SELECT id, month, julianday(day) / 2 FROM sales WHERE date(day) >= ${call()} ORDER BY id`],
    [false, () => `EXPLAIN QUERY PLAN SELECT * FROM ${pick(["daily", "sales"])} WHERE ${pick(KEYS)} = ${clock()}`],
    [true, () => `INSERT INTO sales (day, cents) VALUES (${value(TIMES)}, ${value([1, 2.5, 13])})`],
    [true, () => `INSERT INTO sales (day) VALUES (${value(["now", "subsec", "2027-03-01"])})`],
    [
      true,
      () => `INSERT INTO sales (day, cents) VALUES (${value(TIMES)}, ${call()}) RETURNING id, month, typeof(cents)`,
    ],
    [true, () => `UPDATE sales SET day = ${call()} WHERE id % 3 = ${value([0, 1, 2])} RETURNING id, day`],
    [true, () => `INSERT INTO names (name) VALUES (${value(["ada", "bob", "eve"])}) RETURNING length(made)`],
    [
      true,
      () =>
        pick([`CREATE INDEX by_clock ON sales (day > ${volatile()})`, `ALTER TABLE sales ADD age AS (${volatile()})`]),
    ],
  ]);
  return { sql: make(), values, writes };
}

/** The result or the error of a statement, as a text that shows its types. */
function outcomeOf(db, { sql, values = [], way }) {
  try {
    const shown = inspect(WAYS[way].call(db, sql, values), { depth: 5, maxArrayLength: null });
    // The other columns of a plan are addresses in the bytecode.
    return sql.startsWith("EXPLAIN") ? String(shown.match(/'[A-Z][^']*'/g)) : shown;
  } catch (error) {
    // An override cannot throw an error of SQLite's own class, and does not know where it is called.
    if (/non-deterministic use|would give each member/.test(error.message)) return "refuses the clock";
    return `${error.name} ${error.code} ${error.errcode ?? ""}: ${error.message}`;
  }
}

async function start(options) {
  const data = mkdtempSync("differential-");
  let kept;
  const run = (db, steps) => steps.map((step) => outcomeOf(db, step));
  const machine = defineDurableMachine({
    name: "sales",
    ...sqliteStore((file) => (kept = open(file, options))),
    migrations: [SCHEMA],
    commands: { run },
    queries: { run },
  });
  const replica = await startReplica(machine, { data, onNotice: ({ message }) => assert.fail(message) });
  const stop = () => replica.stop().then(() => rmSync(data, { recursive: true }));
  return { commands: replica.commands, queries: replica.queries, node: replica.node, kept, stop };
}

const seen = { statements: 0, errors: 0, plans: 0, ways: WAYS.length };

async function compare(options, seed) {
  let state = seed * 0x9e3779b1;
  const pick = (choices) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return choices[Math.floor((state / 2 ** 32) * choices.length)];
  };
  const { commands, node, queries, stop } = await start(options);
  const plain = open(":memory:", options);
  plain.exec(`${SCHEMA}; CREATE TABLE applied (id INTEGER PRIMARY KEY)`);
  for (let round = 0; round < STEPS_PER_WAY * WAYS.length; round++) {
    const way = round % WAYS.length;
    const { sql, values, writes } = drawStatement(pick, !WAYS[way].isScript);
    const step = { sql, values, way };
    // As in a command, last_insert_rowid() and changes() begin at 1. In a query, `run` would show an earlier command's.
    plain.exec("REPLACE INTO applied VALUES (1)");
    const calls = writes || !WAYS[way].hasRows ? commands : pick([commands, queries]);
    const expected = outcomeOf(plain, step);
    const where = `seed ${seed}, ${inspect(options)}, ${WAYS[way].label}: ${sql} with ${inspect(values)}`;
    const [found] = await calls.run([step]);
    assert.ok(found === expected, `${where}\nSQLite:  ${expected}\nreplica: ${found}`);
    seen.statements++;
    seen.errors += Number(/^\w*Error /.test(expected));
    seen.plans += Number(/SEARCH/.test(expected));
  }
  const all = { sql: "SELECT quote(day), quote(cents), month FROM sales ORDER BY id", way: wayOf("prepare.all") };
  assert.deepEqual(await queries.run([all]), [outcomeOf(plain, all)]);
  await node.snapshot();
  await stop();
}

const wayOf = (label) => WAYS.findIndex((way) => way.label === label);

/** The replica's own rules, which plain SQLite does not have, hold for each way too. */
async function checkRules(options) {
  const { commands, kept, queries, stop } = await start(options);
  const read = async (sql) =>
    /\d+/.exec((await queries.run([{ sql, way: wayOf("prepare.get") }]))[0].split(/[:[] (?=\d)/).at(-1))[0];
  for (const [way, { hasRows, label }] of WAYS.entries()) {
    const run = (...texts) => commands.run(texts.map((sql) => ({ sql, way })));
    // better-sqlite3 runs a statement without rows only with `run`.
    const runsAll = name !== "better-sqlite3" || !hasRows;
    const add = `INSERT INTO counts VALUES (NULL)${hasRows ? " RETURNING n" : ""}`;
    const clash = `INSERT OR ROLLBACK INTO names (name) VALUES ('ada')${hasRows ? " RETURNING 1" : ""}`;
    await run(add.replace(/INSERT INTO counts VALUES \(NULL\)/, "DELETE FROM counts"));
    const outcomes = await Promise.all([run(add), run(add), run(clash, add), run(add)]);
    assert.equal(
      await read("SELECT count(*) AS n FROM counts"),
      "4",
      `${label}: each command takes effect once: ${outcomes}`,
    );
    if (runsAll && !/(for of|iterate|raw)$/.test(label)) {
      await run("BEGIN", add, "ROLLBACK", "BEGIN IMMEDIATE", add, "COMMIT");
      assert.equal(await read("SELECT count(*) AS n FROM counts"), "5", `${label}: transactions become savepoints`);
    }
    assert.match(outcomeOf(kept, { sql: add, way }), /INSERT INTO counts is outside a command/, label);
    assert.match((await queries.run([{ sql: add, way }]))[0], /a query may write only|readonly/, label);
    if (!hasRows) continue;
    const [before] = await queries.run([{ sql: EARLY_QUERY, way }]);
    await sleep(3);
    assert.notEqual((await queries.run([{ sql: EARLY_QUERY, way }]))[0], before, `${label}: the clock moves`);
  }
  await stop();
}

for (const options of OPTIONS) {
  await checkRules(options);
  for (let seed = Number(firstSeed); seed < Number(firstSeed) + Number(seeds); seed++) await compare(options, seed);
}
console.log(JSON.stringify(seen));
