/** Compares `previous` with the member's own SQLite database. A replay from the start of the log runs on one that `previous` has made. */

import { existsSync } from "node:fs";
import { constants, copyFile } from "node:fs/promises";
import { join } from "node:path";
import { columnsOf, describeMissing } from "../../machine/sqlite/columns.js";
import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import { FILE } from "../../machine/sqlite/store.js";
import { readEarlierColumns } from "../upgrades/previous-schema.js";
import { openScratchStore, type ReplayOptions } from "./replay.js";

/** A version, and the indexes at which it is known to have been active. */
export interface VersionSpan {
  readonly version: number;
  readonly first: number;
  readonly last: number;
}

/** @returns a sentence about the tables and columns that the database lacks */
export async function findMissingColumns(options: ReplayOptions, span: VersionSpan): Promise<string | undefined> {
  const file = join(options.stored.directory, "machine", FILE);
  const made = existsSync(file) ? (await readEarlierColumns(options.machine)).get(span.version) : undefined;
  if (made === undefined) return undefined;
  // SQLite writes to a database that it opens.
  const directory = await options.directory();
  for (const suffix of ["", "-wal"])
    if (existsSync(file + suffix))
      await copyFile(file + suffix, join(directory, FILE + suffix), constants.COPYFILE_FICLONE);
  const store = await openScratchStore({ ...options, directory: async () => directory });
  try {
    const index = (await store.durability?.appliedIndex()) ?? 0;
    if (index < span.first || index > span.last) return undefined;
    return describeMissing(span.version, made, columnsOf(store.state as SqliteDatabase));
  } finally {
    await store.close?.();
  }
}
