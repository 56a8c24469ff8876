/** Compares the indexes of a database with their tables, as SQLite's `integrity_check` does, but in time slices. */

import { TIME_SLICER } from "../../base/time-slicer.js";
import { type Queryable, type Statement, selectRows } from "./driver.js";
import { parseIndex, quoteName, quoteText } from "./sql-text.js";

/** All indexes, except the primary keys of tables WITHOUT ROWID, which are those tables themselves. */
const INDEXES = `(SELECT t.name AS owner, i.name, s.sql,
    (SELECT name FROM pragma_index_list(t.name, 'main') WHERE origin = 'pk' AND t.wr) AS primaryKey
  FROM pragma_table_list t, pragma_index_list(t.name, 'main') i
  JOIN main.sqlite_master s ON s.name = i.name AND s.type = 'index' WHERE t.schema = 'main')`;
const ROWS_PER_STEP = 64;
/** The position of a column, as `index_xinfo` gives it for the rowid and for an expression. */
const ROWID = -1;
const EXPRESSION = -2;

interface Index {
  readonly owner: string;
  readonly name: string;
  /** Null for the index of a constraint. */
  readonly sql: string | null;
  /** For a table WITHOUT ROWID, the index that holds its rows. SQLite ignores NOT INDEXED for such a table. */
  readonly primaryKey: string | null;
}

/**
 * Finds the tables with an index that seems to lack a row, or to have too many.
 * @param entries the number of entries in each index, by its name; undefined if that is unknown
 */
export async function findDoubtfulTables(db: Queryable, entries?: ReadonlyMap<string, number>): Promise<string[]> {
  const tables = new Set<string>();
  for (const index of selectRows<Index>(db, ["owner", "name", "sql", "primaryKey"], INDEXES)) {
    const rows = await countIndexedRows(db, index).catch(() => undefined);
    if (rows === undefined || rows !== (entries?.get(index.name) ?? rows)) tables.add(index.owner);
  }
  return [...tables];
}

/** Counts the rows that belong in an index; undefined if it lacks one of them. */
async function countIndexedRows(db: Queryable, index: Index): Promise<number | undefined> {
  const statement: Statement<{ found: unknown }> = db.prepare(lookUpRows(db, index));
  let count = 0;
  for (const { found } of statement.iterate?.() ?? []) {
    if (!found) return undefined;
    if (++count % ROWS_PER_STEP === 0 && !TIME_SLICER.hasTime()) await TIME_SLICER.next();
  }
  return count;
}

/** The query that computes each row's entry from the table, and looks it up in the index. */
function lookUpRows(db: Queryable, { name, owner, primaryKey, sql }: Index): string {
  const { condition, terms } = parseIndex(sql ?? "");
  const info = `pragma_index_xinfo(${quoteText(name)}, 'main')`;
  const keys = selectRows<{ cid: number; name: string; coll: string }>(db, ["cid", "name", "coll"], info).map(
    ({ cid, coll, name }, at) => {
      const value = cid === ROWID ? "_rowid_" : cid === EXPRESSION ? `(${terms[at]})` : quoteName(name);
      const alias = `metalraft_key${at}`;
      return { read: `${value} AS ${alias}`, match: `${value} COLLATE ${quoteName(coll)} IS ${alias}` };
    },
  );
  const table = `main.${quoteName(owner)}`;
  const scan = primaryKey === null ? "NOT INDEXED" : `INDEXED BY ${quoteName(primaryKey)}`;
  const rows = `SELECT ${keys.map(({ read }) => read)} FROM ${table} ${scan} WHERE ${condition}`;
  const matches = [`(${condition})`, ...keys.map(({ match }) => match)].join(" AND ");
  return `SELECT EXISTS (SELECT 1 FROM ${table} INDEXED BY ${quoteName(name)} WHERE ${matches}) AS found FROM (${rows})`;
}
