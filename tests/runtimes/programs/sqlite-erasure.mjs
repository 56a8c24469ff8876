/** Follows the guide's steps for erasing data, which the test puts into steps.mjs. It prints the files that have the data. */

// @ts-nocheck: it imports the built package
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import Database from "better-sqlite3";
import { defineDurableMachine, MemoryNetwork, sqliteStore, startReplica } from "metalraft";
import { commands, purge } from "./steps.mjs";

const MAIL = "ada@example.org";
const app = defineDurableMachine({
  name: "users",
  ...sqliteStore((file) => new Database(file)),
  initial: (db) => db.exec("CREATE TABLE users (id INTEGER PRIMARY KEY, mail UNIQUE)"),
  commands: { ...commands, add: (db, mail) => db.prepare("INSERT INTO users (mail) VALUES (?) RETURNING *").get(mail) },
  queries: { mails: (db) => db.prepare("SELECT mail FROM users").pluck().all() },
});
const shared = { network: new MemoryNetwork(), members: { 1: "a", 2: "b", 3: "c" }, keys: { lifetime: 1 } };
const optionsOf = (id) => ({ ...shared, id, data: `data/${id}` });
const holders = () =>
  readdirSync("data", { recursive: true }).filter(
    (name) => statSync(`data/${name}`).isFile() && readFileSync(`data/${name}`).includes(MAIL),
  );
const startAll = () => Promise.all([1, 2, 3].map((id) => startReplica(app, optionsOf(id))));

let replicas = await startAll();
const ada = await replicas[0].commands.add(MAIL, { key: "sign-up" });
await replicas[0].commands.add("bob@example.org");
await replicas[0].node.snapshot();
await Promise.all(replicas.map((replica) => replica.stop()));
const before = holders();

replicas = await startAll();
let signUps = 0;
const acknowledged = [];
const signUp = (replica, mail) => replica.commands.add(mail).then(() => acknowledged.push(mail));
// A call at the member that restarts may fail.
const load = setInterval(() => signUp(replicas[++signUps % 3], `${signUps}@example.org`).catch(() => {}), 5);
await replicas[1].commands.erase(ada.id);
await sleep(2 * shared.keys.lifetime);
for (const [at, replica] of replicas.entries()) {
  await replica.node.snapshot();
  await replica.stop();
  replicas[at] = await purge(startReplica, app, optionsOf(replica.id));
}
clearInterval(load);
const expected = [...acknowledged];
for (const mails of await Promise.all(replicas.map(({ queries }) => queries.mails())))
  assert.ok(expected.length > 0 && expected.every((mail) => mails.includes(mail)));
await Promise.all(replicas.map((replica) => replica.stop()));
console.log(JSON.stringify({ before, after: holders() }));
