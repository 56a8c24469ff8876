// @ts-nocheck: its packages are installed only for the test.
/** `simulate` with SQLite, with libraries in commands, and under the mock timers of node:test. The argument names the driver. */

import assert from "node:assert/strict";
import { appendFileSync, readdirSync } from "node:fs";
import { resolve } from "node:path";
import { mock } from "node:test";
import { DateTime } from "luxon";
import { defineDurableMachine, sqliteStore } from "metalraft";
import { simulate } from "metalraft/sim";
import { z } from "zod";

const driver = await import(process.argv[2]);
const Database = driver.DatabaseSync ?? driver.default;
const SCHEMA = `
  CREATE TABLE owners (id INTEGER PRIMARY KEY);
  INSERT INTO owners VALUES (1), (2);
  CREATE TABLE notes (value, owner REFERENCES owners DEFERRABLE INITIALLY DEFERRED);
  CREATE TABLE visits (at DEFAULT CURRENT_TIMESTAMP);`;
const options = { generate: { note: (random) => random.between(1, 3) }, runs: 1 };

const notes = (note, more) =>
  defineDurableMachine({
    name: "notes",
    ...sqliteStore((file) => new Database(file)),
    initial: (db) => db.exec(SCHEMA),
    commands: { note },
    ...more,
  });
const storing = (expression, more) =>
  notes((db) => void db.exec(`INSERT INTO notes (value) VALUES (${expression})`), more);
/** A store of the application's own, whose SQL no replica can pin. */
const OWN_STORE = {
  open: () => new Database(":memory:"),
  appliedIndex: () => 0,
  transaction: (_db, _index, apply) => apply(),
  snapshot: () => [],
  restore: () => undefined,
};

mock.timers.enable();

