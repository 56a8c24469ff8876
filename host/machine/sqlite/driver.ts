/** The interface of a SQLite driver, and small queries on it. */

/** The table whose one row has the index of the last applied log entry. */
export const INDEX_TABLE = "metalraft_applied";
/** The applied index that marks a new database while it is being filled. Such a database is deleted when opened. */
export const UNFINISHED = -1;

/** The part of a connection of `better-sqlite3`, `node:sqlite` or `bun:sqlite` that the store uses. */
export interface SqliteDatabase {
  exec(sql: string): unknown;
  prepare(sql: string): { get(): unknown };
  close(): unknown;
  readonly inTransaction?: boolean;
  readonly isTransaction?: boolean;
}

export type Queryable = Pick<SqliteDatabase, "prepare">;
export type Executable = Pick<SqliteDatabase, "exec" | "prepare">;

/** A statement, with the methods that are used if the driver has them. */
export interface Statement<Row = unknown> {
  get(): unknown;
  run?(...parameters: unknown[]): unknown;
  all?(...parameters: unknown[]): unknown;
  values?(...parameters: unknown[]): unknown;
  /** Runs a statement of Bun. For better-sqlite3, which has no `values`, it is a mode. */
  raw?(...parameters: unknown[]): unknown;
  [Symbol.iterator]?(): unknown;
  iterate?(...parameters: unknown[]): IterableIterator<Row>;
  setReadBigInts?(isOn: boolean): void;
  finalize?(): void;
}

/** The columns of a row, which an option of the connection may have made an array. Empty without a row. */
export function valuesOf(row: unknown): unknown[] {
  return Object.values(row ?? {});
}

/** The first column of the first row; undefined without a row. */
export function selectValue(db: Queryable, sql: string): unknown {
  return valuesOf(db.prepare(sql).get())[0];
}

/** Some columns of all rows of a table or a subquery. They pass through JSON, so that `get` suffices and integers are numbers. */
export function selectRows<Row>(db: Queryable, columns: readonly (keyof Row & string)[], from: string): Row[] {
  const fields = columns.map((name) => `'${name}', "${name}"`);
  return JSON.parse(String(selectValue(db, `SELECT json_group_array(json_object(${fields})) FROM ${from}`)));
}

export function selectNumber(db: Queryable, sql: string): number {
  return Number(selectValue(db, sql));
}

export function hasTable(db: Queryable, name: string): boolean {
  return selectNumber(db, `SELECT count(*) FROM sqlite_master WHERE name = '${name}'`) > 0;
}

export function storedIndexOf(db: Queryable): number {
  return selectNumber(db, `SELECT coalesce(max(entry), 0) FROM ${INDEX_TABLE}`);
}
