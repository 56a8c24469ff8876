/**
 * The transactions of a connection. The entries of a batch share one, with a savepoint each, as long as no command can tell that from a
 * transaction of its own. Members cut their batches differently, so no outcome may depend on them:
 *
 *   a commit has effects of its own   deferred constraints, virtual tables, attached databases: such a database never shares
 *   an entry may have changed that    it has run a pragma, or changed the schema: it is committed at once, and the sharing ends
 *   an entry fails, or rolls back     all uncommitted entries are rolled back, and run again with a transaction each
 *
 * No outcome has left the member before the batch has ended.
 */

import type { MaybePromise, TransactionKind } from "../machine.js";
import type { Connection } from "./connection.js";
import { type SqliteDatabase, selectNumber, storedIndexOf } from "./driver.js";
import { type FullError, withIdChecks } from "./exhausted-ids.js";
import { migrate } from "./schema/migration.js";
import { runningScripts, type Scripts } from "./schema/scripts.js";
import { BATCH_LOST, TransactionScope } from "./transaction-scope.js";

/** A query that counts what keeps entries from sharing a transaction. With ROLLBACK, commands would run twice. */
const OBSTACLES = `SELECT (SELECT count(*) FROM pragma_database_list WHERE seq > 1) + count(*)
  FROM (SELECT sql FROM sqlite_master UNION ALL SELECT sql FROM sqlite_temp_master)
  WHERE instr(upper(sql), 'DEFERRED') OR instr(upper(sql), 'ROLLBACK') OR upper(sql) GLOB 'CREATE VIRTUAL *'`;

export interface Step {
  readonly index: number;
  readonly apply: () => MaybePromise<void>;
}

/** Whether entries may share a transaction, as of the last look at the schema. It holds until a counter changes. */
interface SharingCheck {
  readonly allowsSharing: boolean;
  readonly structuralCalls: number;
  readonly schemaVersion: number;
}

export class Transactions {
  /** The kind of the next transaction. */
  kind: TransactionKind = "command";
  #isSharing = false;
  /** Entries that have run, and are not committed. While there are any, a transaction must be open. */
  #uncommitted: Step[] = [];
  #sharingCheck: SharingCheck | undefined;
  #scope: TransactionScope | undefined;

  constructor(
    private readonly connection: Connection<SqliteDatabase>,
    private readonly vacuumIfDue: () => void,
  ) {
    connection.ownIndex = storedIndexOf(connection.raw);
  }

  /** The commands that `apply` runs may share a transaction. All of them are committed when this resolves. */
  async batch<Result>(apply: () => Promise<Result>): Promise<Result> {
    this.#isSharing = this.#canShare();
    try {
      const result = await apply();
      this.#commit();
      return result;
    } catch (error) {
      // The replica may go on after the entry that has failed.
      if (!this.connection.isClosed && this.connection.isInTransaction) this.#commit();
      throw error;
    } finally {
      this.#isSharing = false;
      this.#uncommitted = [];
      // A migration may have replaced the database.
      if (!this.connection.isClosed) this.connection.reset();
    }
  }

  /** Runs one entry in a transaction. It may call `apply` again after rolling back the changes of an earlier call. */
  run(index: number, apply: () => MaybePromise<void>): Promise<void> {
    const { kind } = this;
    this.kind = "command";
    const step = { index, apply };
    return kind === "command" && this.#isSharing ? this.#share(step) : this.#runAlone(step, kind);
  }

  /** Runs an entry in a transaction, in which `scripts` decides how the scripts of `migrations` run. */
  runScripts(step: Step, kind: TransactionKind, scripts: Scripts): Promise<void> {
    const { db } = this.connection;
    this.kind = "command";
    runningScripts.set(db, scripts);
    return this.#runAlone(step, kind, scripts).finally(() => runningScripts.delete(db));
  }

