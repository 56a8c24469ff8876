/** Pragmas and attached databases belong to the connection, so a rollback does not undo them. */

import { type SqliteDatabase, selectValue } from "./driver.js";

/** The settings of a connection that a transaction can change and that outlast it. The other pragmas are actions, or are stored in the file. */
const SETTINGS =
  `analysis_limit automatic_index busy_timeout cache_size cache_spill cell_size_check checkpoint_fullfsync count_changes
  empty_result_callbacks full_column_names fullfsync ignore_check_constraints journal_size_limit legacy_alter_table locking_mode max_page_count
  mmap_size query_only read_uncommitted recursive_triggers reverse_unordered_selects secure_delete short_column_names temp_store threads
  trusted_schema wal_autocheckpoint writable_schema`.split(/\s+/);
/** By setting, the statement that reads it. */
const READS = new Map(SETTINGS.map((name) => [name, `PRAGMA ${name}`])).set(
  "case_sensitive_like",
  "SELECT 'a' NOT LIKE 'A'",
);

/** @returns a function that restores the present settings, outside of a transaction */
export function saveSettings(db: SqliteDatabase): () => void {
  const saved = [...READS].map(([name, read]) => ({ name, read, value: selectValue(db, read) }));
  // Databases 0 and 1 are `main` and `temp`.
  const lastAttached = selectValue(db, "SELECT max(1, max(seq)) FROM pragma_database_list");
  const findAttached = () =>
    selectValue(db, `SELECT quote(name) FROM pragma_database_list WHERE seq > ${lastAttached}`);
  return () => {
    for (const { name, read, value } of saved)
      if (selectValue(db, read) !== value) db.exec(`PRAGMA ${name} = ${value}`);
    for (let name = findAttached(); name !== undefined; name = findAttached()) db.exec(`DETACH ${name}`);
  };
}
