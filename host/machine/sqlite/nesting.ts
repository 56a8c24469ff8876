/**
 * Makes SQL fit inside the replica's transaction. Scripts of migration tools have transactions of their own, which become savepoints.
 * VACUUM works in no transaction, so it becomes a table that stands until the database has been vacuumed.
 */

import { COMMENT, splitScript } from "./sql-text.js";

export const VACUUM_TABLE = "metalraft_vacuum";
export const BEGIN = "SAVEPOINT metalraft";
export const COMMIT = "RELEASE metalraft";
/** The SQL that replaces an application's ROLLBACK. {@link COMMIT} must follow, to end the savepoint. */
export const ROLLBACK = "ROLLBACK TO metalraft";

export const KEYWORD = /\b(BEGIN|COMMIT|END|ROLLBACK|VACUUM)\b/i;
const REPLACEMENTS: readonly (readonly [RegExp, string])[] = [
  [/^BEGIN(\s+(DEFERRED|IMMEDIATE|EXCLUSIVE))?(\s+TRANSACTION(\s+\w+)?)?$/i, BEGIN],
  [/^(COMMIT|END)(\s+TRANSACTION(\s+\w+)?)?$/i, COMMIT],
  [/^ROLLBACK(\s+TRANSACTION(\s+\w+)?)?$/i, ROLLBACK],
  [/^VACUUM(\s+main)?$/i, `CREATE TABLE IF NOT EXISTS ${VACUUM_TABLE} (id)`],
];

export function nest(sql: string): string {
  if (!KEYWORD.test(sql)) return sql;
  const replace = (statement: string) => {
    const words = statement.replace(COMMENT, " ").trim();
    return REPLACEMENTS.find(([pattern]) => pattern.test(words))?.[1] ?? statement;
  };
  return splitScript(sql).map(replace).join(";");
}
