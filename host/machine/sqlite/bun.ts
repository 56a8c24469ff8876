/** Works around the ways in which `bun:sqlite` differs from the other drivers. */

import { runsBefore } from "../../base/old-runtimes.js";
import type { SqliteDatabase } from "./driver.js";
import { COMMENT, splitScript } from "./sql-text.js";

export type Execute = (sql: unknown, ...parameters: unknown[]) => { readonly changes?: number } | undefined;

/** Matches a character that SQLite does not take for white space. */
const NOT_BLANK = /[^ \t\n\v\f\r\ufeff]/;

/** Whether the connection's method `query` compiles a statement without calling `prepare`, as it does since Bun 1.4. */
export function hasOwnQuery(db: SqliteDatabase): boolean {
  return "clearQueryCache" in db && !runsBefore("bun", "1.4");
}

/**
 * Makes a script fail at its first error. Before Bun 1.4.4, `exec` and `run` ignore the error of a statement if any
 * text follows its semicolon, so each statement runs by itself.
 * @returns whether the driver needs that
 */
export function exposeScriptErrors(db: SqliteDatabase): boolean {
  if (!runsBefore("bun", "1.4.4")) return false;
  for (const method of ["exec", "run"]) {
    const execute: Execute | undefined = Reflect.get(db, method)?.bind(db);
    if (execute === undefined) continue;
    const inParts: Execute = (sql, ...parameters) => {
      if (typeof sql !== "string" || !sql.includes(";")) return execute(sql, ...parameters);
      // SQLite reads up to the first NUL.
      const [script = ""] = sql.split("\0", 1);
      const [first = sql, ...others] = splitScript(script).filter((part) => NOT_BLANK.test(part.replace(COMMENT, "")));
      return [first, ...others].map(asOneScript(execute, parameters)).at(-1);
    };
    Reflect.set(db, method, inParts);
  }
  return true;
}

/** Makes the function that runs a script's parts in turn. As Bun does, it binds only the first, and adds up the changes. */
export function asOneScript(execute: Execute, parameters: readonly unknown[]): (part: string) => ReturnType<Execute> {
  let isFirst = true;
  let changes = 0;
  return (part) => {
    const result = isFirst ? execute(part, ...parameters) : execute(part);
    const isJoined = !isFirst && result?.changes !== undefined;
    isFirst = false;
    changes += result?.changes ?? 0;
    return isJoined ? { ...result, changes } : result;
  };
}

/**
 * Closes a connection at once. Without `true`, Bun keeps it open while one of its statements lives, and later
 * connections inherit its stale locks and its deleted "-shm" file. Before Bun 1.4, `true` only makes `close` throw.
 */
export function closeNow(db: { close(isImmediate?: boolean): unknown }): void {
  if ("bun" in process.versions && !runsBefore("bun", "1.4")) db.close(true);
  else db.close();
}
