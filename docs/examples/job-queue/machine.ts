import Database from "better-sqlite3";
import { defineDurableMachine, sqliteStore } from "metalraft";

export interface Job {
  id: number;
  body: string;
}

/** A job that is not done within this many ms goes to the next worker. */
const LEASE_MS = 60_000;

export const jobQueue = defineDurableMachine({
  name: "job-queue",
  ...sqliteStore((file) => new Database(file)),
  atomic: true,
  strict: true,
  initial: (db) =>
    db.exec(
      "CREATE TABLE jobs (id INTEGER PRIMARY KEY AUTOINCREMENT, body TEXT NOT NULL, due INTEGER NOT NULL DEFAULT 0)",
    ),
  commands: {
    push: (db, body: string) => Number(db.prepare("INSERT INTO jobs (body) VALUES (?)").run(body).lastInsertRowid),
    take(db, _, { now }) {
      const next = "SELECT id FROM jobs WHERE due <= ? ORDER BY id LIMIT 1";
      return db
        .prepare<number[], Job>(`UPDATE jobs SET due = ? WHERE id = (${next}) RETURNING id, body`)
        .get(now + LEASE_MS, now);
    },
    done: (db, id: number) => db.prepare("DELETE FROM jobs WHERE id = ?").run(id).changes === 1,
  },
  queries: { count: (db) => db.prepare<[], number>("SELECT count(*) FROM jobs").pluck().get() },
});
