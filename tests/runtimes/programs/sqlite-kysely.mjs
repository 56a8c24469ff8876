/** Handlers that end while Kysely still has statements in its queue, as tests for Node's runner. */

// @ts-nocheck: it imports the built package
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import Database from "better-sqlite3";
import { Kysely, SqliteDialect } from "kysely";
import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";

let late;

function add(database, names) {
  const orm = new Kysely({ dialect: new SqliteDialect({ database }) });
  return Promise.all([...names].map((name) => orm.insertInto("tags").values({ name }).execute())).then(() => undefined);
}
const all = (db) => db.prepare("SELECT name FROM tags ORDER BY rowid").pluck().all().join("");
const define = (more) =>
  defineDurableMachine({
    name: "tags",
    ...sqliteStore((file) => new Database(file)),
    initial: (db) => db.exec("CREATE TABLE tags (name UNIQUE); INSERT INTO tags VALUES ('x')"),
    commands: {
      add,
      all,
      forgetAwait: (db, names) => void add(db, names),
      addLater(db) {
        late = sleep(0).then(() => db.exec("INSERT INTO tags VALUES ('secret')"));
      },
    },
    queries: { add, all },
    ...more,
  });

async function start(context, machine, options) {
  const replica = await startReplica(machine, options);
  context.after(() => replica.stop());
  return replica;
}

for (const atomic of [true, false]) {
  test(`the next command of a batch sees all or none of them, with atomic: ${atomic}`, async (context) => {
    const { commands } = await start(context, define({ atomic }));
    const calls = [commands.all(), commands.add("xabc"), commands.forgetAwait("def"), commands.all()];
    const [, refused, , rows] = await Promise.allSettled(calls);
    assert.match(refused.reason.message, /UNIQUE/);
    assert.equal(rows.value, atomic ? "xdef" : "xabcdef");
  });
}

async function openStore(context) {
  const machine = define();
  const store = await machine.openStore({ id: 1, directory: async () => undefined });
  context.after(() => store.close());
  await store.durability.transaction(1, () => void machine.initial(store.state));
  return store;
}

const FAILURES = {
  query: ({ durability, state }) => durability.isolation.read(() => add(state, "xabcdef")),
  migration: ({ durability, state }) => durability.transaction(2, () => add(state, "xabcdef"), "migration"),
  rehearsal: (store) => store.rehearse((db) => add(db, "xabcdef")),
};
for (const [kind, fail] of Object.entries(FAILURES)) {
  test(`a failed ${kind} leaves no statement to the next command`, async (context) => {
    const store = await openStore(context);
    await assert.rejects(fail(store), /UNIQUE|readonly/);
    await store.durability.transaction(2, () => new Promise(setImmediate));
    assert.equal(all(store.state), "x");
  });
}

test("a write behind a timer is refused without its values", async (context) => {
  const replica = await start(context, define());
  await replica.commands.addLater();
  await assert.rejects(late, /^TypeError: INSERT INTO tags is outside a command/);
  assert.equal(await replica.queries.all(), "x");
});
