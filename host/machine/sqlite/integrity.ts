/** Finds a malformed database. SQLite's own checks block the process, so they run on a large database only if a walk over its pages or indexes raises doubt. */

import { TIME_SLICER } from "../../base/time-slicer.js";
import { isStoreFailure, markStoreError } from "../store-errors.js";
import { type SqliteDatabase, type Statement, selectNumber, valuesOf } from "./driver.js";
import { findMiscounted, findUnindexed } from "./indexes.js";
import { quoteText } from "./sql-text.js";

const MAX_BLOCKING_BYTES = 2 << 20;
/** SQLite leaves the page at this offset unused. */
const LOCK_OFFSET = 2 ** 30;
const POINTER_MAP_ENTRY_BYTES = 5;
/**
 * Matches the integrity check's findings that mean damage. Others, such as a violated constraint, all members share.
 */
const DAMAGE = /^\*\*\* in database|missing from index|entries in index|values differ from index/;

/** The pages of all tables and indexes. The inner pages of a table with rowids hold no rows. */
const PAGES = `SELECT name, pagetype,
  iif(pagetype = 'internal' AND name IN (SELECT name FROM pragma_table_list WHERE schema = 'main' AND NOT wr), 0, ncell)
  FROM dbstat`;

/**
 * Checks a database for damage. It must not change meanwhile. Rejects with an error of the kind that SQLite throws for
 * a malformed database.
 */
export async function checkStructure(db: SqliteDatabase): Promise<void> {
  if (isSmall(db)) return runCheck(db, "integrity_check(1)");
  const [pages, pageBytes] = [selectNumber(db, "PRAGMA page_count"), selectNumber(db, "PRAGMA page_size")];
  const trees = await walkTrees(db).catch(() => undefined);
  if (trees?.pages !== pages - countOtherPages(db, pages, pageBytes)) runCheck(db, "quick_check(1)");
  if (trees !== undefined) checkTables(db, findMiscounted(db, trees.rows));
}

/** Follows {@link checkStructure}, and looks up each row in each index. The database may change meanwhile. */
export async function checkIndexes(db: SqliteDatabase, signal?: AbortSignal): Promise<void> {
  if (!isSmall(db)) checkTables(db, await findUnindexed(db, signal));
}

function isSmall(db: SqliteDatabase): boolean {
  return selectNumber(db, "PRAGMA page_count") * selectNumber(db, "PRAGMA page_size") <= MAX_BLOCKING_BYTES;
}

function checkTables(db: SqliteDatabase, tables: readonly string[]): void {
  for (const table of tables) runCheck(db, `integrity_check(${quoteText(table)})`);
}

function runCheck(db: SqliteDatabase, pragma: string): void {
  let finding: string | undefined;
  try {
    const statement: Statement = db.prepare(`PRAGMA ${pragma}`);
    const rows = (statement.all?.() ?? [statement.get()]) as object[];
    finding = rows.map((row) => String(valuesOf(row)[0])).find((text) => DAMAGE.test(text));
  } catch (error) {
    // The check also evaluates the application's expressions.
    if (isStoreFailure(error)) throw error;
  }
  if (finding === undefined) return;
  const error = new Error(`the database is malformed: ${finding.split("\n").at(-1)}`);
  throw markStoreError(Object.assign(error, { code: "SQLITE_CORRUPT" }));
}

/** Counts the intact pages, and the rows of each table and index. Rejects if SQLite was built without `dbstat`. */
async function walkTrees(db: SqliteDatabase): Promise<{ readonly pages: number; readonly rows: Map<string, number> }> {
  const statement: Statement = db.prepare(PAGES);
  const rows = new Map<string, number>();
  let pages = 0;
  for (const page of statement.iterate?.() ?? []) {
    const [name, type, cells] = valuesOf(page) as [string, string, unknown];
    if (type === "corrupted") break;
    pages++;
    rows.set(name, (rows.get(name) ?? 0) + Number(cells));
    if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
  }
  return { pages, rows };
}

function countOtherPages(db: SqliteDatabase, pages: number, pageBytes: number): number {
  const pagesPerMap = Math.floor(pageBytes / POINTER_MAP_ENTRY_BYTES) + 1;
  const pointerMaps = selectNumber(db, "PRAGMA auto_vacuum") === 0 ? 0 : Math.ceil((pages - 1) / pagesPerMap);
  return selectNumber(db, "PRAGMA freelist_count") + pointerMaps + Number(pages * pageBytes > LOCK_OFFSET);
}
