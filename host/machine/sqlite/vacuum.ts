/**
 * Runs the VACUUM that a command has asked for. It may change rowids, so all members do it before the same command, also after a crash.
 * If it would change none, the members need not agree: a member that lacks the disk space skips it.
 */

import type { StoreNotice } from "../machine.js";
import { markStoreError, sqliteFailureOf } from "../store-errors.js";
import { type Executable, hasTable, selectNumber, selectRows } from "./driver.js";
import { VACUUM_TABLE } from "./nesting.js";
import { quoteName } from "./sql-text.js";
import { freeBytes, temporaryDirectory } from "./temporary-files.js";

/** The copies of the used pages that VACUUM writes: one to a temporary file, and one to the write-ahead log. */
const COPIES = 2;
/** Lists the tables whose rowids VACUUM may renumber, because no primary key or index refers to them. */
const UNINDEXED_TABLES = `SELECT name FROM sqlite_master AS t
  WHERE CASE WHEN type = 'table' AND rootpage > 0 AND name NOT GLOB 'sqlite_*' THEN
    NOT EXISTS (SELECT 1 FROM pragma_table_info(t.name) WHERE pk) AND NOT EXISTS (SELECT 1 FROM pragma_index_list(t.name)) END`;

/** Runs a VACUUM that a command has asked for. Throws "disk full" if this member can neither run nor skip it. */
export function vacuumIfDue(db: Executable, path: string, notice: (notice: StoreNotice) => void): void {
  if (!hasTable(db, VACUUM_TABLE)) return;
  const usedPages = selectNumber(db, "PRAGMA page_count") - selectNumber(db, "PRAGMA freelist_count");
  const { free, needed, place } = tightestPlace(db, path, usedPages * selectNumber(db, "PRAGMA page_size"));
  const shortage = `VACUUM of ${path} needs about ${inMib(needed)} of free disk space, and ${place} has ${inMib(free)}`;
  const renumbered = findRenumberedTable(db);
  const skip = () =>
    notice({ kind: "vacuum-skipped", message: `${shortage}. This member has skipped it: add space, and run it again` });
  try {
    // An attempt would fill the disk for a moment, and Raft's log is on it too.
    if (free < needed && renumbered === undefined) skip();
    else db.exec("VACUUM");
  } catch (error) {
    if (sqliteFailureOf(error) !== "FULL") throw error;
    releaseSpace(db);
    if (renumbered !== undefined) {
      const message = `${shortage}. It cannot be skipped, because it changes the rowids of the table ${renumbered}. Add space, and start this member again`;
      throw markStoreError(Object.assign(new Error(message, { cause: error }), { code: "SQLITE_FULL" }));
    }
    skip();
  }
  db.exec(`DROP TABLE ${VACUUM_TABLE}`);
}

function tightestPlace(
  db: Executable,
  path: string,
  usedBytes: number,
): { place: string; needed: number; free: number } {
  const volume = { place: "its volume", needed: COPIES * usedBytes, free: freeBytes(path) };
  const directory = temporaryDirectory(db) ?? path;
  const temporary = {
    place: `SQLite's temporary directory ${directory}`,
    needed: usedBytes,
    free: freeBytes(directory),
  };
  return temporary.free - temporary.needed < volume.free - volume.needed ? temporary : volume;
}

/** Truncates the write-ahead log, where the pages of a failed VACUUM would stay. */
function releaseSpace(db: Executable): void {
  try {
    db.exec("PRAGMA wal_checkpoint(TRUNCATE)");
  } catch (error) {
    if (sqliteFailureOf(error) !== "FULL") throw error;
  }
}

function findRenumberedTable(db: Executable): string | undefined {
  const tables = selectRows<{ name: string }>(db, ["name"], `(${UNINDEXED_TABLES})`);
  const hasGaps = (table: string) =>
    selectNumber(db, `SELECT min(_rowid_) <> 1 OR max(_rowid_) <> count(*) FROM main.${table}`) === 1;
  return tables.map(({ name }) => quoteName(name)).find(hasGaps);
}

function inMib(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
