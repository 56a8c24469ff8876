/**
 * A machine in the starter's style: strict and atomic SQLite, checked inputs, statements that each call prepares, and
 * `authorize`.
 */

import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import * as v from "valibot";
import type * as Library from "../../../host/index.js";
import { SQLITE_DRIVER } from "../programs.js";

/** Later bookings replace earlier ones, so that all turns meet tables of one size. */
const ROWS = 1000;
const SCHEMA = `CREATE TABLE bookings (id INTEGER PRIMARY KEY, name TEXT NOT NULL, seats INTEGER NOT NULL);
  CREATE TABLE outbox (id INTEGER PRIMARY KEY, text TEXT NOT NULL, due INTEGER NOT NULL)`;

export async function startStarter(library: typeof Library, options: Library.ReplicaOptions) {
  const Database = createRequire(import.meta.url)(SQLITE_DRIVER);
  const machine = library.defineDurableMachine({
    name: "app",
    ...library.sqliteStore((file) => new Database(file)),
    atomic: true,
    strict: true,
    migrations: [SCHEMA],
    inputs: { book: v.object({ name: v.pipe(v.string(), v.trim(), v.nonEmpty()), seats: v.number() }) },
    commands: {
      book(db, { name, seats }, { index, now }) {
        const id = index % ROWS;
        if (db.prepare("SELECT seats FROM bookings WHERE id = ?").pluck().get(id) > seats) throw new Error("taken");
        db.prepare("REPLACE INTO bookings VALUES (?, ?, ?)").run(id, name, seats);
        db.prepare("REPLACE INTO outbox VALUES (?, ?, ?)").run(id, `${name} has booked for ${seats}`, now);
        return { id };
      },
    },
    queries: { booking: (db, id: number) => db.prepare("SELECT * FROM bookings WHERE id = ?").get(id) },
  });
  const replica = await library.startReplica(machine, options);
  const serve = async () => {
    const handler = library.callHandler(replica, { calls: true, authorize: ({ headers }) => headers.has("host") });
    const server = createServer(handler.node).listen(0, "127.0.0.1");
    await once(server, "listening");
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  return { node: replica.node, serve, submit: () => replica.commands.book({ name: "Ada", seats: 2 }) };
}
