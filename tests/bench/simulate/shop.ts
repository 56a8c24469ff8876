/** A SQLite machine with schemas, callers and two tables. */

import { createRequire } from "node:module";
import * as v from "valibot";
import { defineDurableMachine, sqliteStore } from "../../../host/replica.js";
import { SQLITE_DRIVER } from "../programs.js";

interface Database {
  exec(sql: string): unknown;
  close(): unknown;
  prepare(sql: string): {
    get(...values: unknown[]): Record<string, unknown> | undefined;
    all(...values: unknown[]): unknown[];
    run(...values: unknown[]): { changes: number; lastInsertRowid: number };
  };
}

const Driver: new (file: string) => Database = createRequire(import.meta.url)(SQLITE_DRIVER);
const item = v.object({ sku: v.string(), count: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(20)) });
const addStock = (db: Database, sku: unknown, count: unknown) =>
  db.prepare("UPDATE products SET stock = stock + ? WHERE sku = ?").run(count, sku).changes > 0;

export const shop = defineDurableMachine({
  name: "shop",
  ...sqliteStore((file) => new Driver(file)),
  atomic: true,
  caller: v.string(),
  initial: (db) =>
    db.exec(`CREATE TABLE products (sku TEXT PRIMARY KEY, stock INTEGER CHECK (stock >= 0));
      CREATE TABLE orders (id INTEGER PRIMARY KEY, buyer TEXT NOT NULL, sku TEXT, count INTEGER);
      INSERT INTO products VALUES ('kettle', 50), ('teapot', 20)`),
  inputs: { restock: item, order: item, cancel: v.number() },
  commands: {
    restock: (db, { count, sku }) => addStock(db, sku, count),
    order(db, { count, sku }, { caller }) {
      if (!addStock(db, sku, -count)) throw new Error("no such product");
      return db.prepare("INSERT INTO orders VALUES (NULL, ?, ?, ?)").run(caller, sku, count).lastInsertRowid;
    },
    cancel(db, id, { caller }) {
      const order = db.prepare("DELETE FROM orders WHERE id = ? AND buyer = ? RETURNING *").get(id, caller);
      return order !== undefined && addStock(db, order["sku"], order["count"]);
    },
  },
  queries: { mine: (db, _, { caller }) => db.prepare("SELECT * FROM orders WHERE buyer = ? ORDER BY id").all(caller) },
});

export const invariants = {
  "orders have products": (db: Database) =>
    db.prepare("SELECT 1 FROM orders WHERE sku NOT IN (SELECT sku FROM products)").get() === undefined,
};
