/**
 * A connection that the application's code gets. Its `exec` and `prepare` are wrapped, so that this code can neither leave the replica's
 * transaction nor keep an iterator open beyond it.
 */

import type { MaybePromise, TransactionKind } from "../machine.js";
import { hasTable, type SqliteDatabase, type Statement, selectNumber } from "./driver.js";
import { nest, VACUUM_TABLE } from "./nesting.js";
import { savePragmas } from "./pragmas.js";

export const INDEX_TABLE = "metalraft_applied";
const STORE_INDEX = `REPLACE INTO ${INDEX_TABLE} VALUES (1, ?)`;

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
  #isReadOnly = false;
  /** Stays set, because a prepared statement may run again. */
  #hasSeenVacuum = false;

  constructor(readonly db: Database) {
    this.#prepare = db.prepare.bind(db);
    this.#exec = db.exec.bind(db);
    db.exec = (sql, ...rest) => this.#exec(this.#admit(sql), ...rest);
    db.prepare = (sql, ...rest) => this.#track(this.#prepare(this.#admit(sql), ...rest));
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
    const restorePragmas = this.#isMigrating ? savePragmas(this.db) : undefined;
    // With foreign keys, DROP TABLE deletes the rows that refer to the table. The pragma has no effect inside a transaction.
    const suspendsKeys = this.#isMigrating && selectNumber(this.db, "PRAGMA foreign_keys") === 1;
    if (suspendsKeys) this.#exec("PRAGMA foreign_keys = OFF");
    try {
      this.#begin(index);
      this.#index = index;
      await apply();
      this.closeIterators();
      this.#rejoin(index);
      if (suspendsKeys) this.#checkForeignKeys();
      if (this.kind !== "rehearsal") this.#run("COMMIT");
    } finally {
      this.#index = undefined;
      this.kind = "command";
      this.reset();
      restorePragmas?.();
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

  #admit(sql: string): string {
    if (this.#index === undefined) return sql;
    this.#rejoin(this.#index);
    const nested = this.kind === "verbatim" ? sql : nest(sql);
    this.#hasSeenVacuum ||= nested !== sql && nested.includes(VACUUM_TABLE);
    return nested;
  }

  #track(statement: Statement): Statement {
    const { iterate } = statement;
    if (iterate === undefined) return statement;
    statement.iterate = (...parameters) => {
      const iterator = iterate.apply(statement, parameters);
      this.#iterators.push(iterator);
      return iterator;
    };
    return statement;
  }

  #checkForeignKeys(): void {
    const row = this.db.prepare("PRAGMA foreign_key_check").get() as { table: string; parent: string } | undefined;
    if (row) throw new Error(`FOREIGN KEY constraint failed: a row of ${row.table} refers to no row of ${row.parent}`);
  }
}
