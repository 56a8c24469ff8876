/** Tests for Node's runner, in a process that can write only to `volume`, which has 24 MiB. The argument names the driver. */

// @ts-nocheck: it imports the built package
import assert from "node:assert/strict";
import { rmSync, statfsSync, writeFileSync } from "node:fs";
import { afterEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";

const driver = await import(process.argv[2]);
const Database = driver.DatabaseSync ?? driver.default;

const definition = {
  name: "mail",
  ...sqliteStore((file) => new Database(file)),
  initial: (db) =>
    db.exec(`CREATE TABLE mails (id TEXT PRIMARY KEY, seen, body);
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000) INSERT INTO mails SELECT i, 0, zeroblob(1000) FROM n;
      CREATE TABLE indexed AS SELECT id FROM mails; CREATE INDEX by_id ON indexed (id);
      CREATE TABLE plain AS SELECT id FROM mails`),
  commands: { exec: (db, sql) => void db.exec(sql) },
  queries: { value: (db, sql) => Object.values(db.prepare(sql).get())[0] },
};
const mail = defineDurableMachine(definition);

const running = [];
const notices = new Map();
afterEach(async () => {
  await Promise.all(running.splice(0).map((replica) => replica.stop()));
  for (const name of ["data", "other", "filler"]) rmSync(`volume/${name}`, { recursive: true, force: true });
  notices.clear();
});

async function start(machine = mail, data = "volume/data") {
  const replica = await startReplica(machine, { data, onNotice: ({ kind, message }) => notices.set(kind, message) });
  running.push(replica);
  await replica.queries.value("SELECT 1");
  return replica;
}

function leaveOneMib() {
  const { bavail, bsize } = statfsSync("volume");
  writeFileSync("volume/filler", new Uint8Array(bavail * bsize - 2 ** 20));
}

test("a large UPDATE works, also after another replica of the process has gone", async () => {
  const other = await start(mail, "volume/other");
  const { commands, queries } = await start();
  await other.stop();
  rmSync("volume/other", { recursive: true });
  await commands.exec("UPDATE mails SET seen = 1");
  assert.equal(await queries.value("SELECT sum(seen) FROM mails"), 3000);
});

test("strict finds a missing table", async () => {
  await (await start()).stop();
  const initial = (db) => db.exec("CREATE TABLE drafts (body)");
  await start(defineDurableMachine({ ...definition, strict: true, initial }));
  while (!notices.has("schema-differs")) await sleep(10);
  assert.match(notices.get("schema-differs"), /the table drafts/);
});

for (const hasRoom of [true, false]) {
  test(`VACUUM leaves the same rowids, with room for it: ${hasRoom}`, async () => {
    const { commands, queries } = await start();
    if (!hasRoom) leaveOneMib();
    await commands.exec("DELETE FROM mails WHERE rowid < 9; DELETE FROM indexed WHERE rowid < 9; VACUUM");
    for (const table of ["mails", "indexed"]) assert.equal(await queries.value(`SELECT min(rowid) FROM ${table}`), 9);
    assert.equal(/VACUUM .* needs about \d+ MiB/.test(notices.get("vacuum-skipped")), !hasRoom);
  });
}

test("a VACUUM that changes rowids names the space that it needs, and completes once that is there", async () => {
  const replica = await start();
  const failure = new Promise((resolve) => replica.on("error", resolve));
  leaveOneMib();
  await assert.rejects(replica.commands.exec("DELETE FROM plain WHERE rowid < 9; VACUUM"));
  assert.match((await failure).message, /VACUUM .* needs about \d+ MiB .* table "plain"/);
  await replica.stop();
  rmSync("volume/filler");
  assert.equal(await (await start()).queries.value("SELECT min(rowid) || ' ' || count(*) FROM plain"), "1 2992");
});
