/**
 * Compares the indexes of a database with their tables, as SQLite's `integrity_check` does, but in ranges of rows. Each
 * range is one statement, so no transaction stays open, and SQLite can empty its write-ahead log between two of them.
 */

import { TIME_SLICER } from "../../base/time-slicer.js";
import { type Queryable, selectNumber, selectRows, selectValue } from "./driver.js";
import { parseIndex, quoteName, quoteText } from "./sql-text.js";

/** All indexes, except the primary keys of tables WITHOUT ROWID, which are those tables themselves. */
const INDEXES = `(SELECT t.name AS owner, i.name, s.sql,
    (SELECT name FROM pragma_index_list(t.name, 'main') WHERE origin = 'pk' AND t.wr) AS primaryKey
  FROM pragma_table_list t, pragma_index_list(t.name, 'main') i
  JOIN main.sqlite_master s ON s.name = i.name AND s.type = 'index' WHERE t.schema = 'main')`;
const ROWS_PER_RANGE = 512;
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

interface Key {
  readonly cid: number;
  readonly name: string;
  readonly coll: string;
  /** 0 for a column that the index has only to find the row. */
  readonly key: number;
}

/**
 * Finds the tables with an index that has too few or too many entries. Like SQLite, it counts no partial index.
 * @param rows the number of rows in each table and index, by its name
 */
export function findMiscounted(db: Queryable, rows: ReadonlyMap<string, number>): string[] {
  const isMiscounted = ({ name, owner, sql }: Index) =>
    parseIndex(sql ?? "").condition === "1" && rows.get(name) !== rows.get(owner);
  return [
    ...new Set(
      listIndexes(db)
        .filter(isMiscounted)
        .map(({ owner }) => owner),
    ),
  ];
}

/**
 * Finds the tables with an index that seems to lack a row. Commands may run meanwhile.
 * @param signal ends the search early
 */
export async function findUnindexed(db: Queryable, signal?: AbortSignal): Promise<string[]> {
  const tables = new Set<string>();
  for (const index of listIndexes(db)) {
    if (await hasAllRows(db, index, signal).catch(() => false)) continue;
    // A command may have dropped or replaced the index.
    if (listIndexes(db).some(({ name, sql }) => name === index.name && sql === index.sql)) tables.add(index.owner);
  }
  return [...tables];
}

function listIndexes(db: Queryable): Index[] {
  return selectRows<Index>(db, ["owner", "name", "sql", "primaryKey"], INDEXES);
}

async function hasAllRows(db: Queryable, index: Index, signal: AbortSignal | undefined): Promise<boolean> {
  const columns = index.primaryKey === null ? undefined : keysOf(db, index.primaryKey).filter(({ key }) => key === 1);
  const keys = columns?.map(({ coll, name }) => `${quoteName(name)} COLLATE ${quoteName(coll)}`) ?? ["_rowid_"];
  const queryOf = countMissing(db, index);
  for (const range of rangesOf(db, rowsOf(index), keys, "1")) {
    if (signal?.aborted) break;
    if (selectNumber(db, queryOf(range)) > 0) return false;
    if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
  }
  return true;
}

/** Divides the rows that meet a condition into ranges of their primary key. The next column divides rows that tie. */
function* rangesOf(
  db: Queryable,
  rows: string,
  [key, ...others]: readonly string[],
  within: string,
): Generator<string> {
  if (key === undefined) return yield within;
  // `quote` would end a text at a NUL.
  const literal = `iif(typeof(${key}) = 'text', '(' || quote(CAST(${key} AS BLOB)) || ' || char())', quote(${key}))`;
  for (let rest = within; ; ) {
    const end = selectValue(
      db,
      `SELECT ${literal} FROM ${rows} WHERE ${rest} ORDER BY ${key} LIMIT 1 OFFSET ${ROWS_PER_RANGE}`,
    );
    if (end === undefined) return yield rest;
    yield `${rest} AND ${key} < ${end}`;
    yield* rangesOf(db, rows, others, `${within} AND ${key} = ${end}`);
    // SQLite trusts a seek, which may go backwards in a damaged table. It tests the term with the plus for each row.
    rest = `${within} AND ${key} > ${end} AND +${key} > ${end}`;
  }
}

function keysOf(db: Queryable, index: string): Key[] {
  return selectRows<Key>(db, ["cid", "name", "coll", "key"], `pragma_index_xinfo(${quoteText(index)}, 'main')`);
}

/** The table of an index, as it is read without that index. */
function rowsOf({ owner, primaryKey }: Index): string {
  return `main.${quoteName(owner)} ${primaryKey === null ? "NOT INDEXED" : `INDEXED BY ${quoteName(primaryKey)}`}`;
}

/** Makes the query that computes each row's entry from the table, and counts those that the index lacks. */
function countMissing(db: Queryable, index: Index): (range: string) => string {
  const { condition, terms } = parseIndex(index.sql ?? "");
  const keys = keysOf(db, index.name).map(({ cid, coll, name }, at) => {
    const value = cid === ROWID ? "_rowid_" : cid === EXPRESSION ? `(${terms[at]})` : quoteName(name);
    const alias = `metalraft_key${at}`;
    return { read: `${value} AS ${alias}`, match: `${value} COLLATE ${quoteName(coll)} IS ${alias}` };
  });
  const rows = `SELECT ${keys.map(({ read }) => read)} FROM ${rowsOf(index)} WHERE (${condition})`;
  const matches = [`(${condition})`, ...keys.map(({ match }) => match)].join(" AND ");
  const entry = `SELECT 1 FROM main.${quoteName(index.owner)} INDEXED BY ${quoteName(index.name)} WHERE ${matches}`;
  return (range) => `SELECT count(*) FROM (${rows} AND ${range}) WHERE NOT EXISTS (${entry})`;
}
