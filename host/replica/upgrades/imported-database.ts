/** A database from before the cluster counts as one of the program's version, so no migration ever runs on it. */

import type { Machine, StateStore, StoreEnvironment } from "../../machine/machine.js";
import { MIGRATORS_TABLES } from "../../machine/sqlite/digest.js";
import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import { columnsOf, findMissing } from "../../machine/sqlite/schema/columns.js";
import { MIGRATIONS_TABLE, readMigrations } from "../../machine/sqlite/schema/migration-list.js";
import { nameMissing } from "./expected-schemas.js";

/** @throws if the store has an imported database that lacks a migration of the program */
export async function expectCurrentImport(
  machine: Machine,
  store: StateStore,
  directory: StoreEnvironment["directory"],
): Promise<void> {
  if (store.durability?.isolation?.isFirstState() !== true) return;
  const refuse = (problem: string, more = "") => {
    const hint =
      "Migrate that file first, or create the cluster with the release that fits it, and then deploy this one";
    throw new RangeError(`the imported database in machine/ ${problem}, and no migration runs on it. ${hint}${more}`);
  };
  const [wanted, applied] = [machine.migrations, readMigrations(store.state as SqliteDatabase)];
  if (wanted !== undefined && applied !== undefined && applied.length !== wanted.length) {
    const hint = `. If you have migrated it by hand, drop its table ${MIGRATIONS_TABLE}`;
    refuse(`has run ${applied.length} of the program's ${wanted.length} migrations`, hint);
  }
  const real = columnsOf(store.state as SqliteDatabase);
  // `initial` is not needed for an import, so it may fail.
  const expected = await machine.initialColumns?.(directory).catch(() => undefined);
  const optional = [...MIGRATORS_TABLES, ...(machine.strict?.except ?? [])];
  const missing = findMissing(expected ?? new Map(), real).filter(
    ({ table }) => !optional.includes(table.toLowerCase()),
  );
  if (missing.length > 0) refuse(`lacks ${nameMissing(missing)} of version ${machine.version}`);
  // A program may keep its latest connection in a variable, and that is now the one of the scratch database.
  await store.reopen?.(machine);
}
