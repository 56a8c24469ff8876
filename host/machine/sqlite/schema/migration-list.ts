/**
 * The option `migrations`. A table has the digest of each migration that has run, and only `initial` and `migrate`
 * write it. A database from before the list has no such table until its next migration, so its list is trusted.
 */

import { expectText, kindOf } from "../../../base/checks.js";
import { hashOf } from "../../equality.js";
import { isStoreFailure } from "../../store-errors.js";
import { type Executable, hasTable, type Queryable, selectRows } from "../driver.js";
import { tokensOf } from "../sql-text.js";

export const MIGRATIONS_TABLE = "metalraft_migrations";
/** With rowids, an insertion would change the application's `last_insert_rowid()`. */
const LAYOUT = "(version INTEGER PRIMARY KEY, digest TEXT NOT NULL) WITHOUT ROWID";
const MAX_QUOTED_LENGTH = 60;

export interface Migration {
  /** Databases store it and members exchange it, so its computation is a format. */
  readonly digest: string;
  /** Only a program's own list has the texts. */
  readonly sql?: string;
}
export type Migrations = readonly Migration[];

/** @throws {TypeError} */
export function parseMigrations(what: string, list: unknown): Required<Migration>[] {
  if (!Array.isArray(list)) throw new TypeError(`migrations of ${what} is ${kindOf(list)}: give a list of SQL texts`);
  if (list.length === 0) throw new TypeError(`migrations of ${what} is empty: give the SQL that creates the tables`);
  return Array.from(list, (sql: string, at) => {
    expectText(`migration ${at + 1} of ${what}`, sql);
    const text = tokensOf(sql.replaceAll("\r\n", "\n")).join(" ").replace(/ ?;$/, "");
    if (text === "") throw new TypeError(`migration ${at + 1} of ${what} has no statement: write its SQL`);
    const { high, low } = hashOf(text);
    return { sql, digest: [high, low].map((word) => (word >>> 0).toString(16).padStart(8, "0")).join("") };
  });
}

/** Runs the migrations after a version, and records the whole list. */
export function runMigrations(db: Executable, list: readonly Required<Migration>[], fromVersion: number): void {
  expectMigrations(list, readMigrations(db));
  db.exec(`CREATE TABLE IF NOT EXISTS ${MIGRATIONS_TABLE} ${LAYOUT}`);
  for (const [at, { digest, sql }] of list.entries()) {
    try {
      if (at >= fromVersion) db.exec(sql);
    } catch (error) {
      // The store must still recognize the driver's error, so it is not wrapped.
      if (error instanceof Error && !isStoreFailure(error)) error.message += ` (in migration ${at + 1})`;
      throw error;
    }
    db.exec(`REPLACE INTO ${MIGRATIONS_TABLE} VALUES (${at + 1}, '${digest}')`);
  }
}

/** @returns the migrations that have run; undefined if the database has no record of them */
export function readMigrations(db: Queryable): Migrations | undefined {
  if (!hasTable(db, MIGRATIONS_TABLE)) return undefined;
  return selectRows<Migration>(db, ["digest"], `(SELECT * FROM ${MIGRATIONS_TABLE} ORDER BY version)`);
}

/**
 * Compares two lists as far as both go. A list that is merely shorter is an earlier version, which has its own rules.
 * @returns a message that names the first difference
 */
export function checkMigrations(list: Migrations = [], applied: Migrations = []): string | undefined {
  const at = list.slice(0, applied.length).findIndex(({ digest }, each) => digest !== applied[each]?.digest);
  if (at < 0) return undefined;
  const sql = list[at]?.sql?.trim().replace(/\s+/g, " ");
  const quote = sql ? ` (${sql.slice(0, MAX_QUOTED_LENGTH)}${sql.length > MAX_QUOTED_LENGTH ? "..." : ""})` : "";
  const hint = "put the original back, and append your change as a new migration";
  return `migration ${at + 1}${quote} differs from the one that has run: ${hint}`;
}

/** @throws the message of {@link checkMigrations}, with a further hint */
export function expectMigrations(list: Migrations | undefined, applied: Migrations | undefined, hint = ""): void {
  const problem = checkMigrations(list, applied);
  if (problem !== undefined) throw new RangeError(problem + hint);
}
