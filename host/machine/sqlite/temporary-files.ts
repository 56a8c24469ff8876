/**
 * Keeps SQLite's temporary files beside the database, because a container may have no other writable place. They hold the journals of
 * savepoints, large sorts and the copy that VACUUM makes. Each can be as large as the database, which rules out `temp_store = MEMORY`.
 *
 * SQLite has one such directory for the whole process. It is that of an open database, unless the application has chosen its own.
 */

import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { type Executable, selectNumber, selectValue } from "./driver.js";
import { quoteText } from "./sql-text.js";

const PRAGMA = "PRAGMA temp_store_directory";
const openDirectories = new Set<string>();

/** @returns whether the connection has lost temporary tables, views or triggers, which SQLite drops when the directory changes */
export function claimTemporaryDirectory(db: Executable, path: string): boolean {
  const directory = resolve(dirname(path));
  openDirectories.add(directory);
  if (existsSync(currentDirectory(db) ?? process.env["SQLITE_TMPDIR"] ?? "")) return false;
  const hasObjects = selectNumber(db, "SELECT count(*) FROM sqlite_temp_master") > 0;
  db.exec(`${PRAGMA} = ${quoteText(directory)}`);
  return hasObjects;
}

/** Call this before the connection is closed. The directory may be deleted afterwards. */
export function releaseTemporaryDirectory(db: Executable, path: string): void {
  const directory = resolve(dirname(path));
  openDirectories.delete(directory);
  try {
    if (currentDirectory(db) !== directory) return;
    db.exec(`${PRAGMA} = ${quoteText([...openDirectories].find((other) => existsSync(other)) ?? "")}`);
  } catch {
    // A broken connection must still be closed. The next claim replaces a directory that has gone.
  }
}

function currentDirectory(db: Executable): string | undefined {
  // Without a directory, the pragma has no columns, and better-sqlite3 refuses to read such a statement.
  if (Reflect.get(db.prepare(PRAGMA), "reader") === false) return undefined;
  return selectValue(db, PRAGMA) as string | undefined;
}
