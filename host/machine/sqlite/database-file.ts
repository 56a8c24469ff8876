/** An open database: a connection for commands and queries, and a second one that shows an earlier moment to snapshots and digests. */

import { existsSync } from "node:fs";
import { type FileHandle, open, stat } from "node:fs/promises";
import { reasonOf } from "../../base/fs-errors.js";
import type { StoreView } from "../durable-store.js";
import type { StoreNotice } from "../machine.js";
import { isMalformed } from "../store-errors.js";
import { Connection } from "./connection.js";
import { hasTable, INDEX_TABLE, type SqliteDatabase, selectNumber, selectValue } from "./driver.js";
import { captureImage, readImage } from "./image.js";
import { checkIndexes, checkStructure } from "./integrity.js";
import { claimTemporaryDirectory, releaseTemporaryDirectory } from "./temporary-files.js";
import { Transactions } from "./transactions.js";
import { vacuumIfDue } from "./vacuum.js";

/** The largest database whose structure is checked at a start. A larger one waits for a snapshot or a digest. */
const MAX_CHECKED_AT_OPEN = 256 << 20;
/** Checks of the indexes are at least this many times as far apart as one takes. */
const IDLE_PER_COST = 100;
/**
 * The pragmas of a connection. The log redoes what a power failure undoes. On macOS, a checkpoint needs a full sync.
 */
const SETUP = `PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA fullfsync = ON; PRAGMA journal_size_limit = ${16 << 20}`;
/** The wait for a lock, if the driver has none. Even a program that only reads takes the write lock for a moment. */
const BUSY_TIMEOUT_MS = 5000;
/** SQLite's name for a private database that stays in the page cache. Unlike ":memory:", the application cannot create a file with it. */
const NO_FILE = "";

export class DatabaseFile<Database extends SqliteDatabase> {
  readonly transactions: Transactions;
  /** The number of snapshots and digests that share the reader's transaction. */
  #pins = 0;
  #isClosed = false;
  /** The time from which the indexes are due for a check. */
  #indexesDueAt = 0;
  /** Ends the latest check of the indexes. Give it a reason: the stack of the default one keeps the replica alive. */
  #indexCheck: AbortController | undefined;

  /**
   * @param reader undefined if the application locks the database exclusively
   * @param handle open as long as the connections: closing any descriptor of the file would release SQLite's locks. Undefined in memory
   */
  private constructor(
    readonly path: string,
    readonly writer: Connection<Database>,
    private readonly reader: Connection<Database> | undefined,
    private readonly handle: FileHandle | undefined,
    private readonly notice: (notice: StoreNotice) => void,
  ) {
    this.transactions = new Transactions(writer, () => vacuumIfDue(writer.raw, path, notice));
    writer.serve(path, handle && notice);
  }

  static async open<Database extends SqliteDatabase>(
    path: string,
    openDatabase: (file: string) => Database,
    isChecked: boolean,
    notice: (notice: StoreNotice) => void = () => undefined,
  ): Promise<DatabaseFile<Database>> {
    const connect = (file: string) => waitingForLocks(openDatabase(file));
    const { size } = await stat(path).catch(() => ({ size: 0 }));
    let writer = new Connection(connect(path));
    let reader: Connection<Database> | undefined;
    try {
      if (claimTemporaryDirectory(writer.raw, path, size)) {
        writer.close();
        writer = new Connection(connect(path));
      }
      // Indexes would delay the start, so they wait for the first comparison or snapshot.
      if (isChecked && size > 0 && size <= MAX_CHECKED_AT_OPEN) await checkStructure(writer.db);
      if (!existsSync(path))
        throw new Error("the function of sqliteStore has opened another database: write (file) => new Database(file)");
      // Before the second connection opens: each connection that finds an encrypted file empty picks its own salt.
      if (!hasTable(writer.db, INDEX_TABLE)) addIndexTable(writer.db, size > 0);
      // The writer is opened last, for a program that keeps its latest connection in a variable.
      if (selectValue(writer.db, "PRAGMA locking_mode") !== "exclusive")
        [reader, writer] = [writer, writer.openSibling(() => connect(path))];
      reader?.setReadOnly(true);
      writer.db.exec(SETUP);
      vacuumIfDue(writer.raw, path, notice);
      return new DatabaseFile(path, writer, reader, await open(path, "r"), notice);
    } catch (error) {
      releaseTemporaryDirectory(writer.raw, path);
      reader?.close();
      writer.close();
      throw error;
    }
  }

  /**
   * Opens a database for `simulate`. It has no file, and so no snapshots.
   * @throws if `connect` needs a real path
   */
  static inMemory<Database extends SqliteDatabase>(
    path: string,
    connect: (file: string) => Database,
  ): DatabaseFile<Database> {
    const first = new Connection(connect(NO_FILE));
    try {
      if (selectValue(first.raw, "SELECT file FROM pragma_database_list WHERE seq = 0") !== NO_FILE)
        throw new Error("the callback of sqliteStore must open the file that it is given, but it opened another");
      const writer = first.openSibling(() => connect(NO_FILE));
      writer.raw.exec("PRAGMA journal_mode = MEMORY");
      addIndexTable(writer.db, false);
      return new DatabaseFile(path, writer, undefined, undefined, () => undefined);
    } finally {
      first.close();
    }
  }