  /** Undoes the running command, so that it keeps none of its changes. */
  undoCommand(): void {
    if (this.#scope !== undefined) this.#scope.isUndone = true;
  }

  async #share(step: Step): Promise<void> {
    const { connection } = this;
    try {
      this.#prepareWrite();
      if (this.#uncommitted.length === 0) connection.begin();
      else this.#expectTransaction();
      this.#scope = new TransactionScope(connection, step.index, "command", () => this.#endEarly());
      await this.#scope.execute(step.apply);
      if (this.#isSharing && this.#isCheckCurrent() && !connection.hasSeenRollback) {
        this.#uncommitted.push(step);
        return;
      }
      this.#isSharing = false;
      connection.run("COMMIT");
      this.#uncommitted = [];
      connection.reset();
    } catch (error) {
      connection.reset();
      if (!this.#endEarly() && error !== this.#scope?.full?.error) throw error;
      return this.#repeat(step);
    }
    if (connection.hasSeenVacuum) this.vacuumIfDue();
  }

  /** Reruns the uncommitted entries and `last`, each in a transaction. If an earlier one fails, so does the batch. */
  async #repeat(last: Step): Promise<void> {
    for (const step of this.#uncommitted) await this.#runAndCommit(step, "command");
    this.#uncommitted = [];
    await this.#runAlone(last, "command");
  }

  async #runAlone(step: Step, kind: TransactionKind, scripts?: Scripts): Promise<void> {
    const { connection } = this;
    this.#isSharing = false;
    this.#commit();
    this.#prepareWrite();
    if (kind === "migration" || kind === "rehearsal") await migrate(connection, step.index, step.apply, kind, scripts);
    else await this.#runAndCommit(step, kind);
    if (connection.hasSeenVacuum) this.vacuumIfDue();
  }

  async #runAndCommit(step: Step, kind: TransactionKind): Promise<void> {
    try {
      await this.#attempt(step, kind);
    } catch (error) {
      const full = this.#scope?.full;
      if (full === undefined || error !== full.error) throw error;
      await withIdChecks(this.connection.raw, full, () => this.#attempt(step, kind, full));
    }
  }

  async #attempt({ apply, index }: Step, kind: TransactionKind, full?: FullError): Promise<void> {
    const { connection } = this;
    try {
      connection.begin();
      this.#scope = new TransactionScope(connection, index, kind);
      this.#scope.full = full;
      await this.#scope.execute(apply);
      connection.run("COMMIT");
    } finally {
      connection.reset();
    }
  }

  #prepareWrite(): void {
    this.connection.closeIterators();
    this.connection.setReadOnly(false);
  }

  #commit(): void {
    if (this.#uncommitted.length === 0) return;
    this.#expectTransaction();
    this.connection.run("COMMIT");
    this.#uncommitted = [];
  }

  #expectTransaction(): void {
    if (!this.connection.isInTransaction) throw new Error(BATCH_LOST);
  }

  /**
   * Handles the early end of the shared transaction, and stops the sharing.
   * @returns whether entries were lost. A COMMIT that has passed no wrapper loses none
   */
  #endEarly(): boolean {
    this.#isSharing = false;
    const last = this.#uncommitted.at(-1);
    if (last !== undefined && storedIndexOf(this.connection.raw) >= last.index) this.#uncommitted = [];
    return this.#uncommitted.length > 0;
  }

  #canShare(): boolean {
    const { connection } = this;
    if (!connection.isTrackedFromStart || connection.hasSeenRollback) return false;
    connection.closeIterators();
    if (!this.#isCheckCurrent()) {
      this.#sharingCheck = {
        allowsSharing: selectNumber(connection.raw, OBSTACLES) === 0,
        structuralCalls: connection.structuralCalls,
        schemaVersion: connection.readSchemaVersion(),
      };
    }
    return this.#sharingCheck?.allowsSharing === true;
  }

  #isCheckCurrent(): boolean {
    const { connection } = this;
    return (
      this.#sharingCheck?.structuralCalls === connection.structuralCalls &&
      this.#sharingCheck.schemaVersion === connection.readSchemaVersion()
    );
  }
}
