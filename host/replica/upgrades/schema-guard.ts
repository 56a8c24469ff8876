/**
 * Compares a member's SQLite database with the schema that its code expects.
 *
 *   the database lacks something   with `strict`             without it
 *   after a rehearsed migration    the rehearsal fails       a notice
 *   while the version runs         the member is not ready   a notice. Under `previous`, not ready once a call has failed for that reason
 *
 * Without `strict` and `previous`, the expected schema is unknown, and the notice follows the first call that misses a table or column.
 * A gap says nothing against the member's rows. So the member goes on applying the log, and is ready again when the gap has closed.
 */

import type { Undo } from "../../machine/machine.js";
import { type Columns, columnsOf, missingNameIn } from "../../machine/sqlite/columns.js";
import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import type { ProgramContext } from "../context.js";
import { MigrationError } from "../state/versions.js";
import { ExpectedSchemas, type SchemaGap } from "./expected-schemas.js";

/** The name in an error may come from a user's full-text search. */
const MAX_NAME_LENGTH = 64;

/** The result of a look at the database, with the version of the code and `Interpreter.resumedAt` at that time. */
interface Finding {
  readonly version: number;
  readonly resumedAt: number;
  readonly gap: SchemaGap | undefined;
}

export class SchemaGuard {
  #finding: Finding | undefined;
  /** The version of `previous` in which a call has failed because of the gap. */
  #failedVersion: number | undefined;
  readonly #reported = new Set<string>();

  constructor(
    private readonly context: ProgramContext,
    private readonly expected = new ExpectedSchemas(context.machine),
  ) {
    for (const failure of expected.failures) this.#report(failure);
  }

  /** Why this member is not ready; undefined if its schema does not stand in the way. */
  get fault(): string | undefined {
    const gap = this.#gap;
    if (gap === undefined || (!gap.isForbidden && this.#failedVersion !== this.#version)) return undefined;
    return `on member ${this.context.id}, ${gap.message}`;
  }

  /** Call this regularly. The log tells which version runs, so this does nothing until the log has reached the database. */
  async check(): Promise<void> {
    const { interpreter, queue } = this.context;
    if (!this.#isCheckDue) return;
    await queue.exclusively(async () => {
      const real = this.#isCheckDue && !interpreter.isAhead ? await this.#readColumns() : undefined;
      if (real === undefined) return;
      const gap = this.expected.checkRunning(this.#version, real);
      this.#finding = { version: this.#version, resumedAt: interpreter.resumedAt, gap };
      if (gap !== undefined) this.#report(gap.message);
    });
  }

  /** A command or a query has thrown. */
  callFailed(error: unknown): void {
    const { machine, store } = this.context;
    const name = store.durability?.isolation && missingNameIn(error);
    if (name === undefined) return;
    const isInGap = this.#gap?.missing.some(({ column, table }) => (column ?? table).toLowerCase() === name);
    if (isInGap && this.#version < machine.version) this.#failedVersion = this.#version;
    if (this.expected.has(this.#version) || this.#reported.size > 0) return;
    this.#report(
      `a call needs the table or column ${JSON.stringify(name.slice(0, MAX_NAME_LENGTH))}, which the database lacks. If you have added it to initial(), ` +
        "which runs only for a new cluster, change the schema with a higher version and migrate",
    );
  }

  /**
   * Like `Versions.rehearse`, and also checks the schema that results.
   * @throws {MigrationError}
   */
  async rehearse(version: number): Promise<Undo | undefined> {
    const { interpreter, machine } = this.context;
    if (!this.expected.has(version)) return interpreter.versions.rehearse(version);
    let real: Columns | undefined;
    const undo = await interpreter.versions.rehearse(version, (db) => {
      real = columnsOf(db as SqliteDatabase);
    });
    // A version without `migrate` gets the database as it is.
    real ??= await this.#readColumns();
    const gap = real && this.expected.checkMigrated(version, real);
    if (gap?.isForbidden === true) throw new MigrationError(machine.name, version, new Error(gap.message));
    if (gap !== undefined)
      this.#report(`${gap.message}. Only strict prevents the activation: complete the schema with a further version`);
    return undo;
  }

  get #version(): number {
    return this.context.interpreter.versions.machine.version;
  }

  get #gap(): SchemaGap | undefined {
    return this.#finding?.version === this.#version ? this.#finding.gap : undefined;
  }

  get #isCheckDue(): boolean {
    const { resumedAt, versions } = this.context.interpreter;
    if (versions.version === 0 || !this.expected.has(this.#version)) return false;
    const last = this.#finding;
    return last?.version !== this.#version || last.resumedAt !== resumedAt || last.gap !== undefined;
  }

  /** @returns undefined for a damaged database, which commands and snapshots report */
  async #readColumns(): Promise<Columns | undefined> {
    const { durability, state } = this.context.store;
    const reading = durability?.isolation?.read(() => columnsOf(state as SqliteDatabase));
    return (await reading?.catch(() => undefined)) as Columns | undefined;
  }

  #report(problem: string): void {
    const { id, notice } = this.context;
    if (!this.#reported.has(problem)) notice({ kind: "schema-differs", message: `on member ${id}, ${problem}` });
    this.#reported.add(problem);
  }
}
