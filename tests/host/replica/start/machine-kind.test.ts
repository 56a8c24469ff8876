/** A data directory belongs to a machine in memory, or to a durable one. */

import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import { defineDurableMachine, type Machine, sqliteStore, startReplica } from "../../../../host/index.js";
import { streamOf } from "../../../../host/machine/byte-stream.js";
import { DEFINITION } from "../../../../host/machine/durable-store.js";
import { RECORD_FILE, ReplicaRecord } from "../../../../host/member/directory/replica-record.js";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { OwnerFile } from "../../../../host/storage/fs/owner-file.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { durableJournal, journal, ledgers } from "../machines.js";

const sqliteJournal = (connect: typeof openDatabase) =>
  defineDurableMachine({
    name: "journal",
    ...sqliteStore(connect),
    migrations: ["CREATE TABLE lines (line TEXT)"],
    commands: { add: (db, line: string) => db.prepare("INSERT INTO lines VALUES (?)").run(line).changes },
    queries: {
      lines: (db) =>
        db
          .prepare("SELECT line FROM lines")
          .all()
          .map(({ line }) => line),
    },
  });
const inSqlite = sqliteJournal(openDatabase);

const MACHINES = {
  memory: () => journal as Machine,
  SQLite: () => inSqlite as Machine,
  "another store": () => durableJournal(ledgers()) as Machine,
};

const start = (machine: Machine, data: string) => startReplica(machine as typeof journal, { data });
const recordIn = (data: string) =>
  new ReplicaRecord(new OwnerFile(data, new NodeFileSystem(), RECORD_FILE), "journal", 1);

/** The directory of a killed member that has run one command. An earlier release's record does not note the kind. */
async function directoryOf(machine: Machine, { hasSnapshot = false, isEarlier = false }): Promise<string> {
  const [running, data] = [temporaryDirectory(), temporaryDirectory()];
  const replica = await start(machine, running);
  await replica.commands.add("a", { key: "a" });
  if (hasSnapshot) await replica.node.snapshot();
  cpSync(running, data, { recursive: true, filter: (path) => !/lock\.[^/\\]*$|\.new$/.test(path) });
  await replica.stop();
  if (isEarlier) await recordIn(data).update({ isDurable: undefined });
  return data;
}

function addToStore(data: string, file: string): string {
  mkdirSync(join(data, "machine"));
  writeFileSync(join(data, "machine", file), "");
  return data;
}

function contentsOf(data: string): object {
  const paths = readdirSync(data, { recursive: true, encoding: "utf8" }).map((name) => join(data, name));
  return paths.map((path) => [path, statSync(path).isFile() && readFileSync(path, "base64")]);
}

async function linesIn(machine: Machine, data: string): Promise<string[]> {
  const replica = await start(machine, data);
  return replica.queries.lines().finally(() => replica.stop());
}

describe.each([
  ["memory", "SQLite"],
  ["memory", "another store"],
  ["SQLite", "memory"],
  ["another store", "memory"],
] as const)("the directory of a machine in %s refuses one in %s, and stays as it is", (owner, other) => {
  const hasSqlite = [owner, other].includes("SQLite");
  it.for([
    { hasSnapshot: false, isEarlier: false },
    { hasSnapshot: true, isEarlier: false },
    { hasSnapshot: true, isEarlier: true },
    ...(owner === "SQLite" ? [{ hasSnapshot: false, isEarlier: true }] : []),
  ])("%o", async (setting, { skip }) => {
    if (hasSqlite) skip(...WITHOUT_SQLITE);
    const machine = MACHINES[owner]();
    const data = await directoryOf(machine, setting);
    const before = contentsOf(data);
    await expect(start(MACHINES[other](), data)).rejects.toThrow("holds the data of");
    expect(contentsOf(data)).toEqual(before);
    rmSync(join(data, "machine"), { recursive: true, force: true });
    expect(await linesIn(machine, data)).toEqual(["a"]);
  });
});

it("a machine in memory keeps its directory after a durable one has left machine/ there", async () => {
  const data = await directoryOf(journal as Machine, { hasSnapshot: true, isEarlier: true });
  addToStore(data, "state.db");
  expect(await linesIn(journal as Machine, data)).toEqual(["a"]);
});

it("a new directory may have the application's own machine/, but no database to import", async () => {
  const directoryWith = (file: string) => addToStore(temporaryDirectory(), file);
  expect(await linesIn(journal as Machine, directoryWith("commands.js"))).toEqual([]);
  await expect(start(journal as Machine, directoryWith("state.db"))).rejects.toThrow("holds the data of");
});

