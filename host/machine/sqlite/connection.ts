/**
 * A connection that the application's code gets. Its methods and statements are wrapped, so that this code cannot leave the replica's
 * transaction, keep an iterator open beyond it, or hide a failure of the disk.
 */

import type { MaybePromise, TransactionKind } from "../machine.js";
import { hasTable, type SqliteDatabase, type Statement } from "./driver.js";
import { isFatalIfCaught } from "./failures.js";
import { checkDrops, checkForeignKeys, hasForeignKeys, KEYS_OFF } from "./foreign-keys.js";
import { BEGIN, COMMIT, nest, ROLLBACK, VACUUM_TABLE } from "./nesting.js";
import { saveSettings } from "./pragmas.js";

export const INDEX_TABLE = "metalraft_applied";
const STORE_INDEX = `REPLACE INTO ${INDEX_TABLE} VALUES (1, ?)`;
/** Marks a statement whose methods are wrapped. A `prepare` with a cache returns it again. */
const WRAPPED = Symbol("wrapped");

export class Connection<Database extends SqliteDatabase> {
  /** That of the next transaction. */
  kind: TransactionKind = "command";
  readonly #exec: (sql: string, ...rest: unknown[]) => unknown;
  readonly #prepare: (sql: string, ...rest: unknown[]) => Statement;
  /** The statements around each command. */
  readonly #prepared = new Map<string, Statement>();
  readonly #iterators: Iterator<unknown>[] = [];
  /** The index of the transaction, while the application's code runs in it. */
  #index: number | undefined;
  /** Undefined if the application may have changed the pragma. */
  #isReadOnly: boolean | undefined = false;
  /** Stays set, because a prepared statement may run again. */
  #hasSeenVacuum = false;
  /** Whether the application has run BEGIN, and has tried to turn foreign keys off, in this transaction. */
  #hasBegun = false;
  #wantsKeysOff = false;
  /** A failure of this member that the application has got in this transaction, and may have caught. */
  #failure: unknown;

