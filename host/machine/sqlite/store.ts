/** The store of a durable machine in one SQLite file. It works with any driver that has `exec`, `prepare` and `close`. */

import { type FileHandle, mkdtemp, open, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { type DurableDefinition, isStoreFailure } from "../durable.js";

const FILE = "state.db";
const PIECE_BYTES = 1 << 20;
/** SQLite's default, in pages. */
const AUTOCHECKPOINT = 1000;
/** A power failure may undo the last transactions. The log still has their commands. */
const SETUP = `
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = NORMAL;
  CREATE TABLE IF NOT EXISTS metalraft_applied (id INTEGER PRIMARY KEY CHECK (id = 1), entry INTEGER NOT NULL);`;

/** The part of a connection of `better-sqlite3`, `node:sqlite` or `bun:sqlite` that is used. */
export interface SqliteDatabase {
  exec(sql: string): unknown;
  prepare(sql: string): { get(): unknown };
  close(): unknown;
  readonly inTransaction?: boolean;
  readonly isTransaction?: boolean;
}

export type SqliteStore<Database> = Pick<
  DurableDefinition<Database, unknown, unknown>,
  "open" | "appliedIndex" | "transaction" | "snapshot" | "restore" | "close" | "isFatal"
>;

interface OpenFile {
  readonly path: string;
  /** For snapshots. It is open as long as the connection: closing any descriptor of the file would release SQLite's locks. */
  readonly handle: FileHandle;
  readonly isTemporary: boolean;
}

/**
 * The functions of {@link defineDurableMachine} for a SQLite database. A snapshot is the database's file; commands continue while it is read.
 * @param connect opens a file. It is called again after a snapshot has replaced the file
 * @example
 * const jobs = defineDurableMachine({
 *   name: "jobs",
 *   ...sqliteStore((file) => new Database(file)),
 *   initial: (db) => db.exec("CREATE TABLE jobs (body TEXT)"),
 *   commands: { push: (db, body: string) => db.prepare("INSERT INTO jobs VALUES (?)").run(body).changes },
 * });
 */
export function sqliteStore<Database extends SqliteDatabase>(
  connect: (file: string) => Database,
): SqliteStore<Database> {
  const files = new WeakMap<Database, OpenFile>();
  const fileOf = (db: Database) => files.get(db) as OpenFile;
  const openFile = async (path: string, isTemporary: boolean) => {
    const db = connect(path);
    db.exec(SETUP);
    files.set(db, { path, isTemporary, handle: await open(path, "r") });
    return db;
  };
  const closeFile = async (db: Database) => {
    const file = files.get(db);
    if (!files.delete(db)) return;
    db.close();
    await file?.handle.close();
  };
  return {
    async open({ directory }) {
      const path = join(directory ?? (await mkdtemp(join(tmpdir(), "metalraft-sqlite-"))), FILE);
      await rm(`${path}.new`, { force: true });
      return openFile(path, directory === undefined);
    },

    appliedIndex(db) {
      const row = db.prepare("SELECT coalesce(max(entry), 0) AS entry FROM metalraft_applied").get();
      return Number((row as { entry: number | bigint }).entry);
    },

    async transaction(db, index, apply) {
      db.exec("BEGIN IMMEDIATE");
      try {
        db.exec(`REPLACE INTO metalraft_applied VALUES (1, ${index})`);
        await apply();
        db.exec("COMMIT");
      } catch (error) {
        if (!hasNoTransaction(db)) db.exec("ROLLBACK");
        throw error;
      }
    },

    async *snapshot(db, resume) {
      const { handle } = fileOf(db);
      const { busy } = db.prepare("PRAGMA wal_checkpoint(TRUNCATE)").get() as { busy: number | bigint };
      if (Number(busy) !== 0) throw new Error(`another connection is reading ${fileOf(db).path}`);
      // Until the next checkpoint, all changes go to the write-ahead log, and the file stays as it is.
      db.exec("PRAGMA wal_autocheckpoint = 0");
      try {
        resume();
        for (let position = 0; ; ) {
          const { buffer, bytesRead } = await handle.read(new Uint8Array(PIECE_BYTES), 0, PIECE_BYTES, position);
          if (bytesRead === 0) return;
          position += bytesRead;
          yield buffer.subarray(0, bytesRead);
        }
      } finally {
        if (files.has(db)) db.exec(`PRAGMA wal_autocheckpoint = ${AUTOCHECKPOINT}`);
      }
    },

    async restore(db, snapshot) {
      const { isTemporary, path } = fileOf(db);
      await writeDurably(`${path}.new`, snapshot);
      await closeFile(db);
      // Some drivers leave them, and SQLite would apply the old file's log to the new file.
      for (const suffix of ["-wal", "-shm"]) await rm(path + suffix, { force: true });
      await rename(`${path}.new`, path);
      await new NodeFileSystem().syncFolder(dirname(path));
      return openFile(path, isTemporary);
    },

    async close(db) {
      const file = files.get(db);
      await closeFile(db);
      if (file?.isTemporary === true) await rm(dirname(file.path), { recursive: true, force: true });
    },

    // A rollback takes the earlier commands of the batch with it, and each member has batches of its own.
    isFatal: (error, db) => isStoreFailure(error) || hasNoTransaction(db),
  };
}

function hasNoTransaction(db: SqliteDatabase): boolean {
  return (db.inTransaction ?? db.isTransaction) === false;
}

async function writeDurably(path: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
  const file = await open(path, "w");
  try {
    for await (const piece of pieces) await file.appendFile(piece);
    await file.sync();
  } finally {
    await file.close();
  }
}
