/** Tells the failures of this member from errors with the same code that all members share. */

import { markStoreError, sqliteFailureOf } from "../store-errors.js";
import { type Queryable, selectNumber } from "./driver.js";

/** The `max_page_count` from which a database counts as unlimited: SQLite's lowest default. */
const UNLIMITED_PAGES = 2 ** 30 - 1;

/**
 * Whether an error stops the member even if the command catches it. A command may expect to reach `max_page_count`.
 * @param error has come out of a call of the driver, and counts as the store's from now on
 */
export function isFatalIfCaught(db: Queryable, error: unknown): boolean {
  const failure = sqliteFailureOf(markStoreError(error)) ?? "";
  if (failure === "FULL") return selectNumber(db, "PRAGMA max_page_count") >= UNLIMITED_PAGES;
  return ["NOMEM", "IOERR", "CORRUPT", "NOTADB"].includes(failure);
}

/** The failure of a store whose database another process has advanced. It is never the outcome of an entry. */
export function otherWriterError(directory: string, index: number): Error {
  const message =
    `another process has applied the entries up to ${index} to the database in ${directory}. Nothing is lost. ` +
    "Make sure that only one member uses the directory, then start it again";
  return markStoreError(Object.assign(new Error(message), { code: "SQLITE_BUSY" }));
}
