/** With foreign keys, DROP TABLE deletes the rows that refer to the table. The pragma that turns them off has no effect inside a transaction. */

import { describeError } from "../../../base/fs-errors.js";
import { isStoreFailure } from "../../store-errors.js";
import { type Queryable, selectNumber, selectValue } from "../driver.js";
import { outline, splitScript } from "../sql-text.js";

export const KEYS_OFF = /\bforeign_keys\s*[=(]\s*['"]?(OFF|FALSE|NO|0)\b/i;
/** Matches SQL that may drop a table. A comment after DROP counts, because it may hide the word TABLE. */
export const DROPS_TABLE = /\bDROP\s*(TABLE\b|--|\/\*)/i;
const DROP_TABLE = /\bDROP\s+TABLE\s+(?:IF\s+EXISTS\s+)?["'`[]?(\w+)/gi;
/** Matches the outline of a statement that only adds to the schema, or drops something that holds no rows. */
const SCHEMA_ONLY = /^(CREATE |DROP (INDEX|VIEW|TRIGGER) |ALTER TABLE \S+ ADD |SELECT 1$|$)/i;
/** Matches those among them that fill a table or a foreign key all the same. */
const FILLS = /^CREATE (\w+ )?TABLE .* AS |^ALTER (?=.* REFERENCES ).* (DEFAULT|AS)\b/i;
/** The hint in a command's error. That error is part of a recorded outcome, so this text must never change. */
export const REBUILD_HINT = "rebuild the table in migrate()";

export function requiresKeysOff(sql: string): boolean {
  return DROPS_TABLE.test(sql) || KEYS_OFF.test(sql);
}

/** Whether a script may copy or change rows. Any other script makes no orphan, and no cascade affects its result. */
export function usesRows(sql: string): boolean {
  return splitScript(sql)
    .map(outline)
    .some((words) => !SCHEMA_ONLY.test(words) || FILLS.test(words));
}

export function isAboutKeys(error: unknown): boolean {
  return !isStoreFailure(error) && /foreign key|REFERENCES column/i.test(describeError(error));
}

export function hasForeignKeys(db: Queryable): boolean {
  return selectNumber(db, "PRAGMA foreign_keys") === 1;
}

/** For SQL that relies on {@link KEYS_OFF}: refuses it if it drops a table with rows, whose deletion would change another table. */
export function checkDrops(db: Queryable, sql: string): void {
  for (const [, table] of sql.matchAll(DROP_TABLE)) {
    const child = selectValue(
      db,
      `SELECT child.name FROM sqlite_master parent, sqlite_master child, pragma_foreign_key_list(child.name) link
       WHERE parent.name = '${table}' COLLATE NOCASE AND link."table" = parent.name COLLATE NOCASE
         AND link.on_delete NOT IN ('NO ACTION', 'RESTRICT') ORDER BY 1`,
    );
    if (child === undefined || !hasForeignKeys(db) || selectValue(db, `SELECT 1 FROM "${table}"`) === undefined)
      continue;
    throw new Error(
      `DROP TABLE ${table} would change the rows of ${child}, because only a migration can turn foreign keys off: ` +
        REBUILD_HINT,
    );
  }
}
