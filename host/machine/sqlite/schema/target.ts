/** The database of a stepwise migration, which may close it, work on a copy, and open it again. */

import type { StoreOwner } from "../../durable-store.js";
import type { DatabaseFile } from "../database-file.js";
import { type SqliteDatabase, selectNumber } from "../driver.js";
import { installNew, removeDatabase, replacing, writeDurably } from "../files.js";

export class Target {
  constructor(
    public file: DatabaseFile<SqliteDatabase>,
    private readonly open: (path: string) => Promise<DatabaseFile<SqliteDatabase>>,
    private readonly owner: StoreOwner<SqliteDatabase>,
  ) {}

  /** Empties a half-filled new database, as opening it does. */
  async clear(): Promise<void> {
    await this.owner.abandonReads();
    await this.#switchTo(this.file.path);
  }

  /** Runs `work` on a copy. If it succeeds and `isKept`, one rename makes the copy the database. */
  async onCopy(isKept: boolean, work: () => Promise<void>): Promise<void> {
    const { path } = this.file;
    const copy = `${path}.new`;
    await this.owner.abandonReads();
    await removeDatabase(copy);
    try {
      const snapshot = this.file.snapshot(() => undefined);
      await writeDurably(copy, snapshot);
      await this.#switchTo(copy);
      await work();
      if (!isKept) return;
      // This syncs the file, and leaves nothing in SQLite's log, which is not renamed.
      const isBusy = selectNumber(this.file.writer.raw, "PRAGMA main.wal_checkpoint(TRUNCATE)") !== 0;
      if (isBusy) throw new Error(`another program is reading ${copy}: close that program`);
      await this.file.close();
      await replacing(path, () => installNew(path));
    } finally {
      await this.file.close();
      // A copy that stays is removed before the next one, or at the next start.
      await removeDatabase(copy).catch(() => undefined);
      await this.#switchTo(path);
    }
  }

  async #switchTo(path: string): Promise<void> {
    await this.file.close();
    this.file = await this.open(path);
    this.owner.use(this.file.writer.db);
  }
}
