// The replicated state, and the commands that change it. Every member runs every command, so a command may use only
// the database and its arguments: no process.env or network. The build makes Date.now(), Math.random() and randomUUID()
// equal on all members.
import Sqlite, { type Database } from "better-sqlite3";
import { defineDurableMachine, sqliteStore } from "metalraft/replica";
import * as v from "valibot";
import { migrations } from "./migrations.ts";

// On an older Node, the driver would crash without a message.
if (Number(process.versions.napi) < 10) throw new Error("better-sqlite3 13 needs Node 22.14 or newer: upgrade Node");

export type Booking = { id: number; name: string; seats: number };
export type Message = { id: number; text: string; created: number; attempts: number };

const SEATS = 20;
const Positive = v.pipe(v.number(), v.safeInteger(), v.minValue(1));
const Name = v.pipe(v.string(), v.trim(), v.nonEmpty("Enter a name"), v.maxLength(80));

/** An error for the page to show. Without `expose`, an error's message stays on the server. */
const refusal = (message: string) => Object.assign(new Error(message), { expose: true });

export const freeSeats = (db: Database) =>
  SEATS - Number(db.prepare("SELECT total(seats) FROM bookings").pluck().get());

export const machine = defineDurableMachine({
  name: "app", // Data directories and backups are tied to this name.
  ...sqliteStore((file) => new Sqlite(file)),
  migrations,
  inputs: {
    book: v.object({ name: Name, seats: v.pipe(Positive, v.maxValue(8)) }),
    cancel: v.object({ id: Positive }),
    sent: v.object({ id: Positive }),
    notSent: v.object({ id: Positive, error: v.string() }),
    unsent: v.object({ now: v.number(), limit: Positive }),
    dropMessage: v.object({ id: Positive }),
  },
  commands: {
    book(db, { name, seats }, { now }) {
      if (seats > freeSeats(db)) throw refusal("Not enough seats are free");
      const { lastInsertRowid } = db.prepare("INSERT INTO bookings (name, seats) VALUES (?, ?)").run(name, seats);
      const text = `${name} has booked for ${seats}`;
      db.prepare("INSERT INTO outbox (text, created, due) VALUES (?, ?, ?)").run(text, now, now);
      return { id: Number(lastInsertRowid) };
    },
    cancel(db, { id }) {
      return db.prepare("DELETE FROM bookings WHERE id = ?").run(id).changes > 0;
    },
    sent: (db, { id }) => void db.prepare("DELETE FROM outbox WHERE id = ?").run(id),
    notSent(db, { id, error }, { now }) {
      // Exponential backoff, from 1 s to about 4 minutes. A message is retried until an operator drops it.
      const changes = "due = ? + (1000 << min(attempts, 8)), attempts = attempts + 1, error = ?";
      db.prepare(`UPDATE outbox SET ${changes} WHERE id = ?`).run(now, error, id);
    },
    retryMessages: (db, _, { now }) => db.prepare("UPDATE outbox SET due = ? WHERE attempts > 0").run(now).changes,
    dropMessage: (db, { id }) => db.prepare("DELETE FROM outbox WHERE id = ?").run(id).changes > 0,
  },
  queries: {
    overview: (db) => ({
      free: freeSeats(db),
      bookings: db.prepare<[], Booking>("SELECT * FROM bookings ORDER BY id").all(),
    }),
    unsent: (db, { now, limit }) =>
      db.prepare<number[], Message>("SELECT * FROM outbox WHERE due <= ? ORDER BY due, id LIMIT ?").all(now, limit),
    waitingMessages: (db) => db.prepare<[], Message>("SELECT * FROM outbox ORDER BY id LIMIT 1000").all(),
  },
});

export const outboxCalls = { pending: "unsent", done: "sent", failed: "notSent" } as const;
