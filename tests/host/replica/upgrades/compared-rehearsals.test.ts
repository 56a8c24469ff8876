/** The results of a rehearsed migration are compared before its activation. */

import { describe, expect, it } from "vitest";
import { defineDurableMachine, defineMachine, type Machine, sqliteStore } from "../../../../host/index.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { Deployment } from "./deployment.js";

function inMemory(token?: string): Machine {
  const next = token && {
    version: 2,
    previous: inMemory(),
    migrate: (users: unknown) => [...(users as string[]), token],
  };
  const commands = { add: (users: string[]) => users.push("ada") };
  return defineMachine({ name: "users", initial: (): string[] => [], commands, ...next }) as Machine;
}

function inSqlite(token?: string): Machine {
  const migrate = (db: Database) => void db.prepare("INSERT INTO users VALUES (?)").run(token);
  return defineDurableMachine({
    name: "users",
    ...sqliteStore(openDatabase),
    initial: (db: Database) => void db.exec("CREATE TABLE users (name)"),
    commands: { add: (db: Database) => db.prepare("INSERT INTO users VALUES ('ada')").run().changes },
    ...(token && { version: 2, previous: inSqlite(), migrate }),
  }) as Machine;
}

describe.each([
  ["in memory", inMemory, false],
  ["in SQLite", inSqlite, WITHOUT_SQLITE[0]],
])("a migration %s that gives members different states", (_, define, isSkipped) => {
  it.skipIf(isSkipped)("is refused, also at later attempts, until it is corrected", async () => {
    const cluster = new Deployment(2);
    await cluster.startAll(define());
    for (const id of cluster.ids) await cluster.roll(define(`of host ${id}`), id);
    await cluster.until(() => cluster.told.includes("it gives the members different states"));
    for (let attempt = 0; attempt < 3; attempt++) {
      await cluster.command(1, "add");
      await cluster.sleep(3000);
    }
    expect(cluster.versions).toEqual([1, 1]);
    expect(cluster.operationsOf(2).admin["replicaView"]().program.activationFailure).toContain("different states");
    await cluster.roll(define("of host 1"), 2);
    await cluster.until(() => cluster.versions.every((version) => version === 2));
  });
});
