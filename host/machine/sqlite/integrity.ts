/** Finds a malformed database. SQLite's own checks block the process, so they run on a large database only if a walk over its pages or indexes raises doubt. */

import { TIME_SLICER } from "../../base/time-slicer.js";
import { isStoreFailure, markStoreError } from "../store-errors.js";
import { type SqliteDatabase, type Statement, selectNumber } from "./driver.js";
import { findDoubtfulTables } from "./indexes.js";
import { quoteText } from "./sql-text.js";

const MAX_BLOCKING_BYTES = 2 << 20;
/** SQLite leaves the page at this offset unused. */
const LOCK_OFFSET = 2 ** 30;
const POINTER_MAP_ENTRY_BYTES = 5;
/**
 * Matches the integrity check's findings that mean damage. Others, such as a violated constraint, all members share.
 */
const DAMAGE = /^\*\*\* in database|missing from index|entries in index|values differ from index/;

/**
 * Checks a database for damage. Rejects with an error of the kind that SQLite throws for a malformed database.
 * @param withIndexes false leaves out the costly comparison of a large database's indexes with their tables
 */
export async function checkIntegrity(db: SqliteDatabase, withIndexes = true): Promise<void> {
  const [pages, pageBytes] = [selectNumber(db, "PRAGMA page_count"), selectNumber(db, "PRAGMA page_size")];
  if (pages * pageBytes <= MAX_BLOCKING_BYTES) return runCheck(db, "integrity_check(1)");
  const trees = await walkTrees(db).catch(() => undefined);
  if (trees?.pages !== pages - countOtherPages(db, pages, pageBytes)) runCheck(db, "quick_check(1)");
  if (!withIndexes) return;
  for (const table of await findDoubtfulTables(db, trees?.cells)) runCheck(db, `integrity_check(${quoteText(table)})`);
}

function runCheck(db: SqliteDatabase, pragma: string): void {
  let finding: string | undefined;
  try {
    const statement: Statement = db.prepare(`PRAGMA ${pragma}`);
    const rows = (statement.all?.() ?? [statement.get()]) as object[];
    finding = rows.map((row) => String(Object.values(row)[0])).find((text) => DAMAGE.test(text));
  } catch (error) {
    // The check also evaluates the application's expressions.
    if (isStoreFailure(error)) throw error;
  }
  if (finding === undefined) return;
  const error = new Error(`the database is malformed: ${finding.split("\n").at(-1)}`);
  throw markStoreError(Object.assign(error, { code: "SQLITE_CORRUPT" }));
}

/** Counts the intact pages, and the cells of each table and index. Rejects if SQLite was built without `dbstat`. */
async function walkTrees(db: SqliteDatabase): Promise<{ readonly pages: number; readonly cells: Map<string, number> }> {
  const statement: Statement<{ name: string; ncell: unknown; pagetype: string }> = db.prepare(
    "SELECT name, ncell, pagetype FROM dbstat",
  );
  const cells = new Map<string, number>();
  let pages = 0;
  for (const { name, ncell, pagetype } of statement.iterate?.() ?? []) {
    if (pagetype === "corrupted") break;
    pages++;
    cells.set(name, (cells.get(name) ?? 0) + Number(ncell));
    if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
  }
  return { pages, cells };
}

function countOtherPages(db: SqliteDatabase, pages: number, pageBytes: number): number {
  const pagesPerMap = Math.floor(pageBytes / POINTER_MAP_ENTRY_BYTES) + 1;
  const pointerMaps = selectNumber(db, "PRAGMA auto_vacuum") === 0 ? 0 : Math.ceil((pages - 1) / pagesPerMap);
  return selectNumber(db, "PRAGMA freelist_count") + pointerMaps + Number(pages * pageBytes > LOCK_OFFSET);
}
