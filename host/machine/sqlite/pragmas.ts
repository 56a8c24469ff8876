/** Pragmas and attached databases belong to the connection, so a rollback does not undo them. */

import { type Executable, selectValue } from "./driver.js";

/** The pragmas that are settings of a connection. The others are actions, or are stored in the file. */
const SETTINGS =
  `analysis_limit automatic_index busy_timeout cache_size cache_spill cell_size_check checkpoint_fullfsync count_changes
  defer_foreign_keys empty_result_callbacks foreign_keys full_column_names fullfsync ignore_check_constraints journal_mode
  journal_size_limit legacy_alter_table locking_mode max_page_count mmap_size query_only read_uncommitted recursive_triggers
  reverse_unordered_selects secure_delete short_column_names synchronous temp_store threads trusted_schema wal_autocheckpoint
  writable_schema`.split(/\s+/);
/** For each pragma that is a setting, the statement that reads its value. */
const READS = new Map(SETTINGS.map((name) => [name, `PRAGMA ${name}`])).set(
  "case_sensitive_like",
  "SELECT 'a' NOT LIKE 'A'",
);

export class SavedSettings {
  readonly #values = new Map<string, unknown>();
  #lastAttached: unknown;

  constructor(private readonly db: Executable) {}

  /** Saves the settings that some SQL may change, or else all. A setting keeps the value that was saved first. */
  save(sql?: string): void {
    const text = sql?.toLowerCase();
    for (const [name, read] of READS)
      if (text?.includes(name) !== false && !this.#values.has(name)) this.#values.set(name, selectValue(this.db, read));
    // Databases 0 and 1 are `main` and `temp`.
    if (text?.includes("attach") !== false)
      this.#lastAttached ??= selectValue(this.db, "SELECT max(1, max(seq)) FROM pragma_database_list");
  }

  haveChanged(): boolean {
    return [...READS].some(([name, read]) => this.#hasChanged(name, read));
  }

  restorePragmas(): void {
    for (const [name, read] of READS)
      if (this.#hasChanged(name, read)) this.db.exec(`PRAGMA ${name} = ${this.#values.get(name)}`);
  }

  #hasChanged(name: string, read: string): boolean {
    const value = this.#values.get(name);
    return value !== undefined && selectValue(this.db, read) !== value;
  }

  /** Restores the pragmas, and detaches the new databases. Call this outside of a transaction. */
  restore(): void {
    const { db } = this;
    this.restorePragmas();
    if (this.#lastAttached === undefined) return;
    const findAttached = () =>
      selectValue(db, `SELECT quote(name) FROM pragma_database_list WHERE seq > ${this.#lastAttached}`);
    for (let name = findAttached(); name !== undefined; name = findAttached()) db.exec(`DETACH ${name}`);
  }
}
