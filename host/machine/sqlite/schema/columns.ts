/** Compares the tables and columns of two databases. */

import { reasonOf } from "../../../base/fs-errors.js";
import { type Queryable, selectValue } from "../driver.js";

/** SQLite's messages for a missing table or column, with its name. */
const NO_SUCH = /(?:no such table:|no such column:|has no column named) (.+?)(?: - should this be|$)/m;
/** How many causes of an error are searched, because an ORM may wrap the driver's error. */
const MAX_CAUSES = 4;
const COLUMNS = `SELECT json_group_array(json_array(name, json((SELECT json_group_array(c.name) FROM pragma_table_xinfo(t.name) c))))
  FROM sqlite_master t WHERE type = 'table' AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'metalraft_*'`;

/** The names of the columns of each table, by the table's name. */
export type Columns = ReadonlyMap<string, readonly string[]>;

export function columnsOf(db: Queryable): Columns {
  return new Map(JSON.parse(String(selectValue(db, COLUMNS))));
}

/** A column, or a whole table, that a database lacks. */
export interface Missing {
  readonly table: string;
  readonly column?: string;
}

export function findMissing(expected: Columns, real: Columns): Missing[] {
  const lower = (name: string) => name.toLowerCase();
  const present = new Map(Array.from(real, ([table, columns]) => [lower(table), columns.map(lower)]));
  return [...expected].flatMap(([table, columns]) => {
    const found = present.get(lower(table));
    if (found === undefined) return [{ table }];
    return columns.filter((column) => !found.includes(lower(column))).map((column) => ({ table, column }));
  });
}

/** The table or column that does not exist according to an error, in lower case. */
export function missingNameIn(error: unknown, depth = 0): string | undefined {
  if (error === undefined || depth > MAX_CAUSES) return undefined;
  try {
    const name = NO_SUCH.exec(reasonOf(error))?.[1]?.replaceAll('"', "").split(".").at(-1)?.toLowerCase();
    return missingNameIn(Object(error).cause, depth + 1) ?? name;
  } catch {
    // A handler may throw any value, even one whose getters throw.
    return undefined;
  }
}
