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
import type { Executable } from "../driver.js";
import type { Sql } from "../scope.js";
import { outline, splitScript } from "../sql-text.js";
import type { Overrides } from "./overrides.js";
import { createTriggers, dropTriggers, listTriggers, MAY_CALL_DATE, storesKeyword } from "./stored-calls.js";
import { guardStoredTimes } from "./stored-times.js";
import { UnpinnedCalls } from "./unpinned-calls.js";

// These two match an outline.
const DEFINES = /^(CREATE|ALTER|DROP) /i;
/** In these statements, each call of a date function is a stored one. */
const ONLY_STORES = /^(CREATE (UNIQUE )?INDEX|ALTER) /i;
/** A change of `temp_store` drops all temporary triggers. */
const MAY_UNSETTLE = /\b(CREATE|ALTER|DROP|temp_store\w*)\b/i;

const byDatabase = new WeakMap<object, PinnedSql>();

export class PinnedSql {
  #state: "native" | "provisional" | "settled" | "unpinnable" = "native";
  /** `Rules.hasFaithfulSql` of the latest handler. */
  #isFaithful = false;
  /** Undefined if all functions follow the pin. */
  #unpinned: UnpinnedCalls | undefined;
  /** Whether a rollback may have changed the schema since the last transaction began. */
  #hasDefined = false;

  /** @param raw has the driver's own methods of `db` */
  constructor(
    db: object,
    private readonly raw: Executable,
    readonly overrides: Overrides,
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
    const gap = this.overrides.install(this.raw);
    this.#state = this.overrides.isInstalled ? "provisional" : "unpinnable";
    this.#unpinned = gap && new UnpinnedCalls(this.raw, gap);
  }

  /** Begins a handler, inside its transaction. */
  begin(pin: Pin): void {
    this.install();
    this.end();
    this.overrides.pin = pin;
    const { hasFaithfulSql } = pin.rules;
    if (!hasFaithfulSql) this.overrides.overrideJulianDay();
    if (hasFaithfulSql !== this.#isFaithful) {
      this.#isFaithful = hasFaithfulSql;
      this.overrides.overrideKeywords(hasFaithfulSql);
      if (this.#state === "settled") this.#state = "provisional";
    }
    if (this.#state === "provisional") this.#renewTriggers();
  }

  end(): void {
    if (this.overrides.pin !== undefined) this.overrides.pin.isInUse = false;
    this.overrides.pin = undefined;
  }

  /** Commits the triggers. Call this before each transaction. */
  settle(): void {
    if (this.#hasDefined) this.#unpinned?.forget();
    this.#hasDefined = false;
    if (this.#state !== "provisional") return;
    this.#renewTriggers();
    this.#state = "settled";
  }

  /** Call this before each statement or script of the application. */
  note(sql: Sql): void {
    const { overrides } = this;
    overrides.beginStatement();
    if (overrides.pin === undefined && sql.isStructural && this.#state === "settled" && MAY_UNSETTLE.test(sql.text))
      this.#state = "provisional";
  }

  /** @throws if the running handler must not run this statement */
  check(text: string, parameters?: readonly unknown[]): void {
    this.#refusing?.check(text, parameters);
  }

  /** Runs a statement that may change the schema. */
  runStatement<Result>(text: string, call: () => Result): Result {
    try {
      return this.compile(text, () => (this.#affectsTriggers(text) ? this.#define(text, call) : call()));
    } finally {
      this.#noteDefinition();
    }
  }

  /** Runs a call that may compile a definition. SQLite refuses to store the keywords only while they are volatile. */
  compile<Result>(text: string, call: () => Result): Result {
    if (!(this.#isFaithful && storesKeyword(text))) return call();
    try {
      this.overrides.overrideKeywords(false);
    } catch {
      // Another statement is running. SQLite reports that as a lock, which would stop the member.
      throw new RangeError("non-deterministic functions prohibited in an index or a generated column");
    }
    try {
      return call();
    } finally {
      this.overrides.overrideKeywords(true);
    }
  }

  /** Runs a script in a handler. Its later statements may need the triggers for what its earlier ones create. */
  runScript({ isStructural }: Sql, script: string, exec: (text: string) => unknown): unknown {
    const isWatched = this.#refusing?.concerns(script) === true;
    const partsOf = () => splitScript(script).filter((text) => outline(text) !== "");
    if (!isStructural) {
      for (const text of isWatched ? partsOf() : []) this.check(text);
      return exec(script);
    }
    if (!isWatched && !this.#affectsTriggers(script) && !(this.#isFaithful && storesKeyword(script))) {
      this.#noteDefinition();
      return exec(script);
    }
    const run = (text: string) => {
      this.check(text);
      return this.runStatement(text, () => exec(text));
    };
    return partsOf().map(run).at(-1);
  }

  get #refusing(): UnpinnedCalls | undefined {
    return this.overrides.pin?.rules.refusesUnpinned ? this.#unpinned : undefined;
  }

  #noteDefinition(): void {
    this.#unpinned?.forget();
    this.#hasDefined = true;
  }

  get #needsTriggers(): boolean {
    return this.overrides.pinsDates && this.#state !== "unpinnable";
  }

  get #guardsTimes(): boolean {
    return this.#isFaithful && this.overrides.sparesJulianDay;
  }

  #affectsTriggers(text: string): boolean {
    if (this.overrides.pin === undefined || !this.#needsTriggers) return false;
    return this.#guardsTimes || MAY_CALL_DATE.test(text) || listTriggers(this.raw).length > 0;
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
    createTriggers(this.raw, this.#isFaithful);
    if (this.#guardsTimes) guardStoredTimes(this.raw);
  }
}
