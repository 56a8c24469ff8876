/**
 * An orphan is a row whose foreign key refers to no row. A migration must add none, but an adopted database may have
 * some already. Orphans are told apart by the key that they refer to, because a rebuild of their table changes their
 * rowids.
 */

import { isStoreFailure } from "../../store-errors.js";
import { type Queryable, selectNumber, selectRows, selectValue } from "../driver.js";
import { quoteName, quoteText } from "../sql-text.js";

/** The rows of one table that refer to the same missing row. */
export interface Orphans {
  readonly table: string;
  readonly parent: string;
  /** The missing key; null in a table WITHOUT ROWID, whose orphans SQLite only counts. */
  readonly key: string | null;
  readonly count: number;
  /** Whether the foreign key has an action, such as ON DELETE CASCADE, that might have prevented the orphans. */
  readonly hasAction: boolean;
}

/** Orphans between two scripts. */
export interface LeftOrphans extends Orphans {
  readonly hasParentTable: boolean;
  /** Runs a script. Returns whether it has removed all new orphans, and has left their parent tables' keys alone. */
  areRemovedBy(run: () => void): boolean;
}

type KeyColumn = Record<"table" | "from" | "on_update" | "on_delete", string>;

const HINT =
  "Foreign keys are off in a migration that drops a table or turns them off, so ON DELETE and ON UPDATE do nothing: " +
  "change the dependent rows yourself";

/** The error for rows that refer to a missing row. `script` is the number of the script at fault; 0 if unknown. */
export function orphanError({ hasAction, parent, table }: Orphans, needsKeysOff: boolean, script: number): Error {
  const message = `FOREIGN KEY constraint failed: a row of ${table} refers to no row of ${parent}`;
  return new Error(
    `${message}${script ? ` (in migration ${script})` : ""}${hasAction && needsKeysOff ? `. ${HINT}` : ""}`,
  );
}

/** Remembers the rows that violate a foreign key when it is constructed, to find new ones later. */
export class OrphanCheck {
  readonly #tables: readonly string[];

  constructor(
    private readonly db: Queryable,
    private readonly orphans: readonly Orphans[] = findAll(db),
  ) {
    this.#tables = tablesOf(db);
  }

  /** A check as of now that needs no scan, because no row or key has changed since this one. */
  withNewTables(): OrphanCheck {
    return new OrphanCheck(this.db, this.orphans);
  }

  /** The first orphans that this check has, and an earlier one has not. */
  findLeftSince(earlier: OrphanCheck): LeftOrphans | undefined {
    const orphans = earlier.findNew(this);
    const areRemovedBy = (run: () => void) => {
      try {
        const keys = this.#readParentKeys(earlier);
        run();
        return earlier.findNew() === undefined && this.#readParentKeys(earlier) === keys;
      } catch (error) {
        if (isStoreFailure(error)) throw error;
        return false;
      }
    };
    return orphans && { ...orphans, hasParentTable: this.#hasTable(orphans.parent), areRemovedBy };
  }

  #hasTable(name: string): boolean {
    return this.#tables.some((table) => table.toLowerCase() === name.toLowerCase());
  }

  /**
   * The keys that the parent tables of the orphans have now. Leaves out tables that were created since `earlier`,
   * unless one may be renamed.
   */
  #readParentKeys(earlier: OrphanCheck): string {
    const mayBeRenamed = earlier.#tables.some((table) => !this.#hasTable(table));
    const parents = new Set(this.orphans.map(({ parent }) => parent));
    const watched = [...parents].filter((parent) => mayBeRenamed || earlier.#hasTable(parent));
    return JSON.stringify(watched.map((parent) => keysOf(this.db, parent)));
  }

