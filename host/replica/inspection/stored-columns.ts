/** Reads the schema of the member's own SQLite database. A replay from the start of the log runs on a database that the given machine has made. */

import { existsSync } from "node:fs";
import { constants, copyFile } from "node:fs/promises";
import { join } from "node:path";
import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import { columnsOf } from "../../machine/sqlite/schema/columns.js";
import { readMigrations } from "../../machine/sqlite/schema/migration-list.js";
import { FILE } from "../../machine/sqlite/store.js";
import { openScratchStore, type ReplayOptions } from "./replay.js";

/** A version, and the indexes at which it is known to have been active. */
export interface VersionSpan {
  readonly version: number;
  readonly first: number;
  readonly last: number;
}

/** Reads the schema of the member's own database; undefined unless it has one whose index lies within the span. */
export async function readStoredSchema(options: ReplayOptions, span: VersionSpan) {
  const file = join(options.stored.directory, "machine", FILE);
  if (!existsSync(file)) return undefined;
  // SQLite writes to a database that it opens.
  const directory = await options.directory();
  for (const suffix of ["", "-wal"])
    if (existsSync(file + suffix))
      await copyFile(file + suffix, join(directory, FILE + suffix), constants.COPYFILE_FICLONE);
  const store = await openScratchStore({ ...options, directory: async () => directory });
  try {
    const index = (await store.durability?.appliedIndex()) ?? 0;
    if (index < span.first || index > span.last) return undefined;
    const db = store.state as SqliteDatabase;
    return { columns: columnsOf(db), migrations: readMigrations(db) };
  } finally {
    await store.close?.();
  }
}