  /** Lets the SQL of handlers follow a pin. With `nativeDates`, SQLite keeps its own date functions. */
  allowPins(nativeDates: boolean): void {
    this.writer.allowPins(!nativeDates, this.reader?.raw);
  }

  /** Whether the database was there before the replica, and no entry has been applied to it. */
  get isFirstState(): boolean {
    return selectNumber(this.writer.db, `SELECT entry FROM ${INDEX_TABLE}`) === 0;
  }

  async *snapshot(resume: () => void): AsyncGenerator<Uint8Array> {
    const { handle, reader, writer } = this;
    if (handle === undefined) throw new Error("a database in memory has no snapshots");
    writer.setReadOnly(false);
    const unpin = this.#pin();
    try {
      const image = captureImage(writer.raw);
      if (reader !== undefined) resume();
      await checkStructure(this.#checked);
      yield* readImage(handle, `${this.path}-wal`, image);
    } finally {
      unpin();
    }
    if (this.#areIndexesDue) await this.#checkIndexes();
  }

  /** A view of the database as of now, through the second connection; undefined if that is missing or in use. */
  view(): StoreView<Database> | undefined {
    if (this.reader === undefined || this.#pins > 0) return undefined;
    this.writer.closeIterators();
    const unpin = this.#pin();
    return {
      store: this.reader.db,
      isBypassed: () => this.writer.hasIterators,
      verify: async () => {
        if (!this.#areIndexesDue) return;
        await checkStructure(this.#checked);
        unpin();
        await this.#checkIndexes();
      },
      close: () => {
        // Its iterators have then ended early, without an error.
        if (this.#isClosed) throw new Error("the database was closed while it was read");
        unpin();
      },
    };
  }

  /** Checks the indexes through the second connection, if there is one. */
  async verifyIndexes(): Promise<void> {
    if (this.reader !== undefined && this.#areIndexesDue) await this.#checkIndexes();
  }

  get #checked(): Database {
    return (this.reader ?? this.writer).db;
  }

  get #areIndexesDue(): boolean {
    return performance.now() >= this.#indexesDueAt;
  }

  /**
   * Call this without a pin. The check takes long, and the write-ahead log would grow all that time. It would also
   * prolong another reader's pin, so it gives way to that reader, which makes the check afterwards.
   */
  async #checkIndexes(): Promise<void> {
    if (this.#pins > 0) return;
    const begun = performance.now();
    this.#indexCheck = new AbortController();
    const { signal } = this.#indexCheck;
    await checkIndexes(this.#checked, signal);
    if (!signal.aborted) this.#indexesDueAt = begun + IDLE_PER_COST * (performance.now() - begun);
  }

  /**
   * Rebuilds the indexes of a restored snapshot if they do not match its tables. All members may have that snapshot, so
   * no peer could repair it. Call this before any entry is applied.
   * @param atAnySize false leaves a large database to the later checks
   */
  async mendIndexes(atAnySize: boolean): Promise<void> {
    if (!atAnySize && (await stat(this.path)).size > MAX_CHECKED_AT_OPEN) return;
    const damage = await checkStructure(this.#checked)
      .then(() => this.#checkIndexes())
      .catch((error: unknown) => error);
    if (!isMalformed(damage)) return;
    try {
      this.writer.raw.exec("REINDEX");
    } catch {
      // The tables are damaged too, which the next check reports.
      return;
    }
    this.notice({ kind: "indexes-rebuilt", message: `the indexes of ${this.path} are rebuilt: ${reasonOf(damage)}` });
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#indexCheck?.abort("closed");
    releaseTemporaryDirectory(this.writer.raw, this.path);
    this.reader?.close();
    this.writer.close();
    await this.handle?.close();
  }

  /**
   * Holds a read transaction, which keeps later changes out of the file, whichever program checkpoints.
   * @returns the function that releases it. A second call does nothing
   */
  #pin(): () => void {
    if (this.#pins === 0) {
      this.reader?.reset();
      // Cached pages would hide damage of the file.
      this.#checked.exec("PRAGMA shrink_memory");
      this.reader?.db.exec(`BEGIN; SELECT * FROM ${INDEX_TABLE}`);
    }
    this.#pins++;
    this.#indexCheck?.abort("pinned");
    let isHeld = true;
    return () => {
      if (isHeld && --this.#pins === 0 && !this.#isClosed) this.reader?.reset();
      isHeld = false;
    };
  }
}

function waitingForLocks<Database extends SqliteDatabase>(db: Database): Database {
  if (selectNumber(db, "PRAGMA busy_timeout") === 0) db.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
  return db;
}

/** Creates the table of the applied index. A row with the index 0 marks a database that was there before. */
function addIndexTable(db: SqliteDatabase, hasExisted: boolean): void {
  const isFirstState = hasExisted && selectNumber(db, "SELECT count(*) FROM sqlite_master") > 0;
  db.exec(`BEGIN;
    CREATE TABLE ${INDEX_TABLE} (id INTEGER PRIMARY KEY CHECK (id = 1), entry INTEGER NOT NULL);
    ${isFirstState ? `INSERT INTO ${INDEX_TABLE} VALUES (1, 0);` : ""}
    COMMIT`);
}
