/**
 * Without `strict`, a member does not know which schema its code expects. It learns of a missing table or column when a call fails.
 *
 * The name may be a typo, or come from a user's full-text search. But if a call of `previous` needs a name that the pending migration
 * creates, `previous` imports the new schema. The member then stops being ready, which halts the roll-out.
 */

import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import { columnsOf, findMissing, type Missing, missingNameIn } from "../../machine/sqlite/schema/columns.js";
import type { ProgramContext } from "../context.js";
import { MigrationError } from "../state/versions.js";
import { describeWrongPrevious, nameMissing } from "./expected-schemas.js";
import { readColumns } from "./schema-guard.js";

const MAX_NAME_LENGTH = 64;

export class MissingNames {
  /** The tables and columns that the migration creates. It is tried only once. */
  #created: Missing[] | undefined;
  #fault: { readonly version: number; readonly reason: string } | undefined;

  constructor(private readonly context: ProgramContext) {}

  /** Why this member is not ready; undefined if no call has shown a wrong `previous`. */
  get fault(): string | undefined {
    return this.#fault?.version === this.context.interpreter.versions.machine.version ? this.#fault.reason : undefined;
  }

  /** Checks whether the error of a command or a query names a missing table or column. */
  callFailed(error: unknown): void {
    const { interpreter, machine, queue, store } = this.context;
    const { strict = machine.strict } = interpreter.versions.machine;
    const name = strict === undefined ? store.durability?.isolation && missingNameIn(error) : undefined;
    if (name === undefined) return;
    const runsPrevious = interpreter.versions.bundle === undefined && interpreter.versions.migratesTo(machine.version);
    if (runsPrevious) queue.run(() => this.#checkPrevious(name));
    else this.#report(name);
  }

  #report(name: string): void {
    const { id, notices } = this.context;
    const message =
      `on member ${id}, a call needs the table or column ${JSON.stringify(name.slice(0, MAX_NAME_LENGTH))}, which the database lacks. If you have ` +
      "added it to initial(), which runs only for a new cluster, change the schema with a higher version and migrate";
    notices.once({ kind: "schema-differs", message }, "missing names");
  }

  async #checkPrevious(name: string): Promise<void> {
    const { id, interpreter, machine, notice } = this.context;
    // The activation may have come between the call and this check.
    if (this.fault !== undefined || interpreter.isAhead || !interpreter.versions.migratesTo(machine.version)) return;
    this.#created ??= await this.#tryMigration();
    const needed = this.#created.filter(({ column, table }) => (column ?? table).toLowerCase() === name);
    if (needed.length === 0) return;
    const { version } = interpreter.versions.machine;
    const reason = `on member ${id}, ${describeWrongPrevious(`previous (version ${version}) uses`, nameMissing(needed))}`;
    this.#fault = { version, reason };
    notice({ kind: "schema-differs", message: reason });
  }

  async #tryMigration(): Promise<Missing[]> {
    const { interpreter, machine, store } = this.context;
    const before = await readColumns(store);
    if (before === undefined) return [];
    let after = before;
    try {
      await interpreter.versions.rehearse(machine.version, (db) => {
        after = columnsOf(db as SqliteDatabase);
      });
    } catch (error) {
      // The rehearsal before the activation reports it.
      if (!(error instanceof MigrationError)) throw error;
    }
    return findMissing(after, before);
  }
}
