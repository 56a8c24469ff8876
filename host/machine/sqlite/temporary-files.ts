/**
 * Finds room for SQLite's temporary files: the journals of savepoints, large sorts and the copy that VACUUM makes. Each
 * can be as large as the database, which rules out `temp_store = MEMORY`.
 *
 * SQLite has one such directory for the whole process, so the program's own databases use it too. It stays the usual
 * one, unless that is read-only or small, as in many containers. It is then that of an open database.
 */

import { accessSync, constants, existsSync, statfsSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, resolve } from "node:path";
import { isWindows } from "../../storage/fs/windows.js";
import { type Executable, selectNumber, selectValue } from "./driver.js";
import { quoteText } from "./sql-text.js";

const PRAGMA = "PRAGMA temp_store_directory";
/** The usual temporary directory counts as small unless it can hold a copy of the database and this much more. */
const SPARE_BYTES = 1 << 30;
const openDirectories = new Set<string>();

/**
 * Moves SQLite's temporary files to the database's directory, if the usual one is read-only or small.
 * @returns whether the connection has lost temporary tables, views or triggers, which SQLite drops when the directory
 * changes
 */
export function claimTemporaryDirectory(db: Executable, path: string, databaseBytes: number): boolean {
  const directory = resolve(dirname(path));
  openDirectories.add(directory);
  if (existsSync(currentDirectory(db) ?? process.env["SQLITE_TMPDIR"] ?? "")) return false;
  const usual = usualDirectory();
  // On the same volume, a move gains nothing.
  if (usual !== undefined && statSync(usual).dev === statSync(directory).dev) return false;
  if (usual !== undefined && freeBytes(usual) >= Math.min(databaseBytes + SPARE_BYTES, freeBytes(directory)))
    return false;
  const hasObjects = selectNumber(db, "SELECT count(*) FROM sqlite_temp_master") > 0;
  db.exec(`${PRAGMA} = ${quoteText(directory)}`);
  return hasObjects;
}

/** Stops using a database's directory for temporary files, so it can be deleted. Call this before closing. */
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

/** The directory that SQLite uses for temporary files now; undefined if it has none but the working directory. */
export function temporaryDirectory(db: Executable): string | undefined {
  const chosen = currentDirectory(db) ?? "";
  return isWritableDirectory(chosen) ? chosen : usualDirectory();
}

export function freeBytes(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize;
}

/** The directory that SQLite picks for temporary files by default, by its documented order of search. */
function usualDirectory(): string | undefined {
  const { SQLITE_TMPDIR = "", TMPDIR = "" } = process.env;
  return (isWindows() ? [tmpdir()] : [SQLITE_TMPDIR, TMPDIR, "/var/tmp", "/usr/tmp", "/tmp"]).find(isWritableDirectory);
}

function isWritableDirectory(path: string): boolean {
  try {
    accessSync(path, constants.W_OK | constants.X_OK);
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}

function currentDirectory(db: Executable): string | undefined {
  // Without a directory, the pragma has no columns, and better-sqlite3 refuses to read such a statement.
  if (Reflect.get(db.prepare(PRAGMA), "reader") === false) return undefined;
  return selectValue(db, PRAGMA) as string | undefined;
}
