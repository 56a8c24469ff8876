/** Finds a malformed database. SQLite's own checks block the process, so they run on a large database only if a walk over its pages raises doubt. */

import { TIME_SLICER } from "../../base/time-slicer.js";
import { isStoreFailure, markStoreError } from "../store-errors.js";
import { type SqliteDatabase, type Statement, selectNumber, selectValue } from "./driver.js";

const MAX_BLOCKING_BYTES = 2 << 20;
/** SQLite leaves the page at this offset unused. */
const LOCK_OFFSET = 2 ** 30;
const POINTER_MAP_ENTRY_BYTES = 5;
/**
 * Matches the integrity check's findings that mean damage. Others, such as a violated constraint, all members share.
 */
const DAMAGE = /^\*\*\* in database|missing from index|entries in index/;

/** Checks a database for damage. Rejects with an error of the kind that SQLite throws for a malformed database. */
export async function checkIntegrity(db: SqliteDatabase): Promise<void> {
  const [pages, pageBytes] = [selectNumber(db, "PRAGMA page_count"), selectNumber(db, "PRAGMA page_size")];
  const isLarge = pages * pageBytes > MAX_BLOCKING_BYTES;
  if (isLarge && (await countTreePages(db).catch(() => 0)) + countOtherPages(db, pages, pageBytes) === pages) return;
  let finding = "";
  try {
    finding = String(selectValue(db, `PRAGMA ${isLarge ? "quick_check" : "integrity_check"}(1)`));
  } catch (error) {
    // The check also evaluates the application's expressions.
    if (isStoreFailure(error)) throw error;
  }
  if (!DAMAGE.test(finding)) return;
  const error = new Error(`the database is malformed: ${finding.split("\n").at(-1)}`);
  throw markStoreError(Object.assign(error, { code: "SQLITE_CORRUPT" }));
}

/** Counts the intact pages of all tables and indexes. Rejects if SQLite was built without `dbstat`. */
async function countTreePages(db: SqliteDatabase): Promise<number> {
  const statement: Statement<{ pagetype: string }> = db.prepare("SELECT pagetype FROM dbstat");
  let count = 0;
  for (const { pagetype } of statement.iterate?.() ?? []) {
    if (pagetype === "corrupted") break;
    count++;
    if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
  }
  return count;
}

function countOtherPages(db: SqliteDatabase, pages: number, pageBytes: number): number {
  const pagesPerMap = Math.floor(pageBytes / POINTER_MAP_ENTRY_BYTES) + 1;
  const pointerMaps = selectNumber(db, "PRAGMA auto_vacuum") === 0 ? 0 : Math.ceil((pages - 1) / pagesPerMap);
  return selectNumber(db, "PRAGMA freelist_count") + pointerMaps + Number(pages * pageBytes > LOCK_OFFSET);
}
