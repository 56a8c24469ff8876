/** The rules for the code of one entry. It cannot leave the replica's transaction, or hide a failure of the disk. */

import type { MaybePromise, TransactionKind } from "../machine.js";
import { ClosedConnectionError, isOfClosedDriver, sqliteFailureOf } from "../store-errors.js";
import { watchClosedCalls } from "./closed-calls.js";
import type { Connection } from "./connection.js";
import { INDEX_TABLE, type SqliteDatabase } from "./driver.js";
import { type FullError, fromObjection } from "./exhausted-ids.js";
import { isFatalIfCaught } from "./failures.js";
import { lateStatements } from "./late-statements.js";
import { ROLLBACK } from "./nesting.js";
import { checkDrops, DROPS_TABLE, KEYS_OFF } from "./schema/foreign-keys.js";
import type { Scope, Sql } from "./scope.js";

export const BATCH_LOST = "the database has lost the transaction of a batch";
const SAVEPOINT = "SAVEPOINT metalraft_entry";
const RELEASE = "RELEASE metalraft_entry";
const UNDO = "ROLLBACK TO metalraft_entry";
const STORE_INDEX = `REPLACE INTO ${INDEX_TABLE} VALUES (1, ?)`;

export class TransactionScope implements Scope {
  /** Whether the command is undone, so that the transaction stores nothing but the entry's index. */
  isUndone = false;
  /** Whether the application has tried to turn foreign keys off, and has dropped a table. */
  wantsKeysOff = false;
  dropsTable = false;
  /** An error that the application has got, and may have caught, and that ends the entry all the same. */
  failure: unknown;
  /** The last "database or disk is full" of a statement: in this run, or in the one that this run repeats. */
  full: FullError | undefined;
  #hasBegun = false;

  /** @param hasLostEarlier asked when a statement has ended the transaction: whether earlier entries have gone with it */
  constructor(
    private readonly connection: Connection<SqliteDatabase>,
    private readonly index: number,
    private readonly kind: TransactionKind,
    private readonly hasLostEarlier: () => boolean = () => false,
  ) {}

  /** Runs the entry in a savepoint of the open transaction. */
  async execute(apply: () => MaybePromise<void>): Promise<void> {
    const { connection } = this;
    this.#enter();
    connection.scope = this;
    connection.isVerbatim = this.kind === "verbatim";
    const findClosedCall = watchClosedCalls();
    let applying: MaybePromise<void> | undefined;
    try {
      applying = apply();
      this.failure ??= findClosedCall();
      if (applying !== undefined) await applying;
    } catch (error) {
      // It may come from a statement that passes no wrapper.
      if (error !== this.full?.error) this.#noteIfFull(error);
      throw isOfClosedDriver(error) ? new ClosedConnectionError({ cause: error }) : error;
    } finally {
      // A rehearsal always returns a promise, and its migration must behave alike.
      await lateStatements(connection, applying !== undefined || this.#isMigration());
      connection.scope = undefined;
      connection.isVerbatim = false;
      connection.pinned?.end();
      connection.closeIterators();
    }
    this.failure ??= findClosedCall(connection.directory);
    if (this.failure !== undefined) throw this.failure;
    this.#rejoin();
    if (this.isUndone) this.#ifSavepoint(UNDO);
    // A command that has ended between BEGIN and COMMIT keeps nothing of that part.
    else if (this.#hasBegun && !this.#isMigration()) this.#ifSavepoint(ROLLBACK);
    // This also ends the savepoints that the application has left open.
    const isReleased = this.#ifSavepoint(RELEASE);
    if (isReleased && !this.isUndone) return;
    // Without its savepoint, the transaction is one that the application has begun.
    if (!isReleased && this.hasLostEarlier()) throw new Error(BATCH_LOST);
    connection.setReadOnly(false);
    connection.run(STORE_INDEX, this.index);
  }

  run<Result>(sql: Sql, call: () => Result, mayEnd: boolean): Result {
    if (this.failure !== undefined) throw this.failure;
    this.#hasBegun ||= sql.begins;
    let hasThrown = false;
    try {
      this.#rejoin();
      if (sql.isStructural && this.kind !== "verbatim") this.#admit(sql.text);
      return call();
    } catch (error) {
      hasThrown = true;
      const exhaustion = this.full && fromObjection(error, this.full);
      if (exhaustion !== undefined) throw exhaustion;
      if (isFatalIfCaught(this.connection.raw, error)) this.failure = error;
      this.#noteIfFull(error);
      throw error;
    } finally {
      // At once, because a driver's own `transaction()` would commit its part outside of ours.
      if ((mayEnd || hasThrown) && !this.connection.isInTransaction) this.#checkLoss();
    }
  }

  #noteIfFull(error: unknown): void {
    if (sqliteFailureOf(error) === "FULL")
      this.full = { error: error as Error, hasEndedTransaction: !this.connection.isInTransaction };
  }

  #isMigration(): boolean {
    return this.kind === "migration" || this.kind === "rehearsal";
  }

  #admit(text: string): void {
    this.wantsKeysOff ||= KEYS_OFF.test(text);
    this.dropsTable ||= DROPS_TABLE.test(text);
    if (this.wantsKeysOff) checkDrops(this.connection.raw, text);
  }

  /** Opens the savepoint and stores the index, so each command finds `last_insert_rowid()` and `changes()` at 1. */
  #enter(): void {
    this.connection.run(SAVEPOINT);
    this.connection.run(STORE_INDEX, this.index);
    if (this.kind !== "rehearsal") this.connection.ownIndex = this.index;
  }

  /** Begins a transaction again after a statement with ON CONFLICT ROLLBACK has ended it, as the command may go on. */
  #rejoin(): void {
    const { connection } = this;
    if (connection.isInTransaction) return;
    if (this.#isMigration()) throw new Error("a statement has rolled the migration back");
    this.#checkLoss();
    if (this.failure !== undefined) throw this.failure;
    connection.closeIterators();
    connection.begin();
    this.#enter();
  }

  /** Fails the entry if earlier entries of its batch were lost. A transaction that never commits takes its writes. */
  #checkLoss(): void {
    this.connection.closeIterators();
    if (!this.hasLostEarlier()) return;
    this.failure = new Error(BATCH_LOST);
    this.connection.run("BEGIN");
  }

  /** Runs a statement on a savepoint. Returns false if that savepoint does not exist. */
  #ifSavepoint(sql: string): boolean {
    try {
      this.connection.run(sql);
      return true;
    } catch (error) {
      if (!String(error).includes("no such savepoint")) throw error;
      return false;
    }
  }
}
