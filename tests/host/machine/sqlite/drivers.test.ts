/** What `sqliteStore` does for the sake of one driver. tests/runtimes/sqlite-drivers.test.ts has the real drivers. */

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { defineDurableMachine, sqliteStore, startReplica } from "../../../../host/index.js";
import { Connection } from "../../../../host/machine/sqlite/connection.js";
import { DatabaseFile } from "../../../../host/machine/sqlite/database-file.js";
import { untilCollected } from "../../../support/garbage.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";

beforeEach(({ skip }) => skip(...WITHOUT_SQLITE));

describe("on Bun", () => {
  /** A connection to a mock of Bun's driver, in which each call changes two rows. */
  function onBun(release: string) {
    Object.defineProperty(process.versions, "bun", { value: release, configurable: true });
    onTestFinished(() => void Reflect.deleteProperty(process.versions, "bun"));
    const execute = vi.fn((_sql: string, ..._parameters: unknown[]) => ({ changes: 2 }));
    const close = vi.fn();
    const connection = new Connection({ exec: execute, run: execute, prepare: () => ({ get: () => ({}) }), close });
    // In a command, a script reaches the driver whole.
    connection.scope = { run: (_sql, call) => call() };
    return { close, connection, execute };
  }

  it.each(["exec", "run"] as const)("before 1.5, %s runs a script one statement at a time", (method) => {
    const { connection, execute } = onBun("1.4.0");
    const trigger = "CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; SELECT 2; END";
    expect(connection.db[method](`SELECT ?, ';';;${trigger}; -- the end`, 7)).toEqual({ changes: 4 });
    expect(execute.mock.calls).toEqual([["SELECT ?, ';'", 7], [trigger]]);
  });

  it.each([
    ["1.3.11", 2, []],
    ["1.4.0", 2, [true]],
    ["1.5.0", 1, [true]],
    ["1.10.0", 1, [true]],
  ])("%s gets a script of the store in %i parts, and is closed with %j", (release, parts, args) => {
    const { close, connection, execute } = onBun(release);
    connection.raw.exec("SELECT 1; SELECT 2");
    connection.close();
    expect(execute).toHaveBeenCalledTimes(parts);
    expect(close.mock.calls).toEqual([args]);
  });
});

it("a new database is written before its second connection opens, so both read the same salt", async () => {
  const wasEmpty: boolean[] = [];
  const connect = (path: string) => {
    wasEmpty.push(!existsSync(path) || statSync(path).size === 0);
    return openDatabase(path);
  };
  const file = await DatabaseFile.open(join(temporaryDirectory(), "state.db"), connect, true);
  await file.close();
  expect(wasEmpty).toEqual([true, false]);
});

it.each([
  { isKept: false, expected: ["connection", "node"] },
  { isKept: true, expected: ["node"] },
])("a stopped replica is freed (the application keeps its connection: $isKept)", async ({ expected, isKept }) => {
  const [freed, kept] = [new Set<string>(), new Set<Database>()];
  const registry = new FinalizationRegistry((name: string) => freed.add(name));
  const machine = defineDurableMachine({
    name: "notes",
    ...sqliteStore(openDatabase),
    migrations: ["CREATE TABLE notes (body)", "CREATE INDEX bodies ON notes (body)"],
    commands: {
      add(db) {
        registry.register(db, "connection");
        if (isKept) kept.add(db);
        db.prepare("INSERT INTO notes VALUES (1)").run();
      },
    },
  });
  await startReplica(machine, { data: temporaryDirectory() }).then(async (replica) => {
    registry.register(replica.node, "node");
    await replica.commands.add();
    await replica.stop();
  });
  // A program goes on holding its machine.
  onTestFinished(() => void [machine, registry, kept]);
  await untilCollected(() => freed.size === expected.length);
  expect([...freed].sort()).toEqual(expected);
});
