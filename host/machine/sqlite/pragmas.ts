/** Pragmas belong to the connection, so a rollback does not undo them. */

import { type SqliteDatabase, selectNumber } from "./driver.js";

/** The flags that can be set inside a transaction, and that change what later statements do. */
const FLAGS = [
  "automatic_index",
  "ignore_check_constraints",
  "legacy_alter_table",
  "query_only",
  "recursive_triggers",
  "reverse_unordered_selects",
  "trusted_schema",
  "writable_schema",
];

/** @returns a function that restores the present values */
export function savePragmas(db: SqliteDatabase): () => void {
  const statements = FLAGS.map((name) => `PRAGMA ${name} = ${selectNumber(db, `PRAGMA ${name}`)}`);
  return () => void db.exec(statements.join(";"));
}
