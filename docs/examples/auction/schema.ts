import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";

export const lots = sqliteTable("lots", {
  id: integer("id").primaryKey(),
  title: text("title").notNull(),
  status: text("status").notNull().default("open"),
  reserve: integer("reserve").notNull().default(0),
});
