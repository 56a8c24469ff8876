/**
 * Gives a connection to SQLite the environment of its member. SQLite reads the clock, the time zone and randomness in C, so its functions
 * are overridden on the connection.
 */

import { randomFillSync } from "node:crypto";
import type { Pin } from "../../../host/machine/pin.js";
import { selectRows } from "../../../host/machine/sqlite/driver.js";
import { Overrides, type Surroundings } from "../../../host/machine/sqlite/functions/overrides.js";
import { PinnedSql } from "../../../host/machine/sqlite/functions/pinned-sql.js";
import { quoteName } from "../../../host/machine/sqlite/sql-text.js";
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

/** The last term of an `ORDER BY`, by the member's order of rows. The usual order of ties depends on the indexes. */
const TIE_BREAKERS: Readonly<Record<string, string>> = { reversed: "_rowid_ DESC", "ascending ties": "_rowid_" };
const ORDERED_QUERY = /\border\s+by\b/i;

/** What SQL reads without a pin: the member's clock and randomness, and the standard offset of its zone. */
const SURROUNDINGS: Surroundings = {
  now: (source) => currentEnvironment()?.timeOfDay(`the clock in SQLite's ${source}`) ?? Date.now(),
  bytes: (source, length) =>
    currentEnvironment()?.random(`SQLite's ${source}`, (_, more) =>
      new Uint8Array(length).map(() => more.below(256)),
    ) ?? randomFillSync(new Uint8Array(length)),
  zone(word) {
    const environment = currentEnvironment();
    const zone = environment && zoneOf(environment, `SQLite's '${word}'`);
    return zone === undefined ? word : `${offsetAt(zone, 0) / (word === "utc" ? -1000 : 1000)} seconds`;
  },
};

const overridden = new WeakSet<Connection>();

export function isConnection(store: unknown): store is Connection {
  const db = store as Partial<Connection> | undefined;
  return typeof db?.prepare === "function" && typeof db.exec === "function" && typeof db.function === "function";
}

/**
 * Overrides SQLite's functions of time and randomness on a connection, unless the user has.
 * @param pin that of the handler which is about to run. Only `sqliteStore` follows it
 */
export function overrideFunctions(db: Connection, pin: Pin | undefined): void {
  const pinned = PinnedSql.of(db);
  if (!overridden.has(db)) {
    overridden.add(db);
    varyTies(db);
    const overrides = pinned?.overrides ?? new Overrides(db, false);
    overrides.surroundings = SURROUNDINGS;
    // A replica may have installed them without the date functions.
    if (pinned?.overrides.pinsDates !== true) overrides.install(db);
    pinned?.install();
  }
  if (pin !== undefined) pinned?.begin(pin);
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
  const tables = selectRows<{ name: string; ncol: number }>(
    db,
    ["name", "ncol"],
    `pragma_table_list WHERE schema = 'main' AND type = 'table'
     AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'metalraft_*'`,
  );
  const plain = (row: object) =>
    Object.fromEntries(
      Object.entries(row).map(([column, value]) => [column, Buffer.isBuffer(value) ? new Uint8Array(value) : value]),
    );
  return Object.fromEntries(
    tables.map(({ name, ncol }) => {
      const columns = Array.from({ length: ncol }, (_, at) => at + 1);
      const rows = db.prepare(`SELECT * FROM ${quoteName(name)} ORDER BY ${columns}`);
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
