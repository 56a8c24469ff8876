/** A database of many MiB restarts, and then reaches a new member while commands continue. Arguments: the driver, MiB, and a port. */

// @ts-nocheck: it imports the built package
import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";

const [driver, mib, port] = process.argv.slice(2);
const { default: loaded, DatabaseSync, Database = DatabaseSync ?? loaded } = await import(driver);
const store = sqliteStore((file) => new Database(file));
const counts = { applied: 0, restored: 0 };

const blobs = defineDurableMachine({
  name: "blobs",
  ...store,
  restore(db, snapshot) {
    counts.restored++;
    return store.restore(db, snapshot);
  },
  initial: (db) => db.exec("CREATE TABLE blobs (name TEXT PRIMARY KEY, data BLOB)"),
  commands: {
    add(db, { name, bytes }) {
      counts.applied++;
      db.prepare("INSERT INTO blobs VALUES (?, zeroblob(?))").run(name, bytes);
    },
  },
  queries: {
    rows: (db) => db.prepare("SELECT count(*) AS count FROM blobs").get().count,
    check: (db) => db.prepare("PRAGMA quick_check").get().quick_check,
  },
});

const capacity = { keepEntries: 0, windowEntries: 64 };
const options = { id: 1, data: "data/1", address: `127.0.0.1:${port}`, capacity, timeout: 240_000 };
let first = await startReplica(blobs, options);
for (let count = 0; count < Number(mib); count++) await first.commands.add({ name: `large ${count}`, bytes: 1 << 20 });
const duplicate = await first.commands.add({ name: "large 0", bytes: 0 }).catch((error) => error.message);
// The log is cut behind the older of two snapshots.
for (const name of ["a", "b"]) await Promise.all([first.node.snapshot(), first.commands.add({ name, bytes: 1 })]);
await first.stop();

Object.assign(counts, { applied: 0, restored: 0 });
let began = performance.now();
first = await startReplica(blobs, options);
const restart = { ...counts, rows: await first.queries.rows() };
const restartMs = Math.round(performance.now() - began);

began = performance.now();
const joining = startReplica(blobs, { id: 2, data: "data/2", join: options.address, capacity, timeout: 240_000 });
await first.commands.add({ name: "meanwhile", bytes: 1 });
const second = await joining;
const joinMs = Math.round(performance.now() - began);
const joined = { restored: counts.restored, rows: await second.queries.rows(), check: await second.queries.check() };
await Promise.all([first.stop(), second.stop()]);
console.log(
  JSON.stringify({
    duplicate,
    restart,
    joined,
    restartMs,
    joinMs,
    peakMib: Math.round(process.resourceUsage().maxRSS / 1024),
  }),
);
