/**
 * The option `migrations`. A table has the digest of each migration that has run, and only `initial` and `migrate`
 * write it. A database from before the list has no such table until its next migration, so its list is trusted.
 */

import { expectText, kindOf } from "../../../base/checks.js";
import { isError } from "../../../base/realms.js";
import { hashOf } from "../../equality.js";
import { isStoreFailure } from "../../store-errors.js";
import { type Executable, hasTable, type Queryable, selectRows } from "../driver.js";
import { PinnedSql } from "../functions/pinned-sql.js";
import { tokensOf } from "../sql-text.js";
import { REBUILD_HINT, requiresKeysOff } from "./foreign-keys.js";
import { runningScripts } from "./scripts.js";

export const MIGRATIONS_TABLE = "metalraft_migrations";
/** The columns of the table of migrations. With rowids, an insertion would change `last_insert_rowid()`. */
const LAYOUT = "(version INTEGER PRIMARY KEY, digest TEXT NOT NULL) WITHOUT ROWID";
const MAX_QUOTED_LENGTH = 60;
const BOOTSTRAP_HINT = "this log runs its first scripts as one, so start all members with empty directories";
/** Matches SQL whose result may depend on foreign keys. An imported database may have keys that no script creates. */
const MAY_INTERACT = /\b(REFERENCES|PRAGMA|DELETE|UPDATE|REPLACE)\b/i;

export interface Migration {
  /** The digest of the script. Databases store it and members exchange it, so its computation is a format. */
  readonly digest: string;
  /** The script's text. Only a program's own list has it. */
  readonly sql?: string;
}
export type Migrations = readonly Migration[];

/** Checks the option `migrations`, and computes the digest of each script. Throws a TypeError for a bad list. */
export function parseMigrations(what: string, list: unknown): Required<Migration>[] {
  if (!Array.isArray(list))
    throw new TypeError(`${what}: "migrations" must be an array of SQL strings, but is ${kindOf(list)}`);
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
  const scripts = runningScripts.get(db);
  const hint = fromVersion === 0 ? BOOTSTRAP_HINT : "deploy one migration in each release";
  for (const [at, { digest, sql }] of list.entries()) {
    const exec = (part: string) => {
      try {
        db.exec(part);
      } catch (error) {
        // The store must still recognize the driver's error, so it is not wrapped.
        if (isError(error) && !isStoreFailure(error))
          error.message = `${error.message.replace(REBUILD_HINT, hint)} (in migration ${at + 1})`;
        throw error;
      }
    };
    PinnedSql.of(db)?.overrides.pin?.beginScript(at + 1);
    if (at >= fromVersion) scripts ? scripts.run({ number: at + 1, sql, exec }) : exec(sql);
    db.exec(`REPLACE INTO ${MIGRATIONS_TABLE} VALUES (${at + 1}, '${digest}')`);
  }
}

/**
 * Whether the migrations after a version may have another result if they run as one script, which in a new database has
 * foreign keys on.
 */
export function needsSteps(list: readonly Required<Migration>[], fromVersion: number): boolean {
  if (!list.some(({ sql }) => MAY_INTERACT.test(sql))) return false;
  return list.length - fromVersion > 1 || (fromVersion === 0 && list.some(({ sql }) => requiresKeysOff(sql)));
}

/** Reads the list of the migrations that have run; undefined if the database has no record of them. */
export function readMigrations(db: Queryable): Migrations | undefined {
  if (!hasTable(db, MIGRATIONS_TABLE)) return undefined;
  return selectRows<Migration>(db, ["digest"], `(SELECT * FROM ${MIGRATIONS_TABLE} ORDER BY version)`);
}

/**
 * Compares two lists of migrations as far as both go. A shorter list is an earlier version, with its own rules.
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

/** Throws if two lists of migrations differ, with the message of {@link checkMigrations} and a further hint. */
export function expectMigrations(list: Migrations | undefined, applied: Migrations | undefined, hint = ""): void {
  const problem = checkMigrations(list, applied);
  if (problem !== undefined) throw new RangeError(problem + hint);
}