it("an earlier release's directory without a snapshot may have the application's own machine/", async () => {
  const data = await directoryOf(journal as Machine, { isEarlier: true });
  addToStore(data, "commands.js");
  expect(await linesIn(journal as Machine, data)).toEqual(["a"]);
});

it("a machine in memory gets its directory back once a stray database is moved out", async () => {
  const data = await directoryOf(journal as Machine, { isEarlier: true });
  addToStore(data, "state.db");
  await expect(start(journal as Machine, data)).rejects.toThrow("move machine/ out of it");
  rmSync(join(data, "machine"), { recursive: true });
  expect(await linesIn(journal as Machine, data)).toEqual(["a"]);
});

it("another store may write snapshots that look like a plain state", async () => {
  const definition = Reflect.get(durableJournal(ledgers()), DEFINITION);
  const machine = defineDurableMachine({ ...definition, snapshot: () => [Uint8Array.of(3, 0, 0, 0, 0x82, 0, 0x80)] });
  const data = await directoryOf(machine as Machine, { hasSnapshot: true, isEarlier: true });
  expect(await linesIn(machine as Machine, data)).toEqual(["a"]);
});

it("a snapshot is not taken for a plain state because of two bytes, which an encrypted database may have", async () => {
  const definition = Reflect.get(durableJournal(ledgers()), DEFINITION);
  const salt = Uint8Array.of(1, 2, 3, 4, 0x82, 0, 0x80, 8, 9, 10, 11, 12, 13, 14, 15, 16);
  const machine = defineDurableMachine({ ...definition, snapshot: () => [salt] });
  const data = await directoryOf(machine as Machine, { hasSnapshot: true, isEarlier: true });
  await expect(start(journal as Machine, data)).rejects.toThrow("holds the data of a durable machine");
});

it.for(["memory", "SQLite"] as const)(
  "a snapshot of a machine in %s lets the record note the kind",
  async (kind, t) => {
    if (kind === "SQLite") t.skip(...WITHOUT_SQLITE);
    const machine = MACHINES[kind]();
    const data = await directoryOf(machine, { hasSnapshot: true, isEarlier: true });
    const replica = await start(machine, data);
    onTestFinished(() => replica.stop());
    await expect.poll(() => recordIn(data).facts.isDurable, { timeout: 60_000 }).toBe(kind === "SQLite");
  },
);

it.for(["no database", "nothing", "half a database"])(
  "SQLite keeps its file if a snapshot has %s",
  async (kind, { skip }) => {
    skip(...WITHOUT_SQLITE);
    const data = await directoryOf(inSqlite as Machine, {});
    const directory = async () => join(data, "machine");
    const store = await inSqlite.openStore({ id: 1, directory, slicer: new TimeSlicer(setImmediate) });
    onTestFinished(() => store.close?.());
    const pieces: Uint8Array[] = [];
    for await (const piece of store.snapshot(() => undefined)) pieces.push(piece);
    const whole = Buffer.concat(pieces);
    const bytes =
      kind === "no database" ? whole.subarray(1) : whole.subarray(0, kind === "nothing" ? 0 : whole.length / 2);
    await expect(store.restore(streamOf([bytes]))).rejects.toThrow("state.db is unchanged");
    const db = openDatabase(join(data, "machine/state.db"));
    onTestFinished(() => void db.close());
    expect(db.prepare("SELECT line FROM lines").all()).toEqual([{ line: "a" }]);
  },
);

it("SQLite restores a snapshot although `connect` locks another file", async ({ skip }) => {
  skip(...WITHOUT_SQLITE);
  const attached = join(temporaryDirectory(), "cache.db");
  const connect = (file: string) => {
    const db = openDatabase(file);
    db.exec(`PRAGMA busy_timeout = 0; PRAGMA locking_mode = EXCLUSIVE; ATTACH '${attached}' AS cache`);
    db.exec("PRAGMA cache.user_version = 1");
    return db;
  };
  const machine = sqliteJournal(connect) as Machine;
  const data = await directoryOf(machine, { hasSnapshot: true });
  rmSync(join(data, "machine"), { recursive: true });
  expect(await linesIn(machine, data)).toEqual(["a"]);
});

it("SQLite restores a snapshot without giving its file to the driver", async ({ skip }) => {
  skip(...WITHOUT_SQLITE);
  const data = await directoryOf(inSqlite as Machine, { hasSnapshot: true });
  rmSync(join(data, "machine"), { recursive: true });
  const opened = new Set<string>();
  const connect = (file: string) => {
    opened.add(basename(file));
    return openDatabase(file);
  };
  expect(await linesIn(sqliteJournal(connect) as Machine, data)).toEqual(["a"]);
  expect([...opened]).toEqual(["state.db"]);
});
