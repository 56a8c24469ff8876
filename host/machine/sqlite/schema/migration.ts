/**
 * The transaction of a migration or a rehearsal. SQLite's procedure for rebuilding a table needs foreign keys off, and ON DELETE CASCADE
 * needs them on. The setting cannot change inside a transaction. So the first attempt has them off. If it leaves rows that an action of
 * their key would have dealt with, and has dropped no table, a second attempt has them on.
 */

import type { MaybePromise } from "../../machine.js";
import type { Connection } from "../connection.js";
import type { SqliteDatabase } from "../driver.js";
import { SavedSettings } from "../pragmas.js";
import { TransactionScope } from "../transaction-scope.js";
import { hasForeignKeys } from "./foreign-keys.js";
import { OrphanCheck } from "./orphans.js";

const HINT =
  "Foreign keys are off in a migration that drops a table or turns them off, so ON DELETE and ON UPDATE do nothing: change the " +
  "dependent rows yourself";

export async function migrate(
  connection: Connection<SqliteDatabase>,
  index: number,
  apply: () => MaybePromise<void>,
  kind: "migration" | "rehearsal",
): Promise<void> {
  const { raw } = connection;
  const check = hasForeignKeys(raw) ? new OrphanCheck(raw) : undefined;
  const settings = new SavedSettings(raw);
  settings.save();
  const rollBack = () => {
    connection.reset();
    settings.restore();
  };
  const attempt = async (scope: TransactionScope) => {
    // Foreign keys decide whether some statements compile.
    connection.suspendCache();
    connection.run("BEGIN IMMEDIATE");
    await scope.execute(apply);
    const orphans = check?.findNew();
    if (orphans === undefined) return;
    const message = `FOREIGN KEY constraint failed: a row of ${orphans.table} refers to no row of ${orphans.parent}`;
    throw new Error(orphans.hasAction && needsKeysOff(scope) ? `${message}. ${HINT}` : message);
  };
  try {
    raw.exec("PRAGMA foreign_keys = OFF");
    const first = new TransactionScope(connection, index, kind);
    await attempt(first).catch(async (error: unknown) => {
      if (needsKeysOff(first) || first.failure !== undefined || !check?.findNew()?.hasAction) throw error;
      rollBack();
      const second = new TransactionScope(connection, index, kind);
      await attempt(second);
      // The first attempt has failed before this DROP TABLE, which has now deleted rows of other tables.
      if (needsKeysOff(second)) throw error;
    });
    if (kind === "migration") connection.run("COMMIT");
  } finally {
    rollBack();
  }
}

function needsKeysOff({ dropsTable, wantsKeysOff }: TransactionScope): boolean {
  return dropsTable || wantsKeysOff;
}
