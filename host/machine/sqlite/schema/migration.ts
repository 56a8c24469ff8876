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
import { OrphanCheck, orphanError } from "./orphans.js";
import type { Scripts } from "./scripts.js";

/** Runs a migration or its dry run. With `scripts`, foreign keys are handled for each script by itself. */
export async function migrate(
  connection: Connection<SqliteDatabase>,
  index: number,
  apply: () => MaybePromise<void>,
  kind: "migration" | "rehearsal",
  scripts?: Scripts,
): Promise<void> {
  const { raw } = connection;
  const check = hasForeignKeys(raw) ? new OrphanCheck(raw) : undefined;
  const settings = new SavedSettings(raw);
  settings.save();
  const rollBack = () => {
    connection.reset();
    settings.restore();
  };
  const endsWithKeysOff = (scope: TransactionScope) => scripts?.step?.needsKeysOff ?? needsKeysOff(scope);
  const findOrphans = () => (scripts?.check ?? check)?.findNew();
  const attempt = async (scope: TransactionScope) => {
    scripts?.begin(check);
    // Foreign keys decide whether some statements compile.
    connection.suspendCache();
    connection.begin();
    await scope.execute(apply);
    const orphans = findOrphans();
    if (orphans === undefined) return;
    throw orphanError(orphans, endsWithKeysOff(scope), scripts?.step?.number ?? 0);
  };
  try {
    raw.exec("PRAGMA foreign_keys = OFF");
    const first = new TransactionScope(connection, index, kind);
    await attempt(first).catch(async (error: unknown) => {
      if (endsWithKeysOff(first) || first.failure !== undefined || !findOrphans()?.hasAction) throw error;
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