for (const [machine, message] of [
  [
    defineDurableMachine({
      name: "notes",
      ...OWN_STORE,
      commands: { note: (db) => db.prepare("SELECT '' || random() AS v").get().v },
    }),
    /reads SQLite's random\(\).*\n {2}at .*simulate\.mjs/s,
  ],
  [
    storing(
      "julianday('now') > julianday('2090-01-01')",
      sqliteStore((file) => new Database(file), { nativeDates: true }),
    ),
    /julianday\(\) in this statement.*nativeDates/s,
  ],
  [storing("date(0, 'unixepoch', 'localtime')"), /reads the time zone in SQLite's 'localtime'/],
  [storing("(SELECT id FROM owners LIMIT 1)"), /reads the order of rows without ORDER BY/],
  [notes((db) => db.prepare("SELECT id FROM owners ORDER BY id > 0").get().id), /rows that tie in an ORDER BY/],
  [storing("missing"), /throws .*no such column: missing/],
  [storing("1, 2"), /throws .*2 values for 1 columns/],
  [notes(async () => (await null) ?? Date.now()), /reads Date\.now\(\)/],
  [
    notes((db) => db.prepare("SELECT 'a' LIKE 'A' AS isLike").get().isLike, {
      initial: (db) => db.exec("PRAGMA case_sensitive_like = ON"),
    }),
    /restored a snapshot.*a connection's PRAGMA/,
  ],
]) {
  await assert.rejects(simulate(machine, options), { message });
}

// Commands, `initial` and migrations get equal values.
const NATURAL =
  "INSERT INTO visits DEFAULT VALUES; INSERT INTO notes (value) VALUES (hex(randomblob(8)) || datetime('now'))";
const natural = (more) =>
  notes((db) => void db.exec(NATURAL), {
    initial: (db) => db.exec(`${SCHEMA} CREATE UNIQUE INDEX ids ON notes (value); ${NATURAL}`),
    ...more,
  });
await simulate(natural(), options);
await simulate(natural({ version: 2, previous: natural(), migrate: (db) => db.exec(NATURAL) }), {
  ...options,
  upgradeFrom: natural(),
});

const hidden = notes((db) => void db.prepare("INSERT INTO visits VALUES (?)").run(Date.now()));
await assert.rejects(simulate(hidden, { ...options, view: () => "nothing" }), /reads Date\.now\(\).*The store holds/s);

// Owner 3 fails at the commit. The migration rebuilds a table that others refer to.
const note = (db, owner, { now }) => {
  const day = DateTime.fromISO(new Date(now).toISOString(), { zone: "utc" }).toISODate();
  db.prepare("INSERT INTO notes VALUES (unixepoch(?) || '', ?)").run(day, owner);
  db.prepare("CREATE VIEW IF NOT EXISTS pairs AS SELECT a.id FROM owners a, owners b ORDER BY 1").run();
  db.prepare("SELECT 1 FROM pairs, owners a, owners b ORDER BY a.id").get();
  db.exec("DROP VIEW pairs");
  return db.prepare("SELECT value FROM notes ORDER BY rowid DESC").get().value;
};
const previous = notes(note);
const migrate = (db) =>
  db.exec(`CREATE TABLE next (id INTEGER PRIMARY KEY, name); INSERT INTO next (id) SELECT id FROM owners;
           DROP TABLE owners; ALTER TABLE next RENAME TO owners`);
const { warnings } = await simulate(notes(note, { version: 2, previous, migrate, inputs: { note: z.int() } }), {
  ...options,
  runs: 2,
  upgradeFrom: previous,
  view: (db) => db.prepare("SELECT * FROM notes").all(),
  invariants: {
    "owners exist": (db) => db.prepare("SELECT 1 FROM notes WHERE owner = 3").get() === undefined,
    "functions keep their results": (_, step) =>
      !step?.result || step.result === String(Math.floor(step.now / 864e5) * 86_400),
  },
  sometimes: { "a commit is refused": (_, step) => /FOREIGN KEY/.test(step?.error?.message) },
});
// Whether `simulate` warns of a short search depends on the computer's speed.
assert.deepEqual(
  warnings.filter((text) => !text.includes("too short")),
  [],
);
const halfway = (db, owner) => {
  db.prepare("INSERT INTO notes VALUES (1, 1)").run();
  if (owner === 3) throw new Error("refused");
};
const count = (db) => db.prepare("SELECT count(*) AS n FROM notes").get().n;
const growsByOne = (db, step) => !step || step.error !== undefined || count(db) === count(step.before) + 1;
for (const atomic of [false, true]) {
  const summary = await simulate(notes(halfway, { atomic }), { ...options, members: 1, invariants: { growsByOne } });
  assert.equal(/changes the state, and then throws/.test(summary.warnings), !atomic);
}
const tagged = (tag) =>
  notes((db, name) => db.prepare("DELETE FROM rooms WHERE name = ?").run(name).changes > 0, {
    caller: z.string(),
    initial: (db) => db.exec("CREATE TABLE rooms (name); INSERT INTO rooms VALUES ('attic')"),
    inputs: { note: z.string() },
    queries: { rooms: (db) => db.prepare("SELECT name FROM rooms").all() },
    tags: { rooms: () => ["rooms"], note: () => [tag] },
  });
await assert.rejects(simulate(tagged("room")), /"note" changes the result of query "rooms".*1 command, 1 query/s);
await simulate(tagged("rooms"), { runs: 1, members: 1, faults: "none" });
const clock = () => Date.now();
const visiting = notes((db) => void db.prepare("INSERT INTO visits VALUES (?)").run(clock()), {
  strict: { except: ["visits"] },
});
await simulate(visiting, { ...options, faults: "none" });
// However the function uses its path, nothing is written to the project.
const files = readdirSync(".");
for (const pathOf of [
  (file) => resolve(file),
  (file) => appendFileSync(file, "") ?? file,
  (file) => appendFileSync(`${file}.lock`, "") ?? file,
]) {
  const store = sqliteStore((file) => new Database(pathOf(file)));
  await simulate(notes(count, store), { ...options, members: 1, faults: "none" });
  assert.deepEqual(readdirSync("."), files);
}
const logTime = () => DateTime.now();
const timed = await simulate(
  notes(() => void logTime()),
  options,
);
assert.match(timed.warnings[0], /"Date\.now\(\) in luxon"/);
console.log("passed");
