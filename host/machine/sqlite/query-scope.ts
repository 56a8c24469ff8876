/**
 * The rules for one query, which must leave nothing that a command could see. `query_only` refuses all writes. It is lifted for a
 * statement that writes only to the query's own temporary tables. Those tables and the query's pragmas end with the query.
 */

import { isError } from "../../base/realms.js";
import { sqliteFailureOf } from "../store-errors.js";
import { type Executable, selectNumber, selectValue } from "./driver.js";
import { SavedSettings } from "./pragmas.js";
import type { Scope, Sql } from "./scope.js";
import { nameOf, outline, quoteName, quoteText } from "./sql-text.js";

// These match an outline. A temporary trigger is refused, because it could write to any table.
const CREATES_TEMPORARY =
  /^CREATE (TEMP(ORARY)? (TABLE|VIEW) |(VIRTUAL TABLE|TABLE|VIEW)( IF NOT EXISTS)? "?temp"? \. )/i;
const WRITES = [
  "(?:WITH .*?)?(?<![^ ])(?:(?:INSERT(?: OR \\w+)?|REPLACE) INTO|UPDATE(?: OR \\w+)?|DELETE FROM)",
  "DROP (?:TABLE|VIEW|INDEX)(?: IF EXISTS)?",
  "ALTER TABLE",
  'CREATE (?:UNIQUE )?INDEX (?:IF NOT EXISTS )?(?:"?temp"? \\. )?[^ ]+ ON',
];
const TARGET = new RegExp(`^(?:${WRITES.join("|")}) (?:([^ ]+) \\. )?([^ ]+)`, "is");
const HINT = ": a query may write only to temporary tables that it creates itself. Use a command";

interface ReadOnlyConnection {
  readonly raw: Executable;
  setReadOnly(isReadOnly: boolean): void;
  allowingWrites<Result>(call: () => Result): Result;
}

export class QueryScope implements Scope {
  #settings: SavedSettings | undefined;
  /** The rowid of the last temporary object from before the query. Undefined until the query creates one. */
  #lastEarlier: number | undefined;

  constructor(private readonly connection: ReadOnlyConnection) {}

  run<Result>(sql: Sql, call: () => Result): Result {
    try {
      return this.#run(sql, call);
    } catch (error) {
      if (isError(error) && sqliteFailureOf(error) === "READONLY") error.message += HINT;
      throw error;
    }
  }

  /** Drops the query's temporary tables, and restores its pragmas. Call this outside of a transaction. */
  end(): void {
    if (this.#lastEarlier !== undefined) this.connection.allowingWrites(() => this.#dropTables());
    this.#settings?.restore();
  }

  #run<Result>(sql: Sql, call: () => Result): Result {
    const { connection } = this;
    if (!sql.isStructural && this.#lastEarlier === undefined) return call();
    const words = outline(sql.text);
    if (/^(EXPLAIN |PRAGMA |ATTACH\b)/i.test(words)) {
      this.#settings ??= new SavedSettings(connection.raw);
      this.#settings.save(words);
    }
    if (CREATES_TEMPORARY.test(words))
      this.#lastEarlier ??= selectNumber(connection.raw, "SELECT coalesce(max(rowid), 0) FROM sqlite_temp_master");
    else if (!this.#writesOwnTable(words)) return this.#stayingReadOnly(call);
    return connection.allowingWrites(call);
  }

  /** Runs a statement, and then turns `query_only` on again, because the statement may have turned it off. */
  #stayingReadOnly<Result>(call: () => Result): Result {
    try {
      return call();
    } finally {
      this.connection.setReadOnly(true);
    }
  }

  #writesOwnTable(words: string): boolean {
    const [, schema = "temp", table] = TARGET.exec(words) ?? [];
    if (this.#lastEarlier === undefined || table === undefined || nameOf(schema).toLowerCase() !== "temp") return false;
    // SQLite looks for a name without a schema among the temporary tables first.
    return this.#findOwn(`name = ${quoteText(nameOf(table))} COLLATE NOCASE AND ${kindsFor(words)}`) !== undefined;
  }

  #dropTables(): void {
    const { raw } = this.connection;
    const next = () => this.#findOwn("type <> 'index' AND name NOT GLOB 'sqlite_*'");
    // The tables may refer to each other.
    raw.exec("BEGIN; PRAGMA defer_foreign_keys = ON");
    for (let own = next(); own !== undefined; own = next()) raw.exec(`DROP ${own.type} temp.${quoteName(own.name)}`);
    raw.exec("COMMIT");
  }

  #findOwn(condition: string): { readonly type: string; readonly name: string } | undefined {
    const own = `FROM sqlite_temp_master WHERE rowid > ${this.#lastEarlier} AND ${condition} ORDER BY rowid`;
    const found = selectValue(this.connection.raw, `SELECT json_object('type', type, 'name', name) ${own}`);
    return found === undefined ? undefined : JSON.parse(String(found));
  }
}

/** The SQL condition for the kind of object that a statement names: an index may share its name with a table. */
function kindsFor(words: string): string {
  return /^DROP INDEX /i.test(words) ? "type = 'index'" : "type <> 'index'";
}
