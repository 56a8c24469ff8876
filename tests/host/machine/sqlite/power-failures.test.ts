/**
 * What a power failure may leave of the store's files. SQLite has real files, so no simulated disk covers them. These
 * tests follow Node's syncs and renames instead, and ask SQLite whether it syncs its own writes.
 */

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { basename, join } from "node:path";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { DatabaseFile } from "../../../../host/machine/sqlite/database-file.js";
import { selectValue } from "../../../../host/machine/sqlite/driver.js";
import { Target } from "../../../../host/machine/sqlite/schema/target.js";
import { sqliteStore } from "../../../../host/machine/sqlite/store.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";

beforeEach(({ skip }) => skip(...WITHOUT_SQLITE));

const store = sqliteStore(openDatabase);
const nameIn = (db: Database) => selectValue(db, "SELECT name FROM names");
const settingsOf = (db: Database) =>
  ["journal_mode", "synchronous", "fullfsync"].map((pragma) => selectValue(db, `PRAGMA ${pragma}`));
const SYNCING = ["wal", 1, 1];

/** Lists the syncs that have ended, and the renames. A sync ends late, so one that is not awaited is out of order. */
function followDisk(directory: string, failing?: string) {
  const [events, { renameSync }] = [[] as string[], fs];
  const nameOf = (descriptor: number) => {
    const { ino } = fs.fstatSync(descriptor);
    return [".", ...fs.readdirSync(directory)].find((name) => fs.statSync(join(directory, name)).ino === ino) ?? "";
  };
  const describe = (name: string) => (name === "." ? "directory" : `${fs.statSync(join(directory, name)).size} bytes`);
  const spies = [
    vi.spyOn(fs, "fsync").mockImplementation((descriptor, done) => {
      const name = nameOf(descriptor);
      const event = `sync ${name}: ${describe(name)}`;
      setTimeout(() => {
        events.push(event);
        done(name === failing ? Object.assign(new Error("EIO: i/o error, fsync"), { code: "EIO" }) : null);
      }, 50);
    }),
    vi.spyOn(fs, "renameSync").mockImplementation((from, to) => {
      const logs = [from, to].filter((path) => fs.existsSync(`${path}-wal`));
      events.push(`rename ${basename(String(from))} to ${basename(String(to))}, with ${logs.length} logs`);
      renameSync(from, to);
    }),
  ];
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  return events;
}

/** The only order in which a power failure leaves the whole old file or the whole new one, and at last the new one. */
const replacement = (bytes: number) => [
  `sync state.db.new: ${bytes} bytes`,
  "rename state.db.new to state.db, with 0 logs",
  "sync .: directory",
];

async function openWith(name: string) {
  const directory = temporaryDirectory();
  const db = await store.open({ id: 1, directory });
  await store.transaction(db, 1, () => void db.exec(`CREATE TABLE names AS SELECT '${name}' AS name`));
  return { db, directory, path: join(directory, "state.db") };
}

/** The snapshot of another database, in two pieces. */
async function snapshotWith(name: string) {
  const { db } = await openWith(name);
  const pieces: Uint8Array[] = [];
  for await (const piece of await store.snapshot(db, () => undefined)) pieces.push(piece);
  await store.close?.(db);
  const bytes = Buffer.concat(pieces);
  async function* stream() {
    yield* [bytes.subarray(0, 1000), bytes.subarray(1000)];
  }
  return { size: bytes.length, stream: stream() };
}

// On Windows, a directory is synced in another way, and an open database cannot be replaced.
const onUnix = it.skipIf(process.platform === "win32");

onUnix.each([false, true])("a restore syncs the file, and then its name (another reader: %s)", async (hasReader) => {
  const [{ db, directory, path }, { size, stream }] = [await openWith("old"), await snapshotWith("new")];
  const reader = openDatabase(path);
  expect([nameIn(reader), settingsOf(db)]).toEqual(["old", SYNCING]);
  if (hasReader) onTestFinished(() => void reader.close());
  else reader.close();
  const events = followDisk(directory);
  const restored = (await store.restore(db, stream)) as Database;
  onTestFinished(async () => void (await store.close?.(restored)));
  expect([events, nameIn(restored), settingsOf(restored)]).toEqual([replacement(size), "new", SYNCING]);
});

onUnix.each([
  ["state.db.new", "old"],
  [".", "new"],
])("a restore fails if the sync of %s does, and leaves the %s database", async (failing, name) => {
  const [{ db, directory }, { stream }] = [await openWith("old"), await snapshotWith("new")];
  followDisk(directory, failing);
  await expect(store.restore(db, stream)).rejects.toThrow("EIO");
  await store.close?.(db);
  const reopened = await store.open({ id: 1, directory });
  onTestFinished(async () => void (await store.close?.(reopened)));
  expect([nameIn(reopened), fs.existsSync(join(directory, "state.db.new"))]).toEqual([name, false]);
});

onUnix("a migration on a copy leaves nothing in SQLite's log, and syncs the file's name", async () => {
  const { db, directory, path } = await openWith("old");
  await store.close?.(db);
  const open = (file: string) => DatabaseFile.open(file, openDatabase, false);
  const target = new Target(await open(path), open, { abandonReads: async () => undefined, use: () => undefined });
  onTestFinished(() => target.file.close());
  const [{ size }, events] = [fs.statSync(path), followDisk(directory)];
  await target.onCopy(true, async () => {
    const copy = target.file.writer.db as Database;
    expect(settingsOf(copy)).toEqual(SYNCING);
    await target.file.transactions.run(2, () => void copy.exec("UPDATE names SET name = 'new'"));
  });
  expect([events, nameIn(target.file.writer.db as Database)]).toEqual([replacement(size), "new"]);
});