  constructor(readonly db: Database) {
    this.#prepare = db.prepare.bind(db);
    this.#exec = db.exec.bind(db);
    db.exec = (sql, ...rest) => this.#guard(() => this.#exec(this.#admitScript(sql), ...rest));
    db.prepare = (sql, ...rest) => {
      // Also in a query: a command may take the statement from a cache.
      const nested = this.#admit(sql);
      const statement = this.#guard(() => this.#prepare(nested, ...rest));
      if (WRAPPED in statement) return statement;
      this.#track(statement);
      return nested === sql ? statement : this.#trackSavepoint(statement, nested);
    };
    // The `pragma` of better-sqlite3 uses neither.
    const pragma: unknown = Reflect.get(db, "pragma");
    if (typeof pragma === "function")
      Reflect.set(db, "pragma", (sql: string, ...rest: unknown[]) => pragma.call(db, this.#admit(sql), ...rest));
  }

  get hasIterators(): boolean {
    return this.#iterators.length > 0;
  }

  /**
   * Opens another connection of the same driver, and also tracks the statements that `connect` prepares. No driver lists its statements,
   * so the `prepare` of its class is wrapped during this synchronous call.
   */
  openSibling(connect: () => Database): Connection<Database> {
    const prototype: Partial<SqliteDatabase> = Object.getPrototypeOf(this.db) ?? {};
    const { prepare } = prototype;
    if (prepare === undefined) return new Connection(connect());
    let prepared: [unknown, Statement][] | undefined = [];
    Reflect.set(prototype, "prepare", function (this: unknown, ...args: [string]) {
      const statement = prepare.apply(this, args);
      prepared?.push([this, statement]);
      return statement;
    });
    try {
      const sibling = new Connection(connect());
      for (const [db, statement] of prepared) if (db === sibling.db) sibling.#track(statement);
      return sibling;
    } finally {
      // The sibling has bound the wrapper, which must collect no more.
      prepared = undefined;
      Reflect.set(prototype, "prepare", prepare);
    }
  }

  /** Changes the pragma only if necessary, because SQLite then compiles all statements again. */
  setReadOnly(isReadOnly: boolean): void {
    this.closeIterators();
    if (isReadOnly !== this.#isReadOnly) this.#exec(`PRAGMA query_only = ${Number(isReadOnly)}`);
    this.#isReadOnly = isReadOnly;
  }

  async transaction(index: number, apply: () => MaybePromise<void>): Promise<void> {
    this.setReadOnly(false);
    const restoreSettings = this.#isMigrating ? saveSettings(this.db) : undefined;
    const suspendsKeys = this.#isMigrating && hasForeignKeys(this.db);
    if (suspendsKeys) this.#exec("PRAGMA foreign_keys = OFF");
    try {
      this.#begin(index);
      this.#index = index;
      const applying = apply();
      if (applying !== undefined) await applying;
      if (this.#failure !== undefined) throw this.#failure;
      this.closeIterators();
      this.#rejoin(index);
      if (this.#hasBegun && !this.#isMigrating) this.#undoUncommitted();
      if (suspendsKeys) checkForeignKeys(this.db);
      if (this.kind !== "rehearsal") this.#run("COMMIT");
    } finally {
      this.#index = undefined;
      this.#failure = undefined;
      this.#hasBegun = false;
      this.#wantsKeysOff = false;
      this.kind = "command";
      this.reset();
      restoreSettings?.();
      if (suspendsKeys) this.#exec("PRAGMA foreign_keys = ON");
    }
    if (this.#hasSeenVacuum) this.vacuumIfDue();
  }

  /** VACUUM may change rowids, so all members do it before the same command, also after a crash. */
  vacuumIfDue(): void {
    if (hasTable(this.db, VACUUM_TABLE)) this.#exec(`VACUUM; DROP TABLE ${VACUUM_TABLE}`);
  }

  /** Ends the iterators and the transaction that are still open. */
  reset(): void {
    this.closeIterators();
    if (this.#isInTransaction()) this.#exec("ROLLBACK");
  }

  closeIterators(): void {
    while (this.hasIterators) this.#iterators.pop()?.return?.();
  }

  close(): void {
    this.closeIterators();
    this.db.close();
  }

  get #isMigrating(): boolean {
    return this.kind === "migration" || this.kind === "rehearsal";
  }

  /** The index comes first, so every command finds `last_insert_rowid()` and `changes()` at 1. */
  #begin(index: number): void {
    this.#run("BEGIN IMMEDIATE");
    this.#run(STORE_INDEX, index);
  }

  #run(sql: string, ...parameters: number[]): void {
    const statement = this.#prepared.get(sql) ?? this.#prepare(sql);
    this.#prepared.set(sql, statement);
    if (statement.run === undefined) this.#exec(sql.replace("?", parameters.join()));
    else statement.run(...parameters);
  }

  /** A statement with the conflict resolution ROLLBACK ends the transaction, and the command may go on. */
  #rejoin(index: number): void {
    if (this.#isInTransaction()) return;
    if (this.#isMigrating) throw new Error("a statement has rolled the migration back");
    this.closeIterators();
    this.#begin(index);
  }

  #isInTransaction(): boolean {
    const reported = this.db.inTransaction ?? this.db.isTransaction;
    if (reported !== undefined) return reported;
    try {
      this.#exec("BEGIN; ROLLBACK");
      return false;
    } catch {
      return true;
    }
  }

  /** A command that has ended between BEGIN and COMMIT keeps nothing of that part. */
  #undoUncommitted(): void {
    try {
      this.#exec(ROLLBACK);
    } catch (error) {
      if (!String(error).includes("no such savepoint")) throw error;
    }
  }

  /** Runs a call of the application. */
  #guard<Result>(call: () => Result): Result {
    if (this.#index === undefined) return call();
    if (this.#failure !== undefined) throw this.#failure;
    try {
      this.#rejoin(this.#index);
      return call();
    } catch (error) {
      if (isFatalIfCaught({ prepare: this.#prepare }, error)) this.#failure = error;
      throw error;
    }
  }

  #admit(sql: string): string {
    if (/query_only/i.test(sql)) this.#isReadOnly = undefined;
    if (this.kind === "verbatim") return sql;
    this.#wantsKeysOff ||= this.#index !== undefined && KEYS_OFF.test(sql);
    if (this.#wantsKeysOff) checkDrops(this.db, sql);
    const nested = nest(sql);
    this.#hasSeenVacuum ||= nested !== sql && nested.includes(VACUUM_TABLE);
    return nested;
  }

  #admitScript(sql: string): string {
    const nested = this.#admit(sql);
    if (nested === sql || this.#index === undefined) return sql;
    this.#hasBegun ||= nested.includes(BEGIN);
    return nested.replaceAll(ROLLBACK, `${ROLLBACK}; ${COMMIT}`);
  }

  #track(statement: Statement & { [WRAPPED]?: true }): void {
    statement[WRAPPED] = true;
    const { all, get, iterate, run } = statement;
    statement.get = (...parameters) => this.#guard(() => get.apply(statement, parameters));
    if (all) statement.all = (...parameters) => this.#guard(() => all.apply(statement, parameters));
    if (run) statement.run = (...parameters) => this.#guard(() => run.apply(statement, parameters));
    if (iterate) statement.iterate = (...parameters) => this.#trackIterator(iterate.apply(statement, parameters));
  }

  #trackIterator(iterator: IterableIterator<unknown>): IterableIterator<unknown> {
    const next = iterator.next.bind(iterator);
    if (this.#index !== undefined) Reflect.set(iterator, "next", () => this.#guard(next));
    this.#iterators.push(iterator);
    return iterator;
  }

  /** Does for a prepared statement what {@link #admitScript} does for a script. */
  #trackSavepoint(statement: Statement, sql: string): Statement {
    for (const name of ["run", "get", "all"] as const) {
      const call = statement[name];
      statement[name] = () => {
        const result = call?.();
        this.#hasBegun ||= sql.startsWith(BEGIN);
        if (sql.startsWith(ROLLBACK)) this.#exec(COMMIT);
        return result;
      };
    }
    return statement;
  }
}
