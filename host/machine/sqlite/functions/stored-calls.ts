/**
 * SQLite refuses 'now' in an index, a CHECK or a generated column, but only in its own date functions. An override is
 * not told where it is called, and an index with the clock in it is damaged a day later. So temporary triggers repeat
 * those *stored calls* for each row that is written, and the overrides refuse the clock meanwhile.
 */

import { type Executable, selectRows } from "../driver.js";
import { quoteName, quoteText, wordsOf } from "../sql-text.js";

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

const PREFIX = "metalraft_clock_";
const DEFINITIONS = `(SELECT type, tbl_name, sql FROM sqlite_master
  WHERE type IN ('table', 'index') AND sql NOT LIKE 'CREATE VIRTUAL %')`;

interface Definition {
  readonly type: "table" | "index";
  readonly tbl_name: string;
  readonly sql: string;
}

export function createTriggers(db: Executable): void {
  for (const [at, { sql, tbl_name: table, type }] of selectRows<Definition>(
    db,
    ["type", "tbl_name", "sql"],
    DEFINITIONS,
  ).entries()) {
    const calls = MAY_CALL_DATE.test(sql) ? findStoredCalls(sql, type) : [];
    if (calls.length === 0) continue;
    const columns = selectRows<{ name: string }>(db, ["name"], `pragma_table_xinfo(${quoteText(table)}, 'main')`);
    const row = columns.map(({ name }) => `NEW.${quoteName(name)} AS ${quoteName(name)}`);
    const probe = `SELECT ${calls} FROM (SELECT ${row}) AS ${quoteName(table)}`;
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

/** The calls of date functions in an index, or in the CHECKs and generated columns of a table. */
function findStoredCalls(sql: string, type: Definition["type"]): string[] {
  const calls: string[] = [];
  /** The open parentheses. `start` is that of the function's name, for a stored call. */
  const open: { readonly isStored: boolean; readonly start: number | undefined }[] = [];
  let last = { word: "", index: 0 };
  // The first parenthesis of an index follows the name of its table, which may be "date".
  let isInIndex = false;
  for (const { word, index } of wordsOf(sql)) {
    if (word === "(") {
      const name = last.word.toLowerCase().replace(/^["`[]|["`\]]$/g, "");
      const isInside = isInIndex || open.at(-1)?.isStored === true;
      const start = isInside && DATE_FUNCTIONS.has(name) ? last.index : undefined;
      open.push({ isStored: isInside || /^(check|as)$/i.test(last.word), start });
      isInIndex = type === "index";
    }
    const start = word === ")" ? open.pop()?.start : undefined;
    if (start !== undefined) calls.push(sql.slice(start, index + 1));
    last = { word, index };
  }
  return calls;
}
