/** A cluster that begins with an existing SQLite file. */

import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { defineDurableMachine, type Machine, sqliteStore } from "../../../../host/index.js";
import { runMigrations } from "../../../../host/machine/sqlite/schema/migration-list.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { Deployment } from "./deployment.js";

const [CREATE, ADD, UPDATE] = ["CREATE TABLE stock (sku)", "ALTER TABLE stock ADD qty", "UPDATE stock SET sku = 'b'"];

function shop(schema: object): Machine {
  let latest: Database;
  return defineDurableMachine({
    name: "shop",
    ...sqliteStore((file) => (latest = openDatabase(file))),
    ...schema,
    commands: {},
    queries: { sku: () => latest.prepare("SELECT sku FROM stock").get()?.["sku"] },
  }) as Machine;
}

/** The parts of a member whose directory has a database with one row. */
function imported(create: (db: Database) => unknown) {
  const directory = temporaryDirectory();
  const db = openDatabase(join(directory, "state.db"));
  create(db);
  db.exec("INSERT INTO stock (sku) VALUES ('a')");
  db.close();
  return { directory: async () => directory };
}

const byHand = (db: Database) => db.exec(CREATE);
const byAnotherCluster = (db: Database) => runMigrations(db, shop({ migrations: [CREATE] }).migrations as never, 0);

describe.skipIf(WITHOUT_SQLITE[0])("an imported database", () => {
  it("is not outvoted by the empty members before the founding", async () => {
    const cluster = new Deployment(3);
    const parts = imported(byHand);
    cluster.onCreated = ({ node }) => {
      const propose = node.propose.bind(node);
      node.propose = (...entry) => node.compareStates().then(() => propose(...entry));
    };
    for (const id of cluster.ids) await cluster.start(shop({ migrations: [CREATE] }), id, id === 1 ? parts : {});
    await cluster.until(() => cluster.ids.every((id) => cluster.member(id).isReady));
    expect(cluster.told).not.toContain("differ");
  });

  it.each([
    ["a column of a migration", byHand, { migrations: [CREATE, ADD] }, "lacks the column stock.qty of version 2"],
    ["a column of initial", byHand, { initial: (db: Database) => db.exec(`${CREATE}; ${ADD}`) }, "stock.qty"],
    ["a migration of rows", byAnotherCluster, { migrations: [CREATE, UPDATE] }, "has run 1 of the program's 2"],
  ])("is refused if it lacks %s, and still fits the earlier release", async (_, create, schema, message) => {
    const cluster = new Deployment(1);
    const parts = imported(create);
    await expect(cluster.start(shop(schema), 1, parts)).rejects.toThrow(message);
    await cluster.start(shop({ migrations: [CREATE] }), 1, parts);
    expect(await cluster.queryAll("sku")).toEqual(["a"]);
  });
});
