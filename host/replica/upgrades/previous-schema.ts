/**
 * Warns if `previous` expects another SQLite schema than the database has. With an ORM, all versions easily import one schema file. It is
 * only a warning, because the commands of `previous` may never touch the difference.
 */

import type { Machine } from "../../machine/machine.js";
import { type Columns, columnsOf, describeMissing } from "../../machine/sqlite/columns.js";
import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import type { ProgramContext } from "../context.js";

/** By version, the result of `initial` of each earlier machine. */
export type EarlierColumns = ReadonlyMap<number, Columns>;

/** Call this before the real store is opened: a program may keep its latest connection in a variable. */
export async function readEarlierColumns(machine: Machine): Promise<EarlierColumns> {
  const found = new Map<number, Columns>();
  for (let earlier = machine.previous; earlier !== undefined; earlier = earlier.previous) {
    const columns = await earlier.initialColumns?.();
    if (columns !== undefined) found.set(earlier.version, columns);
  }
  return found;
}

export class PreviousSchema {
  readonly #unchecked: Map<number, Columns>;

  constructor(
    private readonly context: ProgramContext,
    earlier: EarlierColumns = new Map(),
  ) {
    this.#unchecked = new Map(earlier);
  }

  /** Checks the active version once. The log tells which that is, so this does nothing until the log has reached the database. */
  async check(): Promise<void> {
    const { id, interpreter, notice, queue, store } = this.context;
    if (!this.#unchecked.has(interpreter.versions.version)) return;
    await queue.exclusively(async () => {
      const { version } = interpreter.versions;
      const made = this.#unchecked.get(version);
      if (made === undefined || interpreter.isAhead) return;
      this.#unchecked.delete(version);
      const describe = () => describeMissing(version, made, columnsOf(store.state as SqliteDatabase));
      // Commands and snapshots report a damaged database.
      const missing = await store.durability?.isolation?.read(describe).catch(() => undefined);
      if (typeof missing === "string") notice({ kind: "schema-differs", message: `on member ${id}, ${missing}` });
    });
  }
}
