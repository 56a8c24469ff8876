/**
 * The store of a durable machine in one SQLite file. It works with any driver that has `exec`, `prepare` and `close`.
 *
 *   state.db            the database
 *   state.db.new        a snapshot that is being restored, or a copy that is being migrated
 *   state.db.rebuild    marks a database that was found malformed while it ran
 *   state.db.replaced   the last database that was malformed, or that gave way to the cluster's first state or to a
 *                       copy. It is never read
 *   state.db.replaced-2 a copy overwrites no such file, and takes the next free number
 *   scratch/            during a start, a database that shows which tables `initial` creates
 */

import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expectObject, kindOf } from "../../base/checks.js";
import { reasonOf } from "../../base/fs-errors.js";
import type { DurableDefinition, DurableEnvironment } from "../durable.js";
import { ISOLATION, type Isolation, type StoreOwner } from "../durable-store.js";
import { expectKnownFields } from "../machine.js";
import { isMalformed, isStoreFailure, sqliteFailureOf } from "../store-errors.js";
import { DatabaseFile } from "./database-file.js";
import { type SqliteDatabase, selectValue, storedIndexOf, UNFINISHED } from "./driver.js";
import {
  installNew,
  isWholeDatabase,
  removeDatabase,
  replacing,
  setAside,
  unusedName,
  withDirectory,
  writeDurably,
} from "./files.js";
import { runStepwise, STEPWISE } from "./schema/stepwise.js";
import { Target } from "./schema/target.js";

export type { SqliteDatabase };

export const FILE = "state.db";

/** The result of `sqliteStore`. Spread it into the argument of `defineDurableMachine`. */
export type SqliteStore<Database> = Pick<
  DurableDefinition<Database, unknown, unknown>,
  "open" | "appliedIndex" | "transaction" | "snapshot" | "restore" | "close" | "isFatal"
>;

interface Opened<Database extends SqliteDatabase> {
  readonly file: DatabaseFile<Database>;
  readonly environment: DurableEnvironment;
}

/**
 * Provides the store functions of {@link defineDurableMachine} for a SQLite database. An SQL error fails only the
 * command that caused it. Commands keep running during a snapshot or digest.
 * @param connect opens the given file. Called for two connections, and again after a snapshot replaces the file
 * @param options with `nativeDates`, SQLite keeps its own date functions. They are faster, but commands and migrations
 * must then never give them 'now'
 * @example
 * const jobs = defineDurableMachine({
 *   name: "jobs",
 *   ...sqliteStore((file) => new Database(file)),
 *   migrations: ["CREATE TABLE jobs (body TEXT)"],
 *   commands: { push: (db, body: string) => db.prepare("INSERT INTO jobs VALUES (?)").run(body).changes },
 * });
 */
export function sqliteStore<Database extends SqliteDatabase>(
  connect: (file: string) => Database,
  options: { readonly nativeDates?: boolean } = {},
): SqliteStore<Database> {
  const nativeDates = checkOptions(options);
  const opened = new WeakMap<Database, Opened<Database>>();
  const keptAside = new WeakSet<Database>();
  const owners = new WeakMap<Database, StoreOwner<Database>>();
  let release = "";
  const fileOf = (db: Database) => (opened.get(db) as Opened<Database>).file;
  const openFile = async (path: string, environment: DurableEnvironment, isChecked: boolean): Promise<Database> => {
    const file = await openFinished(path, connect, environment, isChecked);
    file.allowPins(nativeDates);
    opened.set(file.writer.db, { file, environment });
    release = `SQLite ${selectValue(file.writer.raw, "SELECT sqlite_version()")}`;
    return file.writer.db;
  };
  const reopen = async (db: Database, owner: StoreOwner<Database>) => {
    const { environment, file } = opened.get(db) as Opened<Database>;
    // The end of a batch commits the entries that share a transaction.
    await file.transactions.batch(async () => undefined);
    await owner.abandonReads();
    await file.close();
    owner.use(await openFile(file.path, environment, false));
  };
  const store: SqliteStore<Database> & { [ISOLATION]: Isolation<Database> } = {
    // It takes a copy of the environment, because `close` changes it.
    async open({ ...environment }) {
      const path = join(environment.directory ?? (await mkdtemp(join(tmpdir(), "metalraft-sqlite-"))), FILE);
      await removeDatabase(`${path}.new`);
      try {
        if (!existsSync(`${path}.rebuild`)) return await openFile(path, environment, !environment.isReopened);
      } catch (cause) {
        if (!isMalformed(cause)) throw cause;
        if (environment.hasLog !== true)
          throw new Error(`${path}: ${reasonOf(cause)}. No log can rebuild it: give an intact copy`, { cause });
      }
      await replacing(path, () =>
        setAside(path, environment, "is malformed, and is rebuilt from the snapshot and the log"),
      );
      return openFile(path, environment, false);
    },

    appliedIndex: storedIndexOf,
    transaction(db, index, apply) {
      const { environment, file } = opened.get(db) as Opened<Database>;
      const { kind } = file.transactions;
      if (!STEPWISE.has(kind)) return file.transactions.run(index, apply);
      const open = (path: string) => openFile(path, environment, false).then(fileOf);
      const target = new Target(file, open, owners.get(db) as StoreOwner<Database>);
      owners.delete(db);
      return runStepwise(target, { index, apply }, kind, environment.notice);
    },
    snapshot: (db, resume) => fileOf(db).snapshot(resume),
    isFatal: isStoreFailure,

    async restore(db, snapshot) {
      const { environment, file } = opened.get(db) as Opened<Database>;
      const { path } = file;
      await writeDurably(`${path}.new`, snapshot);
      const isChecked = existsSync(`${path}.rebuild`) || storedIndexOf(file.writer.raw) === 0;
      await replaceWithNew(file, environment, keptAside.has(db));
      const restored = await openFile(path, environment, false).catch(blameSnapshot);
      if (isChecked) await fileOf(restored).mendIndexes(existsSync(`${path}.replaced`));
      return restored;
    },

    async close(db) {
      const { environment, file } = opened.get(db) as Opened<Database>;
      await file.close();
      // A statement that the application has cached keeps a connection of `node:sqlite` in memory, but not the replica.
      Object.assign(environment, { notice: undefined });
      if (environment.directory === undefined) await rm(dirname(file.path), { recursive: true, force: true });
    },

    [ISOLATION]: {
      announce(db, kind, owner) {
        if (STEPWISE.has(kind)) owners.set(db, owner);
        fileOf(db).transactions.kind = kind;
      },
      batch: (db, apply) => fileOf(db).transactions.batch(apply),
      undoCommand: (db) => fileOf(db).transactions.undoCommand(),
      pin: (db, pin) => fileOf(db).writer.pinned?.begin(pin),
      followRules: (db, { hasFaithfulSql }, owner) =>
        hasFaithfulSql && fileOf(db).writer.pinned?.overrides.roundsJulianDays ? reopen(db, owner) : undefined,
      read: (db, query) => fileOf(db).writer.read(query),
      view: (db) => fileOf(db).view(),
      isFirstState: (db) => fileOf(db).isFirstState,
      verifyIndexes: (db) => fileOf(db).verifyIndexes(),
      markMalformed: (db) => writeFile(`${fileOf(db).path}.rebuild`, ""),
      keepAside: (db) => void keptAside.add(db),
      release: () => release,
      withScratch: (parent, use) =>
        parent === undefined ? use(undefined) : withDirectory(join(parent, "scratch"), use),
    },
  };
  return store;
}

