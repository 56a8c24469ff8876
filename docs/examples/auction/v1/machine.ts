import { fileURLToPath } from "node:url";
import Database from "better-sqlite3";
import { drizzle } from "drizzle-orm/better-sqlite3";
import { migrate } from "drizzle-orm/better-sqlite3/migrator";
import { defineDurableMachine, sqliteStore } from "metalraft";
import { lots } from "./schema.ts";

// Relative to this file, so that a frozen copy finds its own migrations.
const migrationsFolder = fileURLToPath(new URL("migrations", import.meta.url));

export const auction = defineDurableMachine({
  name: "auction",
  ...sqliteStore((file) => new Database(file)),
  atomic: true,
  strict: true,
  initial: (db) => migrate(drizzle(db), { migrationsFolder }),
  commands: { open: (db, title: string) => drizzle(db).insert(lots).values({ title }).run().lastInsertRowid },
  queries: { lots: (db) => drizzle(db).select().from(lots).orderBy(lots.id).all() },
});
