/**
 * Makes SQL fit inside the replica's transaction. Scripts of migration tools have transactions of their own, which become savepoints.
 * VACUUM works in no transaction, so it becomes a table that stands until the database has been vacuumed.
 */

export const VACUUM_TABLE = "metalraft_vacuum";
export const BEGIN = "SAVEPOINT metalraft";
export const COMMIT = "RELEASE metalraft";
/** {@link COMMIT} must follow, to end the savepoint. */
export const ROLLBACK = "ROLLBACK TO metalraft";

const KEYWORD = /\b(BEGIN|COMMIT|END|ROLLBACK|VACUUM)\b/i;
const COMMENT = /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)/g;
/** A semicolon, or a part in which a semicolon ends nothing. */
const TOKEN = new RegExp(`;|'[^']*'|"[^"]*"|\`[^\`]*\`|\\[[^\\]]*\\]|${COMMENT.source}`, "g");
const TRIGGER = /^CREATE\s+(TEMP(ORARY)?\s+)?TRIGGER\b/i;
const REPLACEMENTS: readonly (readonly [RegExp, string])[] = [
  [/^BEGIN(\s+(DEFERRED|IMMEDIATE|EXCLUSIVE))?(\s+TRANSACTION(\s+\w+)?)?$/i, BEGIN],
  [/^(COMMIT|END)(\s+TRANSACTION(\s+\w+)?)?$/i, COMMIT],
  [/^ROLLBACK(\s+TRANSACTION(\s+\w+)?)?$/i, ROLLBACK],
  [/^VACUUM(\s+main)?$/i, `CREATE TABLE IF NOT EXISTS ${VACUUM_TABLE} (id)`],
];

export function nest(sql: string): string {
  if (!KEYWORD.test(sql)) return sql;
  let isInTrigger = false;
  const replace = (statement: string) => {
    const words = statement.replace(COMMENT, " ").trim();
    const replacement = isInTrigger ? undefined : REPLACEMENTS.find(([pattern]) => pattern.test(words));
    isInTrigger = isInTrigger ? words.toUpperCase() !== "END" : TRIGGER.test(words);
    return replacement?.[1] ?? statement;
  };
  return split(sql).map(replace).join(";");
}

function split(sql: string): string[] {
  const statements: string[] = [];
  let start = 0;
  for (const { 0: token, index } of sql.matchAll(TOKEN)) {
    if (token !== ";") continue;
    statements.push(sql.slice(start, index));
    start = index + 1;
  }
  return [...statements, sql.slice(start)];
}
