/** The tables and columns that each version of a SQLite machine expects: those that its `initial` creates. */

import { describeError } from "../../base/fs-errors.js";
import { shortList } from "../../base/short-list.js";
import type { Machine } from "../../machine/machine.js";
import { MIGRATORS_TABLES } from "../../machine/sqlite/digest.js";
import { type Columns, findMissing, type Missing } from "../../machine/sqlite/schema/columns.js";

const MAX_NAMED = 5;

export interface SchemaGap {
  /** Names the missing tables and columns, and the remedy. */
  readonly message: string;
  /** Whether the gap is refused. One in a table of `strict.except`, or of a migrator, is only reported. */
  readonly isForbidden: boolean;
}

export class ExpectedSchemas {
  /** One sentence for each strict version whose schema is unknown. */
  readonly failures: string[] = [];
  readonly #versions = new Map<number, { readonly columns: Columns; readonly strict: Machine["strict"] }>();

  constructor(private readonly newest: Machine) {}

  /**
   * Runs `initial` in a scratch database. Call this before the real store is opened: a program may keep its latest connection in a variable.
   * @param directory gives a writable directory
   * @param versions "guarded" adds to the strict ones those that can forget a migration, which a list of `migrations`
   * cannot
   */
  static async read(
    newest: Machine,
    directory: () => Promise<string | undefined>,
    versions: "strict" | "guarded" | "all" = "strict",
  ): Promise<ExpectedSchemas> {
    const schemas = new ExpectedSchemas(newest);
    for (let each: Machine | undefined = newest; each !== undefined; each = each.previous) {
      const { strict = newest.strict, version } = each;
      const isWanted = versions === "all" || (versions === "guarded" && newest.migrations === undefined);
      if (strict === undefined && !isWanted) continue;
      try {
        const columns = await each.initialColumns?.(directory);
        if (columns !== undefined) schemas.#versions.set(version, { columns, strict });
      } catch (error) {
        // A running cluster does not need `initial`.
        const cause = `initial() fails in an empty database: ${describeError(error)}`;
        if (strict) schemas.failures.push(`strict cannot check the schema of version ${version}, because its ${cause}`);
      }
    }
    return schemas;
  }

  has(version: number): boolean {
    return this.#versions.has(version);
  }

  /**
   * Finds what a version expects that the `real` database on which it runs lacks.
   * @param isActive false for code that has yet to be activated, which a gap can still stop without an outage
   */
  checkRunning(version: number, real: Columns, isActive = true): SchemaGap | undefined {
    return this.#check(version, real, isActive, (names) =>
      version < this.newest.version
        ? describeWrongPrevious(`initial() of previous (version ${version}) makes`, names)
        : `initial() of version ${version} makes ${names}, which the database lacks. initial() runs only for a new cluster: change the ` +
          "schema with a higher version and migrate, or list a table that may be incomplete in strict.except",
    );
  }

  /** Finds what a version expects that the `real` database lacks just after its migration to that version. */
  checkMigrated(version: number, real: Columns): SchemaGap | undefined {
    return this.#check(
      version,
      real,
      false,
      (names) => `the migration leaves out ${names}, which initial() of version ${version} makes`,
    );
  }

  #check(
    version: number,
    real: Columns,
    isActive: boolean,
    describe: (names: string) => string,
  ): SchemaGap | undefined {
    const { columns, strict } = this.#versions.get(version) ?? {};
    const missing = columns === undefined ? [] : findMissing(columns, real);
    if (missing.length === 0) return undefined;
    const except = strict?.except ?? (this.newest.migrations === undefined ? MIGRATORS_TABLES : undefined);
    // A command may have dropped a table. Unlike a column that `SELECT *` leaves out, its lack cannot go unnoticed.
    const grave = isActive && strict === undefined ? missing.filter(({ column }) => column !== undefined) : missing;
    const isForbidden = except !== undefined && grave.some(({ table }) => !except.includes(table.toLowerCase()));
    return { isForbidden, message: describe(nameMissing(missing)) };
  }
}

export function nameMissing(missing: readonly Missing[]): string {
  const names = missing.map(({ column, table }) =>
    column === undefined ? `the table ${table}` : `the column ${table}.${column}`,
  );
  return shortList(names, ", ", MAX_NAMED);
}

/** The message for a `previous` that needs names which the database lacks. `subject` includes its verb. */
export function describeWrongPrevious(subject: string, names: string): string {
  return (
    `${subject} ${names}, which the database lacks. So previous is not the deployed program: it may import the new schema. ` +
    "Go back to the deployed program, and give a frozen copy of it, with its imports, as previous"
  );
}
