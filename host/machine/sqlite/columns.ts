/** Compares the tables and columns of two databases. */

import { type Queryable, selectValue } from "./driver.js";

const MAX_NAMED = 5;
const COLUMNS = `SELECT json_group_array(json_array(name, json((SELECT json_group_array(c.name) FROM pragma_table_xinfo(t.name) c))))
  FROM sqlite_master t WHERE type = 'table' AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'metalraft_*'`;

/** By table, the names of its columns. */
export type Columns = ReadonlyMap<string, readonly string[]>;

export function columnsOf(db: Queryable): Columns {
  return new Map(JSON.parse(String(selectValue(db, COLUMNS))));
}

/**
 * @param made by `initial` of the machine that is given as `previous`
 * @returns a sentence that names the tables and columns which the real database lacks; undefined if it has them all
 */
export function describeMissing(version: number, made: Columns, real: Columns): string | undefined {
  const lower = (name: string) => name.toLowerCase();
  const present = new Map(Array.from(real, ([table, columns]) => [lower(table), columns.map(lower)]));
  const missing = [...made].flatMap(([table, columns]) => {
    const found = present.get(lower(table));
    if (found === undefined) return [`the table ${table}`];
    return columns.filter((column) => !found.includes(lower(column))).map((column) => `the column ${table}.${column}`);
  });
  if (missing.length === 0) return undefined;
  const more = missing.length > MAX_NAMED ? ` and ${missing.length - MAX_NAMED} more` : "";
  return (
    `initial() of previous (version ${version}) makes ${missing.slice(0, MAX_NAMED).join(", ")}${more}, which the database lacks. ` +
    "So previous is not the deployed program: it may import the new schema. Go back to the deployed program, and give a frozen copy of " +
    "it, with its imports, as previous"
  );
}
