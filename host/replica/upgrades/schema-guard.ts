/**
 * Compares a member's SQLite database with the schema that its code expects. If a table or column is missing after a
 * rehearsed migration, the rehearsal fails. If it is missing while the version runs, the member is not ready. Tables in
 * `strict.except` only cause a notice, and so does a whole table of the running version without `strict`.
 *
 * For a state in memory, the fields of `initial` stand in for a schema (state-checks.ts).
 *
 * A gap says nothing against the member's rows. So the member goes on applying the log, and is ready again when the gap has closed.
 */

import type { Machine, StateStore, Undo } from "../../machine/machine.js";
import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import { type Columns, columnsOf } from "../../machine/sqlite/schema/columns.js";
import {
  checkMigrations,
  expectMigrations,
  type Migrations,
  readMigrations,
} from "../../machine/sqlite/schema/migration-list.js";
import type { ProgramContext } from "../context.js";
import type { ReplicaParts } from "../parts.js";
import { DEVELOPMENT_HINT, MigrationError } from "../state/versions.js";
import { ExpectedSchemas, type SchemaGap } from "./expected-schemas.js";
import type { StateChecks } from "./state-checks.js";

/** The result of a look at the database, with the version of the code and `Interpreter.resumedAt` at that time. */
interface Finding {
  readonly version: number;
  readonly resumedAt: number;
  readonly gap: SchemaGap | undefined;
}

export interface Rehearsed {
  readonly undo: Undo | undefined;
  /** The hash of the migrated state. */
  readonly hash: string | undefined;
}

/**
 * Checks the migrations of a store that was opened or restored. Once the cluster runs bundles, bundle-guard.ts decides
 * instead, because the member can serve with the active bundle.
 * @throws if the program's migrations are not those that have run
 */
export function expectOwnMigrations({ migrations }: Machine, { state }: StateStore, parts: ReplicaParts): void {
  if (migrations === undefined || parts.record.facts.bundles?.isAdopted === true) return;
  expectMigrations(migrations, readMigrations(state as SqliteDatabase), parts.development ? DEVELOPMENT_HINT : "");
}

export class SchemaGuard {
  #finding: Finding | undefined;

  constructor(
    private readonly context: ProgramContext,
    private readonly stateChecks: StateChecks,
    private readonly expected = new ExpectedSchemas(context.machine),
  ) {}

  open(): void {
    for (const failure of this.expected.failures) this.#report(failure);
  }

  /** Why this member is not ready; undefined if its schema does not stand in the way. */
  get fault(): string | undefined {
    const gap = this.#finding?.version === this.#version ? this.#finding.gap : undefined;
    return gap?.isForbidden === true ? `on member ${this.context.id}, ${gap.message}` : undefined;
  }

  /** Compares the database with the expected schema, once the log has reached it. Call this regularly. */
  async check(): Promise<void> {
    const { interpreter, queue, store } = this.context;
    if (!this.#isCheckDue) return;
    await queue.exclusively(async () => {
      const real = this.#isCheckDue && !interpreter.isAhead ? await readColumns(store) : undefined;
      if (real === undefined) return;
      const gap = this.expected.checkRunning(this.#version, real);
      this.#finding = { version: this.#version, resumedAt: interpreter.resumedAt, gap };
      if (gap !== undefined) this.#report(gap.message);
    });
  }

  /** Compares this member's own migrations with the database's record, or else with the list of the active code. */
  async checkOwnMigrations(): Promise<string | undefined> {
    const { interpreter, machine, queue, store } = this.context;
    if (machine.migrations === undefined) return undefined;
    let applied: Migrations | undefined;
    await queue.exclusively(async () => {
      applied = await readDatabase(store, readMigrations);
    });
    return checkMigrations(machine.migrations, applied ?? interpreter.versions.machine.migrations);
  }

  /** Names what the state would lack if this member's own code ran on it, or why that is unknown. */
  async findOwnGap(): Promise<string | undefined> {
    const { machine, queue, store } = this.context;
    if (store.durability === undefined) return this.stateChecks.findNewFields(store.state);
    if (!this.expected.has(machine.version)) return this.expected.failures[0];
    let real: Columns | undefined;
    await queue.exclusively(async () => {
      real = await readColumns(store);
    });
    const gap = real && this.expected.checkRunning(machine.version, real, false);
    return gap?.isForbidden === true ? gap.message : undefined;
  }

  /**
   * Like `Versions.rehearse`, and also checks the schema that results.
   * @param isHashed whether to hash the migrated state, if there is a migration
   * @throws {MigrationError}
   */
  async rehearse(version: number, isHashed: boolean): Promise<Rehearsed> {
    const { interpreter, machine, store } = this.context;
    let { state } = store;
    let real: Columns | undefined;
    let hash: string | undefined;
    const inspect = async (migrated: unknown) => {
      state = migrated;
      if (this.expected.has(version)) real = columnsOf(migrated as SqliteDatabase);
      if (isHashed) hash = await store.hashRehearsed?.(migrated, machine.digest);
    };
    // Another store may allow no `await` in its transaction.
    const undo = await interpreter.versions.rehearse(version, store.hashRehearsed && inspect);
    const newFields = version === machine.version ? this.stateChecks.findNewFields(state) : undefined;
    if (newFields !== undefined) throw new MigrationError(machine.name, version, new Error(newFields));
    if (!this.expected.has(version)) return { undo, hash };
    // A version without `migrate` gets the database as it is.
    real ??= await readColumns(store);
    const gap = real && this.expected.checkMigrated(version, real);
    if (gap?.isForbidden === true) throw new MigrationError(machine.name, version, new Error(gap.message));
    if (gap !== undefined)
      this.#report(
        `${gap.message}. Tables in strict.except do not prevent the activation: complete the schema with a further version`,
      );
    return { undo, hash };
  }

  /** The version of the running code; 0 for another bundle than this member's own, which was checked earlier. */
  get #version(): number {
    const { interpreter, machine } = this.context;
    const { bundle = interpreter.versions.bundle ?? machine.bundle, version } = interpreter.versions.machine;
    return bundle === machine.bundle ? version : 0;
  }

  get #isCheckDue(): boolean {
    const { resumedAt, versions } = this.context.interpreter;
    if (versions.version === 0 || !this.expected.has(this.#version)) return false;
    const last = this.#finding;
    return last?.version !== this.#version || last.resumedAt !== resumedAt || last.gap !== undefined;
  }

  #report(problem: string): void {
    const { id, notices } = this.context;
    notices.once({ kind: "schema-differs", message: `on member ${id}, ${problem}` });
  }
}

export function readColumns(store: StateStore): Promise<Columns | undefined> {
  return readDatabase(store, columnsOf);
}

/** Reads from a SQLite store; undefined for a damaged database, which commands and snapshots report. */
async function readDatabase<Result>({ durability, state }: StateStore, read: (db: SqliteDatabase) => Result) {
  const reading = durability?.isolation?.read(() => read(state as SqliteDatabase));
  return (await reading?.catch(() => undefined)) as Result | undefined;
}
