/**
 * Makes the same random calls on statements of a store and of one whose connection has no cache, and compares every result and error. Then
 * prints how often some texts were compiled. The argument names the driver.
 */

// @ts-nocheck: it imports the built package
import assert from "node:assert/strict";
import { inspect } from "node:util";
import { defineDurableMachine, sqliteStore } from "metalraft";

const driver = await import(process.argv[2]);
const Database = driver.DatabaseSync ?? driver.Database ?? driver.default;
let compilations = 0;
const { prepare } = Database.prototype;
Database.prototype.prepare = function (...args) {
  compilations++;
  return prepare.apply(this, args);
};
/** A connection of a subclass gets no cache. */
class Uncached extends Database {}

const TEXTS = [
  "SELECT * FROM t ORDER BY 1",
  "SELECT ? AS a, 2 AS b",
  "SELECT :n AS a",
  "SELECT nested(?) AS a",
  "INSERT INTO t (a) VALUES (?) RETURNING a",
  "DELETE FROM t WHERE a > 2",
  "SELECT * FROM other",
];
const SCRIPTS = [
  "CREATE TABLE other (a)",
  "DROP TABLE other",
  "ALTER TABLE t ADD b",
  "ALTER TABLE t DROP b",
  "BEGIN",
  "ROLLBACK",
  "COMMIT",
];
const PARAMETERS = [[], [1], [2], [3], [{ n: 4 }], [{}], [1, 2]];
const MODES = ["pluck", "raw", "expand", "safeIntegers", "setReadBigInts", "setReturnArrays"];
const PROPERTIES = ["reader", "readonly", "source", "busy", "sourceSQL", "expandedSQL"];

async function open(Class) {
  const connect = (file) => {
    const db = new Class(file);
    db.function?.("nested", (n) => (n > 1 ? db.prepare("SELECT nested(?) AS a").get(n - 1).a + 1 : 0));
    return db;
  };
  const machine = defineDurableMachine({ name: "statements", ...sqliteStore(connect), commands: {} });
  const store = await machine.openStore({ id: 1, directory: async () => undefined });
  let index = 0;
  const command = (apply) => store.durability.transaction(++index, () => void apply(store.state));
  await command((db) => db.exec("CREATE TABLE t (a UNIQUE)"));
  return { store, command, query: (read) => store.durability.isolation.read(() => void read(store.state)) };
}

/** @returns what each call has given. Statements stay in three slots, also from one handler to the next */
async function trace(Class, seed) {
  let state = seed;
  const pick = (list) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return list[(state >>> 16) % list.length];
  };
  const { command, query, store } = await open(Class);
  const [lines, kept] = [[], []];
  /** The slots whose statement is from an earlier handler. */
  let earlier = new Set();
  /** Such a statement may be compiled again after a change, so it is only run once more. */
  const change = (apply) => {
    apply();
    for (const slot of earlier) kept[slot] = { get: once(slot) };
    earlier.clear();
  };
  const once =
    (slot, statement = kept[slot]) =>
    (...parameters) => {
      kept[slot] = undefined;
      return statement.run(...parameters).changes;
    };
  const prepareIn = (slot, db, text) => {
    kept[slot] = db.prepare(text);
    earlier.delete(slot);
    return kept[slot];
  };
  const step = (db) => {
    const [slot, text, parameters] = [pick([0, 1, 2]), pick(TEXTS), pick(PARAMETERS)];
    const statement = kept[slot];
    const fresh = ["prepare", () => prepareIn(slot, db, text).constructor.name];
    const execute = [pick(["get", "all", "run"]), (method) => statement[method](...parameters)];
    const [name, call] = pick([
      ...[fresh, fresh, fresh, fresh, execute, execute, execute, execute],
      [pick(MODES), (mode) => statement[mode]?.(...pick([[], [true], [true], [false]])) === statement],
      [pick(MODES), (mode) => prepareIn(slot, db, text)[mode]?.(true) === kept[slot]],
      [pick(PROPERTIES), (property) => statement[property]],
      pick([
        ["bind", () => statement.bind?.(...parameters) === statement],
        ["iterate", () => [...statement.iterate(...parameters)]],
        ["open iterator", () => statement.iterate(...parameters).next()],
        ["columns", () => statement.columns?.().length],
        [pick(SCRIPTS), (script) => change(() => db.exec(script))],
        [pick(SCRIPTS), (script) => change(() => db.exec(script))],
        ["defaultSafeIntegers", () => change(() => db.defaultSafeIntegers?.(pick([true, false])))],
      ]),
    ]);
    try {
      lines.push(`${slot} ${text} ${name}: ${inspect(call(name), { depth: 4 })}`);
    } catch (error) {
      lines.push(`${slot} ${text} ${name}: ${error}`);
    }
  };
  for (let handler = 0; handler < 60; handler++) {
    earlier = new Set([0, 1, 2]);
    await pick([command, command, query])((db) => Array.from({ length: 12 }, () => step(db)));
  }
  await store.close();
  return lines;
}

for (let seed = 1; seed <= Number(process.argv[3] ?? 40); seed++) {
  const [actual, expected] = [await trace(Database, seed), await trace(Uncached, seed)];
  const end = expected.findIndex((line, at) => line !== actual[at]) + 1;
  assert.deepEqual(actual.slice(0, end).slice(-25), expected.slice(0, end).slice(-25));
}

const { query, store } = await open(Database);
const count = async (texts) => {
  const before = compilations;
  for (const text of texts) await query((db) => db.prepare(text).get());
  return compilations - before;
};
const LONG = `SELECT '${"x".repeat(5000)}'`;
await count(["SELECT 0", LONG]);
const [repeated, long] = [await count(Array(100).fill("SELECT 0")), await count([LONG])];
await count(Array.from({ length: 300 }, (_, at) => `SELECT ${at + 1}`));
console.log(JSON.stringify({ repeated, evicted: await count(["SELECT 0"]), long }));
await store.close();
