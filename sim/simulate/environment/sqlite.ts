/**
 * Gives a connection to SQLite the environment of its member. SQLite reads the clock, the time zone and randomness in C, so its functions
 * are overridden on the connection. A second connection computes the original ones.
 */

import { zoneOf } from "./dates.js";
import { currentEnvironment, type Environment } from "./environment.js";
import { withTieBreaker } from "./sql-ties.js";
import { offsetAt } from "./time-zones.js";

interface Statement {
  get(...args: unknown[]): Record<string, unknown>;
  all(): Record<string, unknown>[];
}

/** A connection of `better-sqlite3` or `node:sqlite`. */
export interface Connection {
  close(): unknown;
  exec(sql: string): unknown;
  prepare(sql: string, ...options: unknown[]): Statement;
  function(name: string, options: object, implementation: (...args: unknown[]) => unknown): unknown;
}

/** For each time function of SQLite, the positions of the arguments that are times. A missing one means now. */
const TIME_FUNCTIONS = {
  date: [0],
  time: [0],
  datetime: [0],
  julianday: [0],
  unixepoch: [0],
  strftime: [1],
  timediff: [0, 1],
};
const KEYWORDS = { current_date: "date", current_time: "time", current_timestamp: "datetime" };
/** The last term of an `ORDER BY`, by the member's order of rows. The usual order of ties depends on the indexes. */
const TIE_BREAKERS: Readonly<Record<string, string>> = { reversed: "_rowid_ DESC", "ascending ties": "_rowid_" };
const ORDERED_QUERY = /\border\s+by\b/i;

type Evaluate = (name: string, args: readonly unknown[]) => unknown;

const overridden = new WeakSet<Connection>();
/** For each driver, a function that evaluates SQLite's original functions on a second connection. */
const evaluators = new WeakMap<object, Evaluate>();

export function isConnection(store: unknown): store is Connection {
  const db = store as Partial<Connection> | undefined;
  return typeof db?.prepare === "function" && typeof db.exec === "function" && typeof db.function === "function";
}

/** Opens an empty database with the driver of a connection. */
export function openInMemory(db: Connection): Connection {
  return Reflect.construct(db.constructor, [":memory:"]) as Connection;
}

/** Overrides SQLite's functions of time and randomness on a connection, unless the user has. */
export function overrideFunctions(db: Connection): void {
  if (overridden.has(db)) return;
  overridden.add(db);
  varyTies(db);
  // Otherwise defaults, indexes and triggers could not call them.
  if (Number(db.prepare("PRAGMA trusted_schema").get()["trusted_schema"]) === 0) return;
  const listed = db.prepare("SELECT name FROM pragma_function_list GROUP BY name HAVING min(builtin) = 1").all();
  const original = evaluatorOf(db);
  const override = (name: string, substitute: (environment: Environment, args: unknown[]) => unknown) => {
    if (!listed.some((row) => row["name"] === name)) return;
    db.function(name, { varargs: true, deterministic: name in TIME_FUNCTIONS }, (...args) => {
      const environment = currentEnvironment();
      return environment === undefined ? original(name, args) : substitute(environment, args);
    });
  };
  for (const [name, times] of Object.entries(TIME_FUNCTIONS))
    override(name, (environment, args) => original(name, resolveTimes(environment, `${name}()`, times, args)));
  for (const [keyword, name] of Object.entries(KEYWORDS))
    override(keyword, (environment) => original(name, resolveTimes(environment, keyword.toUpperCase(), [0], [])));
  override("random", (environment) =>
    environment.random("SQLite's random()", (_, more) => (BigInt(more.next() | 0) << 32n) | BigInt(more.next())),
  );
  override("randomblob", (environment, [length]) =>
    environment.random("SQLite's randomblob()", (_, more) =>
      Buffer.alloc(Math.max(1, Number(length))).map(() => more.below(256)),
    ),
  );
}