/** Returns the option `nativeDates`. */
function checkOptions(options: { readonly nativeDates?: unknown }): boolean {
  expectObject("the options of sqliteStore", options);
  expectKnownFields("the options of sqliteStore", options, ["nativeDates"]);
  const { nativeDates = false } = options;
  if (typeof nativeDates === "boolean") return nativeDates;
  throw new TypeError(`nativeDates of sqliteStore is ${kindOf(nativeDates)}: give true or false`);
}

/** Closes a database, and puts the file with the suffix ".new" in its place. */
async function replaceWithNew(
  file: DatabaseFile<SqliteDatabase>,
  environment: DurableEnvironment,
  isKeptAside: boolean,
): Promise<void> {
  const { path } = file;
  const isKept = existsSync(`${path}.rebuild`) || file.isFirstState;
  await file.close();
  // Only now, because closing any descriptor of an open database releases SQLite's locks.
  await expectDatabase(path);
  await replacing(path, async () => {
    if (isKeptAside)
      await setAside(path, environment, "is replaced by the state of another member", unusedName(`${path}.replaced`));
    else if (isKept) await setAside(path, environment, "is replaced by the cluster's database");
    await installNew(path);
  });
}

/** Opens a database, and empties it if it was still being filled. */
async function openFinished<Database extends SqliteDatabase>(
  path: string,
  connect: (file: string) => Database,
  environment: DurableEnvironment,
  isChecked: boolean,
): Promise<DatabaseFile<Database>> {
  const file =
    environment.isTransient === true
      ? DatabaseFile.inMemory(path, connect)
      : await DatabaseFile.open(path, connect, isChecked, (notice) => environment.notice?.(notice));
  if (storedIndexOf(file.writer.raw) !== UNFINISHED) return file;
  await file.close();
  await replacing(path, () => removeDatabase(path));
  return openFinished(path, connect, environment, false);
}

/**
 * Throws if the file that will replace `path` is cut short, or is no database. An encrypted store is not checked: its
 * present file fails the same test. The driver must not open the new file, because Bun's `close` may leave it open.
 */
async function expectDatabase(path: string): Promise<void> {
  if ((await isWholeDatabase(`${path}.new`)) || !(await isWholeDatabase(path))) return;
  const hint = "Check that all members run the same machine, and that no machine in memory has used this directory";
  throw new Error(`the snapshot is not a whole database, so ${FILE} is unchanged. ${hint}`);
}

/** Explains why a snapshot does not open that {@link expectDatabase} could not check. */
function blameSnapshot(cause: unknown): never {
  if (sqliteFailureOf(cause) !== "NOTADB") throw cause;
  const hint = "Check that all members run the same machine, and encrypt the database with the same key";
  throw new Error(`the snapshot does not open as a database (${reasonOf(cause)}). ${hint}`, { cause });
}
