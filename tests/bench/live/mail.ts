/** The benchmark's machine: each reader watches the number of its latest message. */

import { createRequire } from "node:module";
import * as v from "valibot";
import { defineDurableMachine, defineMachine, type QueryContext, sqliteStore } from "../../../host/index.js";
import { SQLITE_DRIVER } from "../programs.js";

export interface Message {
  readonly to: number;
  readonly number: number;
}

const BASE = { name: "mail", caller: v.number() };
const TAGS = {
  send: ({ to }: Message) => [`inbox/${to}`],
  latest: (_: unknown, { caller }: QueryContext) => [`inbox/${caller}`],
};

export function mailInMemory(hasTags: boolean) {
  return defineMachine({
    ...BASE,
    initial: () => new Map<unknown, number>(),
    commands: { send: (mail, { number, to }: Message) => void mail.set(to, number) },
    queries: { latest: (mail, _, { caller }) => mail.get(caller) },
    ...(hasTags && { tags: TAGS }),
  });
}

export function mailInSqlite(hasTags: boolean) {
  const Database = createRequire(import.meta.url)(SQLITE_DRIVER);
  return defineDurableMachine({
    ...BASE,
    ...sqliteStore((file) => new Database(file)),
    initial: (db) => void db.exec("CREATE TABLE mail (reader INTEGER PRIMARY KEY, number INTEGER)"),
    commands: {
      send: (db, { number, to }: Message) => void db.prepare("REPLACE INTO mail VALUES (?, ?)").run(to, number),
    },
    queries: {
      latest: (db, _, { caller }) => db.prepare("SELECT number FROM mail WHERE reader = ?").get(caller)?.number,
    },
    ...(hasTags && { tags: TAGS }),
  });
}