  /**
   * The first rows that violate a foreign key now, and did not before.
   * @param now a check that has just been constructed. It saves a search, and tolerates a "foreign key mismatch"
   */
  findNew(now?: OrphanCheck): Orphans | undefined {
    if (now ? now.orphans.length === 0 : isFreeOfOrphans(this.db)) return undefined;
    const tables = tablesOf(this.db);
    const kept = new Set(tables.filter((name) => this.#tables.includes(name)).map((name) => name.toLowerCase()));
    // A table that has gone may have been renamed to any new table.
    const nameOf = (name: string) => (kept.has(name.toLowerCase()) ? name.toLowerCase() : "");
    const allowed = new Map<string, number>();
    const add = ({ key, parent, table }: Orphans, count: number) => {
      const identity = JSON.stringify([nameOf(table), nameOf(parent), key]);
      const sum = (allowed.get(identity) ?? 0) + count;
      allowed.set(identity, sum);
      return sum;
    };
    for (const orphans of this.orphans) add(orphans, orphans.count);
    for (const table of tables) {
      const found = now ? now.orphans.filter((each) => each.table === table) : orphansOf(this.db, table);
      for (const orphans of found) if (add(orphans, -orphans.count) < 0) return orphans;
    }
    return undefined;
  }
}

function findAll(db: Queryable): Orphans[] {
  return (isFreeOfOrphans(db) ? [] : tablesOf(db)).flatMap((table) => {
    try {
      return orphansOf(db, table);
    } catch (error) {
      // The migration may be about to repair a "foreign key mismatch".
      if (isStoreFailure(error)) throw error;
      return [];
    }
  });
}

/** Whether no row violates a foreign key. It is one statement, as a new database is checked after each script. */
function isFreeOfOrphans(db: Queryable): boolean {
  try {
    return selectValue(db, "SELECT 1 FROM pragma_foreign_key_check") === undefined;
  } catch (error) {
    if (isStoreFailure(error)) throw error;
    return false;
  }
}

function tablesOf(db: Queryable): string[] {
  return selectRows<{ name: string }>(db, ["name"], "sqlite_master WHERE type = 'table'").map(({ name }) => name);
}

/** As one text, the values of a table's primary key, and of any column with a name that a foreign key refers to. */
function keysOf(db: Queryable, table: string): unknown {
  const targets = 'SELECT "to" FROM sqlite_master child, pragma_foreign_key_list(child.name)';
  const from = `pragma_table_xinfo(${quoteText(table)}) WHERE pk OR name COLLATE NOCASE IN (${targets})`;
  const values = selectRows<{ name: string }>(db, ["name"], from).map(({ name }) => `quote(${quoteName(name)})`);
  return selectValue(db, `SELECT group_concat(${values.join(" || ',' || ")}) FROM main.${quoteName(table)}`);
}

function orphansOf(db: Queryable, table: string): Orphans[] {
  const name = quoteText(table);
  const check = `pragma_foreign_key_check(${name}, 'main')`;
  return selectRows<{ fkid: number }>(db, ["fkid"], `(SELECT DISTINCT fkid FROM ${check})`).flatMap(({ fkid }) => {
    const columns = selectRows<KeyColumn>(
      db,
      ["table", "from", "on_update", "on_delete"],
      `pragma_foreign_key_list(${name}, 'main') WHERE id = ${fkid}`,
    );
    const [{ table: parent, on_delete, on_update }] = columns as [KeyColumn];
    const hasAction = /CASCADE|SET/.test(on_delete + on_update);
    const hasRowid = selectNumber(db, `SELECT wr FROM pragma_table_list(${name})`) === 0;
    const values = columns.map(({ from }) => `hex(child.${quoteName(from)})`).join(" || ',' || ");
    const lookup = hasRowid
      ? `SELECT ${values} FROM main.${quoteName(table)} child WHERE child._rowid_ = found.rowid`
      : "NULL";
    return selectRows<Pick<Orphans, "key" | "count">>(
      db,
      ["key", "count"],
      `(SELECT (${lookup}) AS key, count(*) AS count FROM ${check} found WHERE fkid = ${fkid} GROUP BY 1)`,
    ).map(({ count, key }) => ({ table, parent, key, count, hasAction }));
  });
}
