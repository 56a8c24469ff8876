import { join } from "node:path";
import { fileURLToPath } from "node:url";
import Database from "better-sqlite3";
import { drizzle } from "drizzle-orm/better-sqlite3";
import { migrate } from "drizzle-orm/better-sqlite3/migrator";
import { defineDurableMachine, sqliteStore } from "metalraft";
import journal from "./migrations/meta/_journal.json" with { type: "json" };
import { lots } from "./schema.ts";

const migrationsFolder = join(fileURLToPath(import.meta.url), "../migrations");

export const auction = defineDurableMachine({
  name: "auction",
  version: journal.entries.length,
  ...sqliteStore((file) => new Database(file)),
  atomic: true,
  strict: true,
  initial: (db) => migrate(drizzle(db), { migrationsFolder }),
  migrate: (db) => migrate(drizzle(db), { migrationsFolder }),
  commands: {
    open: (db, title: string) => drizzle(db).insert(lots).values({ title, reserve: 10 }).run().lastInsertRowid,
  },
  queries: { lots: (db) => drizzle(db).select().from(lots).orderBy(lots.id).all() },
});
