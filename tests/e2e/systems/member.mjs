/** A member that keeps a list of numbers, and serves its calls. Arguments: id, HTTP port, members as JSON, and a driver of SQLite if any. */

// @ts-nocheck: it imports the built package
import { createRequire } from "node:module";
import { defineDurableMachine, defineMachine, sqliteStore, startReplica } from "metalraft/replica";
import { serveReplica } from "metalraft/server";

const [id, port, members, driver] = process.argv.slice(2);

function inMemory() {
  return defineMachine({
    name: "list",
    initial: () => ({ rows: [] }),
    commands: { add: ({ rows }, number, { random }) => void rows.push([number, random()]) },
    queries: { rows: ({ rows }) => rows },
  });
}

async function inSqlite() {
  const { default: Database } = await import(driver);
  return defineDurableMachine({
    name: "list",
    ...sqliteStore((file) => new Database(file)),
    initial: (db) => db.exec("CREATE TABLE list (number INTEGER, random REAL)"),
    commands: {
      add: (db, number, { random }) => void db.prepare("INSERT INTO list VALUES (?, ?)").run(number, random()),
    },
    queries: {
      rows(db) {
        const verdict = db.prepare("SELECT * FROM pragma_integrity_check").pluck().get();
        if (verdict !== "ok") throw new Error(verdict);
        return db.prepare("SELECT * FROM list ORDER BY rowid").raw().all();
      },
    },
  });
}

// The library would silently do without the native checksum. Wine 8 lacks a DLL that it needs.
if (process.platform !== "win32") createRequire(import.meta.url)("@node-rs/crc32");
const replica = await startReplica(driver === undefined ? inMemory() : await inSqlite(), {
  id: Number(id),
  members: JSON.parse(members),
  data: `data/${id}`,
  // A member that was down soon needs a snapshot. Emulated members, which have no SQLite, answer slowly.
  snapshot: { entries: 16 },
  capacity: { keepEntries: 0, electionTimeout: driver === undefined ? 5000 : 1000 },
});
await serveReplica(replica, { listen: `127.0.0.1:${port}`, calls: true });
console.error(`serving on ${process.platform} ${process.arch}`);
