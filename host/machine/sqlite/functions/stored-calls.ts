/**
 * SQLite refuses 'now' in an index, a CHECK or a generated column, but only in its own date functions. An override is
 * not told where it is called, and an index with the clock in it is damaged a day later. So temporary triggers repeat
 * those *stored calls* for each row that is written, and the overrides refuse the clock meanwhile. A trigger repeats the
 * whole expression around a call, which may skip the call for some rows.
 */

import { type Executable, selectRows } from "../driver.js";
import {
  allTokensOf,
  groupsOf,
  nameOf,
  outline,
  parseIndex,
  quoteName,
  quoteText,
  splitScript,
  wordsOf,
} from "../sql-text.js";

/** For each date function, the positions of the arguments that are times. A missing one means now. */
export const DATE_FUNCTIONS: ReadonlyMap<string, readonly number[]> = new Map([
  ["date", [0]],
  ["time", [0]],
  ["datetime", [0]],
  ["julianday", [0]],
  ["unixepoch", [0]],
  ["strftime", [1]],
  ["timediff", [0, 1]],
]);
/** Matches all SQL that calls a date function, and little else. */
export const MAY_CALL_DATE = new RegExp(`\\b(${[...DATE_FUNCTIONS.keys()].join("|")})["\`\\]]?\\s*(\\(|/\\*|--)`, "i");
/** The SQL function that says whether the running handler has read the clock or the time zone. */
export const HAS_READ = "metalraft_has_read_clock";
/** The SQL function that makes the date functions refuse those, or accept them again. */
export const REFUSE = "metalraft_refuse_clock";
/** Begins the name of each temporary trigger. */
export const PREFIX = "metalraft_clock_";

const KEYWORD = /^current_(date|time|timestamp)$/i;
const DEFINITIONS = `(SELECT type, tbl_name, sql FROM sqlite_master
  WHERE type IN ('table', 'index') AND sql NOT LIKE 'CREATE VIRTUAL %')`;

interface Definition {
  readonly type: "table" | "index";
  readonly tbl_name: string;
  readonly sql: string;
}

/** @param isFaithful see `Rules.hasFaithfulSql`. Without it, a table with a text in double quotes takes no rows */
export function createTriggers(db: Executable, isFaithful: boolean): void {
  const definitions = selectRows<Definition>(db, ["type", "tbl_name", "sql"], DEFINITIONS);
  for (const [at, { sql: stored, tbl_name: table, type }] of definitions.entries()) {
    if (!MAY_CALL_DATE.test(stored)) continue;
    const sql = isFaithful ? withSingleQuotes(db, table, stored) : stored;
    const { condition, terms } = type === "index" ? parseIndex(sql) : { condition: "1", terms: storedExpressions(sql) };
    if (!MAY_CALL_DATE.test(`${terms} ${condition}`)) continue;
    const probe = `SELECT ${terms} FROM main.${quoteName(table)} WHERE ${matchNewRow(db, table)} AND (${condition})`;
    for (const event of ["INSERT", "UPDATE"])
      db.exec(`CREATE TEMP TRIGGER ${PREFIX}${at}_${event} AFTER ${event} ON main.${quoteName(table)} WHEN ${HAS_READ}()
        BEGIN SELECT ${REFUSE}(1); ${probe}; SELECT ${REFUSE}(0); END`);
  }
}

export function listTriggers(db: Executable): string[] {
  const listed = `(SELECT name FROM sqlite_temp_master WHERE type = 'trigger' AND name GLOB '${PREFIX}*')`;
  return selectRows<{ name: string }>(db, ["name"], listed).map(({ name }) => name);
}

export function dropTriggers(db: Executable): void {
  for (const name of listTriggers(db)) db.exec(`DROP TRIGGER temp.${name}`);
}

/** Whether a script gives an index or a generated column a keyword such as CURRENT_DATE. */
export function storesKeyword(script: string): boolean {
  return /current_(date|time)/i.test(script) && splitScript(script).some(definesWithKeyword);
}

function definesWithKeyword(statement: string): boolean {
  const words = outline(statement);
  if (/^CREATE (UNIQUE )?INDEX /i.test(words)) {
    const { condition, terms } = parseIndex(statement);
    return [...terms, condition].some(hasKeyword);
  }
  // In CREATE TABLE … AS, parentheses after AS hold a query.
  const hasColumns = /^(ALTER TABLE |CREATE (TEMP\w* )?TABLE (?!.* AS ))/i.test(words);
  return hasColumns && groupsOf(statement).some(({ after, text }) => after === "as" && hasKeyword(text));
}

function hasKeyword(sql: string): boolean {
  // In quotes, it is the name of a column, unless it is called.
  const isKeyword = (word: string, next?: string) => KEYWORD.test(next === "(" ? nameOf(outline(word)) : word);
  return wordsOf(sql).some(({ word }, at, words) => isKeyword(word, words[at + 1]?.word));
}

/** A stored definition may have texts in double quotes, which most drivers refuse in a trigger. */
function withSingleQuotes(db: Executable, table: string, sql: string): string {
  const columns = selectRows<{ name: string }>(db, ["name"], `pragma_table_xinfo(${quoteText(table)}, 'main')`);
  const names = new Set(["rowid", "oid", "_rowid_", ...columns.map(({ name }) => name.toLowerCase())]);
  const tokens = allTokensOf(sql);
  const words = tokens.map((token, at) => {
    const text = token.slice(1, -1).replaceAll('""', '"');
    const isText = token.startsWith('"') && !names.has(text.toLowerCase());
    return isText && !/^\s*[(.]/.test(tokens.slice(at + 1, at + 3).join("")) ? quoteText(text) : token;
  });
  return words.join("");
}

/** The condition for the row that a trigger has fired for. */
function matchNewRow(db: Executable, table: string): string {
  const keys = `(SELECT c.name FROM pragma_table_list(${quoteText(table)}) t, pragma_table_info(t.name, 'main') c
    WHERE t.schema = 'main' AND t.wr AND c.pk)`;
  const names = selectRows<{ name: string }>(db, ["name"], keys).map(({ name }) => quoteName(name));
  return (names.length === 0 ? ["_rowid_"] : names).map((name) => `${name} = NEW.${name}`).join(" AND ");
}

/** The expressions of a table's CHECKs and generated columns that may call a date function. */
function storedExpressions(sql: string): string[] {
  const expressions = groupsOf(sql).flatMap(({ after, text }) => {
    // Only as a condition does an OR skip its second part, as it does in a CHECK.
    if (after === "check") return [`CASE WHEN NOT ${text} THEN 0 END`];
    return after === "as" ? [text] : [];
  });
  return expressions.filter((expression) => MAY_CALL_DATE.test(expression));
}
