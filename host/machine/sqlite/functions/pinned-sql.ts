/**
 * Gives the SQL of handlers their entry's clock and randomness. It installs the overrides at the first pin, and keeps the
 * triggers of stored-calls.ts in step with the schema. They change in the same transaction as the schema, so no
 * rollback can part the two once the triggers have been committed.
 *
 *   state         the connection has                                   next
 *   native        SQLite's own functions: no handler has had a pin     provisional, unpinnable
 *   provisional   the overrides. Its triggers may be missing           settled, before the next transaction
 *   settled       the overrides, and committed triggers                provisional, after a pragma or DDL outside of handlers
 *   unpinnable    SQLite's own functions, for good
 */

import type { Pin } from "../../pin.js";
import { type Executable, selectValue } from "../driver.js";
import type { Sql } from "../scope.js";
import { outline, splitScript } from "../sql-text.js";
import type { Overrides } from "./overrides.js";
import { createTriggers, dropTriggers, listTriggers, MAY_CALL_DATE } from "./stored-calls.js";

// These two match an outline.
const DEFINES = /^(CREATE|ALTER|DROP) /i;
/** In these statements, each call of a date function is a stored one. */
const ONLY_STORES = /^(CREATE (UNIQUE )?INDEX|ALTER) /i;
/** A change of `temp_store` drops all temporary triggers. */
const MAY_UNSETTLE = /\b(CREATE|ALTER|DROP|temp_store\w*)\b/i;
const ASKS_FOR_NOW =
  /'now'|\(\s*'subsec|\b(date|time|datetime|julianday|unixepoch)\(\s*\)|\bstrftime\(\s*'[^']*'\s*\)/i;
const ASKS_FOR_ANY = new RegExp(`${ASKS_FOR_NOW.source}|\\bcurrent_(date|time|timestamp)\\b|\\brandom(blob)?\\(`, "i");

const byDatabase = new WeakMap<object, PinnedSql>();

export class PinnedSql {
  #state: "native" | "provisional" | "settled" | "unpinnable" = "native";
  /** The SQL that still differs between members, until a notice has named it. */
  #gap: { readonly pattern: RegExp; readonly reason: string } | undefined;

  /** @param raw has the driver's own methods of `db` */
  constructor(
    db: object,
    private readonly raw: Executable,
    readonly overrides: Overrides,
    private readonly onGap: (message: string) => void,
  ) {
    byDatabase.set(db, this);
  }

  /** The instance of the connection that a handler has got; undefined unless that is of `sqliteStore`. */
  static of(db: object): PinnedSql | undefined {
    return byDatabase.get(db);
  }

  /** Installs the overrides, unless that has been tried. */
  install(): void {
    if (this.#state !== "native") return;
    const reason = this.overrides.install(this.raw);
    this.#state = reason === undefined ? "provisional" : "unpinnable";
    if (reason !== undefined) this.#gap = { pattern: ASKS_FOR_ANY, reason };
    else if (!this.overrides.pinsDates)
      this.#gap = { pattern: ASKS_FOR_NOW, reason: "sqliteStore has the option nativeDates" };
    if (this.#gap !== undefined)
      this.#reportGap(String(selectValue(this.raw, "SELECT group_concat(sql) FROM sqlite_master")));
  }

  /** Begins a handler, inside its transaction. */
  begin(pin: Pin): void {
    this.install();
    this.end();
    this.overrides.pin = pin;
    if (this.#state === "provisional") this.#renewTriggers();
  }

  end(): void {
    if (this.overrides.pin !== undefined) this.overrides.pin.isInUse = false;
    this.overrides.pin = undefined;
  }

  /** Commits the triggers. Call this before each transaction. */
  settle(): void {
    if (this.#state !== "provisional") return;
    this.#renewTriggers();
    this.#state = "settled";
  }

  /** Call this before each statement or script of the application. */
  note(sql: Sql): void {
    const { overrides } = this;
    overrides.beginStatement();
    if (overrides.pin !== undefined) this.#reportGap(sql.text);
    else if (sql.isStructural && this.#state === "settled" && MAY_UNSETTLE.test(sql.text)) this.#state = "provisional";
  }

  /** Runs a statement that may change the schema. */
  runStatement<Result>(text: string, call: () => Result): Result {
    return this.#affectsTriggers(text) ? this.#define(text, call) : call();
  }

  /** Runs a script that may change the schema. Its later statements need the triggers for what its earlier ones create. */
  runScript(script: string, exec: (text: string) => unknown): unknown {
    if (!this.#affectsTriggers(script)) return exec(script);
    const statements = splitScript(script).filter((text) => outline(text) !== "");
    return statements.map((text) => this.runStatement(text, () => exec(text))).at(-1);
  }

  get #needsTriggers(): boolean {
    return this.overrides.pinsDates && this.#state !== "unpinnable";
  }

  #affectsTriggers(text: string): boolean {
    if (this.overrides.pin === undefined || !this.#needsTriggers) return false;
    return MAY_CALL_DATE.test(text) || listTriggers(this.raw).length > 0;
  }

  #define<Result>(text: string, call: () => Result): Result {
    const words = outline(text);
    if (!DEFINES.test(words)) return call();
    // A trigger would keep a column from being dropped.
    dropTriggers(this.raw);
    this.overrides.isRefusing = ONLY_STORES.test(words);
    try {
      return call();
    } finally {
      this.overrides.isRefusing = false;
      // A failure may have rolled the old ones back in.
      this.#renewTriggers();
    }
  }

  #renewTriggers(): void {
    if (!this.#needsTriggers) return;
    dropTriggers(this.raw);
    createTriggers(this.raw);
  }

  #reportGap(sql: string): void {
    const found = this.#gap?.pattern.exec(sql);
    if (!found) return;
    const message =
      `the machine's SQL has ${found[0]}, which gives each member another value, because ${this.#gap?.reason}. ` +
      "Change that, or pass context.now and context.uuid() as parameters";
    this.onGap(message);
    this.#gap = undefined;
  }
}
