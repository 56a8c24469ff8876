/** Changes settings that SQLite applies when it compiles a statement, after the same SQL has run. It needs `node:sqlite` of Node 24. */

// @ts-nocheck: it imports the built package
import assert from "node:assert/strict";
import { constants, DatabaseSync } from "node:sqlite";
import { defineDurableMachine, sqliteStore } from "metalraft";

/** Runs each function as a command of a new store. */
async function commands(onOpen, ...handlers) {
  const connect = (file) => {
    const db = new DatabaseSync(file);
    onOpen?.(db);
    return db;
  };
  const machine = defineDurableMachine({ name: "settings", ...sqliteStore(connect), commands: {} });
  const store = await machine.openStore({ id: 1, directory: async () => undefined });
  const create = (db) => db.exec("CREATE TABLE salaries (cents PRIMARY KEY); INSERT INTO salaries VALUES (900)");
  for (const [at, handler] of [create, ...handlers].entries())
    await store.durability.transaction(at + 1, () => void handler(store.state));
  await store.close();
}

const SALARY = "SELECT cents FROM salaries";
let isGuest = false;
const authorize = (db) =>
  db.setAuthorizer((_, table) => (isGuest && table === "salaries" ? constants.SQLITE_DENY : constants.SQLITE_OK));
const read = (db) => assert.equal(db.prepare(SALARY).get().cents, 900);
function expectDenied(call) {
  isGuest = true;
  assert.throws(call, /prohibited|not authorized/);
  isGuest = false;
}
const readAsGuest = (db) => expectDenied(() => read(db));
await commands(authorize, read, readAsGuest, read);
await commands(undefined, read, authorize, read, readAsGuest, read);

let kept;
await commands(
  undefined,
  (db) => (kept = [db.prepare(SALARY), db.prepare(SALARY)]),
  authorize,
  () => kept[0].get(),
  () => expectDenied(() => kept[1].get()),
);

const upper = (db) => db.prepare("SELECT upper('ß') AS text").get().text;
await commands(undefined, upper, (db) => {
  db.function("upper", { varargs: true }, (text) => text.toUpperCase());
  assert.equal(upper(db), "SS");
});

const clear = (db) => db.prepare("DELETE FROM salaries").run();
await commands(undefined, clear, (db) => {
  db.exec("INSERT INTO salaries VALUES (1)");
  const session = db.createSession();
  clear(db);
  assert.notEqual(session.changeset().length, 0);
  session.close();
});
console.log("passed");
