/**
 * SQLite reports a table with AUTOINCREMENT that has used its highest id like a full disk, and may roll back the rows
 * that show it. The first is a command's error, which all members share. The second stops this member. To tell them
 * apart, the command runs once more, with temporary triggers that object just before SQLite would run out of ids.
 */

import { isError } from "../../base/realms.js";
import { markCommandError } from "../store-errors.js";
import { type Executable, selectRows } from "./driver.js";
import { quoteName, quoteText } from "./sql-text.js";

const MAX_ROWID = 2n ** 63n - 1n;
const PREFIX = "metalraft_ids_";
const OBJECTION = "has used its highest id";
const TABLES = "(SELECT name FROM sqlite_master WHERE type = 'table' AND instr(upper(sql), 'AUTOINCREMENT'))";

/** SQLite's "database or disk is full" from a statement of a command. */
export interface FullError {
  readonly error: Error;
  readonly hasEndedTransaction: boolean;
}

/**
 * Runs the command again, with the triggers. Call this outside of a transaction.
 * @throws the first error, if no table has AUTOINCREMENT
 */
export async function withIdChecks(db: Executable, full: FullError, run: () => Promise<void>): Promise<void> {
  const tables = selectRows<{ name: string }>(db, ["name"], TABLES);
  if (tables.length === 0) throw full.error;
  const action = full.hasEndedTransaction ? "ROLLBACK" : "ABORT";
  try {
    for (const [at, { name }] of tables.entries()) {
      // A row whose id SQLite has yet to choose shows -1.
      db.exec(`CREATE TEMP TRIGGER ${PREFIX}${at} BEFORE INSERT ON main.${quoteName(name)}
        WHEN NEW._rowid_ = -1 AND ${MAX_ROWID} IN (
          (SELECT max(_rowid_) FROM main.${quoteName(name)}), (SELECT seq FROM main.sqlite_sequence WHERE name = ${quoteText(name)}))
        BEGIN SELECT RAISE(${action}, ${quoteText(`table ${name} ${OBJECTION}`)}); END`);
    }
    await run();
  } finally {
    for (const at of tables.keys()) db.exec(`DROP TRIGGER IF EXISTS temp.${PREFIX}${at}`);
  }
}

/** If an error is the objection of a trigger, returns SQLite's own error in its place, as one of the command. */
export function fromObjection(error: unknown, full: FullError): Error | undefined {
  if (!isError(error) || !error.message.includes(OBJECTION)) return undefined;
  full.error.message = `database or disk is full: ${error.message}`;
  return markCommandError(full.error);
}
