import { join } from "node:path";
import { fileURLToPath } from "node:url";
import Database from "better-sqlite3";
import { drizzle } from "drizzle-orm/better-sqlite3";
import { migrate } from "drizzle-orm/better-sqlite3/migrator";
import { defineDurableMachine, sqliteStore } from "metalraft";
import journal from "./migrations/meta/_journal.json" with { type: "json" };
import { lots } from "./schema.ts";

const migrationsFolder = join(fileURLToPath(import.meta.url), "../migrations");

/** Drizzle skips a migration that is older than the last applied one, as can happen when branches are merged. */
function upgrade(db: Database.Database) {
  migrate(drizzle(db), { migrationsFolder });
  const applied = db.prepare("SELECT created_at FROM __drizzle_migrations").pluck().all();
  const skipped = journal.entries.find(({ when }) => !applied.includes(when));
  if (skipped) throw new Error(`Drizzle skipped ${skipped.tag}: set its "when" in _journal.json to the current time`);
}

export const auction = defineDurableMachine({
  name: "auction",
  version: journal.entries.length,
  ...sqliteStore((file) => new Database(file)),
  initial: upgrade,
  migrate: upgrade,
  commands: {
    open: (db, title: string) => drizzle(db).insert(lots).values({ title, reserve: 10 }).run().lastInsertRowid,
  },
  queries: { lots: (db) => drizzle(db).select().from(lots).orderBy(lots.id).all() },
});
