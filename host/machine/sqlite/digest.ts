/**
 * The built-in digest of a SQLite machine: for each table, its name and the sum of its rows' hashes. A sum does not depend on the order of
 * the rows, so SQLite never has to sort. Members compare it across drivers and releases of SQLite, so it is a format.
 */

import { Hasher } from "../equality.js";
import { isStoreFailure } from "../store-errors.js";
import { type Queryable, type Statement, selectRows } from "./driver.js";
import { quoteName, quoteText } from "./sql-text.js";

/** The tables in which common migrators record each member's own time of a migration. They are never compared. */
export const MIGRATORS_TABLES = [
  "__drizzle_migrations",
  "_prisma_migrations",
  "knex_migrations",
  "kysely_migration",
  "mikro_orm_migrations",
];

/** The number of 32-bit words that are hashed between two pauses. */
const WORDS_PER_STEP = 1 << 12;
/** An empty piece, which adds nothing to the digest, and lets other work run. */
const PAUSE = new Uint8Array(0);
/**
 * The query that lists the tables to hash. A virtual table is read through its module, because the layout of its shadow
 * tables depends on SQLite's release. A virtual table without shadow tables, such as `dbstat`, stores nothing in the
 * database.
 */
const TABLES = `WITH listed AS (SELECT * FROM pragma_table_list WHERE schema = 'main')
  SELECT name, type, wr FROM listed t WHERE name NOT GLOB 'sqlite_*' AND name NOT GLOB 'metalraft_*'
    AND (type = 'table' OR type = 'virtual' AND EXISTS (SELECT 1 FROM listed s WHERE s.type = 'shadow' AND instr(s.name, t.name || '_') = 1))
  ORDER BY name`;

interface Table {
  readonly name: string;
  readonly type: "table" | "virtual";
  /** 1 if the table is WITHOUT ROWID. */
  readonly wr: number;
}

/** Yields the digest of all tables, other than those in `except`, whose names are in lower case. */
export function* digestTables(db: Queryable, except: readonly string[]): Generator<unknown> {
  yield PAUSE;
  for (const table of selectRows<Table>(db, ["name", "type", "wr"], `(${TABLES})`)) {
    if (except.includes(table.name.toLowerCase())) continue;
    yield table.name;
    try {
      yield* digestRows(db.prepare(selectAll(db, table)));
    } catch (error) {
      // Some full-text indexes without content cannot be scanned.
      if (table.type !== "virtual" || isStoreFailure(error)) throw error;
    }
  }
}

function* digestRows(statement: Statement<object>): Generator<unknown> {
  const rows = statement.iterate?.() ?? (statement.all?.() as object[] | undefined);
  if (rows === undefined)
    throw new TypeError("a digest needs a SQLite driver whose statements have iterate() or all()");
  const sum = { low: 0, high: 0 };
  let words = 0;
  for (const row of rows) {
    const hash = new Hasher();
    for (const value of Object.values(row)) {
      if (ArrayBuffer.isView(value)) hash.bytes(value as Uint8Array);
      else hash.primitive(value);
    }
    // The last value is mixed as well as the others, so that two changes do not cancel out in the sum.
    hash.primitive(null);
    sum.low = (sum.low + hash.low) | 0;
    sum.high = (sum.high + hash.high) | 0;
    words += hash.words;
    if (words < WORDS_PER_STEP) continue;
    words = 0;
    yield PAUSE;
  }
  yield sum;
}

function selectAll(db: Queryable, { name, wr }: Table): string {
  const columns = selectRows<{ name: string }>(db, ["name"], `pragma_table_info(${quoteText(name)}, 'main')`);
  const values = [...(wr === 1 ? [] : ["_rowid_"]), ...columns.map((column) => quoteName(column.name))];
  return `SELECT ${values.map((value, at) => `${lossless(value)} AS c${at}`)} FROM main.${quoteName(name)}`;
}

/**
 * SQL that reads a column exactly: drivers round or refuse integers above 53 bits, and some end a text at a NUL. All
 * zeros read alike, because SQLite 3.55 stores -0.0 where earlier releases store 0 or 0.0.
 */
function lossless(column: string): string {
  return `CASE typeof(${column}) WHEN 'integer' THEN 'i' || ${column} WHEN 'real' THEN iif(${column} = 0, 'i0', ${column})
    WHEN 'text' THEN iif(instr(${column}, char(0)), 'x' || hex(${column}), 't' || ${column}) ELSE ${column} END`;
}