/** Gives the statements that simulated code prepares the member's order of ties. */
function varyTies(db: Connection): void {
  const prepare = db.prepare.bind(db);
  db.prepare = (sql, ...options) => {
    const environment = ORDERED_QUERY.test(sql) ? currentEnvironment() : undefined;
    const term = TIE_BREAKERS[environment?.setting("the order of rows that tie in an ORDER BY", "rowOrder") ?? ""];
    try {
      if (term !== undefined) return prepare(withTieBreaker(sql, term), ...options);
    } catch {
      // The rows have no rowid, as in a join.
    }
    return prepare(sql, ...options);
  };
}

/**
 * Sets the member's order of rows for one call, so that views, invariants and digests keep the usual one.
 * @returns a function that resets it, if that is needed
 */
export function setRowOrder(db: Connection, environment: Environment): (() => void) | undefined {
  if (environment.setting("the order of rows without ORDER BY", "rowOrder") !== "reversed") return undefined;
  db.exec("PRAGMA reverse_unordered_selects = ON");
  return () => {
    try {
      db.exec("PRAGMA reverse_unordered_selects = OFF");
    } catch {
      // The call has left an iterator open, which the store ends. The next call resets the order.
    }
  };
}

/** The rows of the user's tables, each table sorted by all its columns. */
export function dumpTables(db: Connection): Record<string, unknown> {
  const tables = db.prepare(
    `SELECT name, ncol FROM pragma_table_list WHERE schema = 'main' AND type = 'table'
     AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'metalraft_*'`,
  );
  const plain = (row: object) =>
    Object.fromEntries(
      Object.entries(row).map(([column, value]) => [column, Buffer.isBuffer(value) ? new Uint8Array(value) : value]),
    );
  return Object.fromEntries(
    tables.all().map(({ name, ncol }) => {
      const columns = Array.from({ length: Number(ncol) }, (_, at) => at + 1);
      const rows = db.prepare(`SELECT * FROM "${String(name).replaceAll('"', '""')}" ORDER BY ${columns}`);
      return [name, allRows(rows).map(plain)];
    }),
  );
}

/** All rows of a statement. `node:sqlite` refuses an integer of more than 53 bits, unless told to read bigints. */
function allRows(statement: Statement & { setReadBigInts?(isOn: boolean): void }): object[] {
  try {
    return statement.all();
  } catch {
    statement.setReadBigInts?.(true);
    return statement.all();
  }
}

/** Replaces 'now' with the member's time, and 'localtime' and 'utc' with the standard offset of its zone. */
function resolveTimes(environment: Environment, name: string, times: readonly number[], args: unknown[]): unknown[] {
  const now = () => new Date(environment.timeOfDay(`the clock in SQLite's ${name}`)).toISOString();
  return (args.length === times[0] ? [...args, "now"] : args).flatMap((arg, at) => {
    const word = typeof arg === "string" ? arg.toLowerCase() : "";
    if (times.includes(at) && word === "now") return [now()];
    if (times.includes(at) && word.startsWith("subsec")) return [now(), word];
    const zone = word === "localtime" || word === "utc" ? zoneOf(environment, `SQLite's '${word}'`) : undefined;
    return [zone === undefined ? arg : `${offsetAt(zone, 0) / (word === "utc" ? -1000 : 1000)} seconds`];
  });
}

function evaluatorOf(db: Connection): Evaluate {
  const driver = db.constructor;
  let plain: Connection | undefined;
  const statements = new Map<string, Statement>();
  const evaluate: Evaluate = (name, args) => {
    plain ??= openInMemory(db);
    // A driver would return a number to SQLite as a real, so integers become bigints.
    const sql = `SELECT typeof(v) AS type, iif(typeof(v) = 'integer', '' || v, v) AS value
                 FROM (SELECT "${name}"(${args.map(() => "?")}) AS v)`;
    const statement = statements.get(sql) ?? plain.prepare(sql);
    statements.set(sql, statement);
    const { type, value } = statement.get(...args);
    return type === "integer" ? BigInt(value as string) : value;
  };
  return evaluators.get(driver) ?? (evaluators.set(driver, evaluate).get(driver) as Evaluate);
}
