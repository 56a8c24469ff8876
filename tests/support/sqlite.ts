/** The SQLite driver of this Node: `node:sqlite` where `sqliteStore` supports it, and otherwise better-sqlite3. */

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { HAS_NODE_SQLITE, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";

/** The directory of the package, which the part `runtimes` installs. */
export const BETTER_SQLITE = join(RUNTIMES_DIRECTORY, "node_modules/better-sqlite3");
export const SQLITE_DRIVER = HAS_NODE_SQLITE ? "node:sqlite" : "better-sqlite3";

/** The arguments of a test's `skip`. */
export const WITHOUT_SQLITE = [
  !HAS_NODE_SQLITE && !existsSync(BETTER_SQLITE),
  "it needs Node 22.16 or newer, or better-sqlite3, which `npm test -- --long runtimes` installs",
] as const;

type Row = Record<string, unknown>;

/** What both drivers have. */
export interface Database {
  exec(sql: string): unknown;
  prepare(sql: string): {
    get(...parameters: unknown[]): Row | undefined;
    all(...parameters: unknown[]): Row[];
    run(...parameters: unknown[]): { changes: number; lastInsertRowid: number };
  };
  close(): unknown;
}

export function openDatabase(file: string): Database {
  const require = createRequire(import.meta.url);
  const Driver = HAS_NODE_SQLITE ? require("node:sqlite").DatabaseSync : require(BETTER_SQLITE);
  return new Driver(file);
}
