/** The rules of `sqliteStore` one by one, without a replica around it. Each has a mutant. */

import fs from "node:fs";
import { writeFile } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { TransactionKind } from "../../../../host/machine/machine.js";
import { DatabaseFile } from "../../../../host/machine/sqlite/database-file.js";
import { type Statement, selectValue, storedIndexOf } from "../../../../host/machine/sqlite/driver.js";
import { parseMigrations, runMigrations } from "../../../../host/machine/sqlite/schema/migration-list.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, SQLITE_DRIVER, WITHOUT_SQLITE } from "../../../support/sqlite.js";

beforeEach(({ skip }) => skip(...WITHOUT_SQLITE));

const SCHEMA = `CREATE TABLE users (id INTEGER PRIMARY KEY); INSERT INTO users VALUES (1);
  CREATE TABLE orders (user REFERENCES users ON DELETE CASCADE); INSERT INTO orders VALUES (1)`;
const add = (id: number) => `INSERT INTO users VALUES (${id})`;
const usersIn = (db: Database) => selectValue(db, "SELECT group_concat(id) FROM users");
const ordersIn = (db: Database) => selectValue(db, "SELECT count(*) FROM orders");

function connect(path: string): Database {
  const db = openDatabase(path);
  onTestFinished(() => void db.close());
  return db;
}

/** A database whose entry 1 has created the schema. `outside` sees only what is committed. */
async function open() {
  const file = await DatabaseFile.open(join(temporaryDirectory(), "state.db"), openDatabase, true);
  onTestFinished(() => file.close());
  const { transactions } = file;
  const { db } = file.writer;
  let index = 0;
  const run = (work: string | (() => void), kind: TransactionKind = "command") => {
    transactions.kind = kind;
    return transactions.run(++index, typeof work === "string" ? () => void db.exec(work) : work);
  };
  await run(SCHEMA);
  return { db, file, run, transactions, outside: connect(file.path) };
}

it("a list of migrations must begin with those that have run", async () => {
  const { db, run } = await open();
  const migrate = (from: number, ...ids: number[]) =>
    run(() => runMigrations(db, parseMigrations("a machine", ids.map(add)), from), "migration");
  await migrate(1, 1, 2);
  await expect(migrate(2, 1, 3, 4)).rejects.toThrow(`migration 2 (${add(3)}) differs`);
  await migrate(2, 1, 2, 4);
  expect(usersIn(db)).toBe("1,2,4");
});

describe("transactions", () => {
  it.each(["batch", "command", "migration"] as const)("refuse a %s that another process has applied", async (kind) => {
    const { file, outside, run, transactions } = await open();
    const order = "INSERT INTO orders VALUES (1)";
    const successor = await DatabaseFile.open(file.path, openDatabase, true);
    onTestFinished(() => successor.close());
    await successor.transactions.run(2, () => void successor.writer.db.exec(order));
    const repeated = kind === "batch" ? transactions.batch(() => run(order)) : run(order, kind);
    await expect(repeated).rejects.toThrow("another process has applied the entries up to 2");
    expect([ordersIn(outside), storedIndexOf(outside)]).toEqual([2, 2]);
  });

  it("commit a batch at its end, with its last index", async () => {
    const { outside, run, transactions } = await open();
    await transactions.batch(async () => {
      for (const id of [2, 3]) await run(add(id));
      expect(usersIn(outside)).toBe("1");
    });
    expect([usersIn(outside), storedIndexOf(outside)]).toEqual(["1,2,3", 3]);
  });

  it("keep the earlier commands of a batch when a statement rolls it back", async () => {
    const { outside, run, transactions } = await open();
    await transactions.batch(async () => {
      await run(add(2));
      await expect(run("INSERT OR ROLLBACK INTO users VALUES (1)")).rejects.toThrow("UNIQUE");
    });
    expect(usersIn(outside)).toBe("1,2");
  });

  it("check a deferred constraint at the end of each command, also in a batch", async () => {
    const { run, transactions } = await open();
    await run("CREATE TABLE notes (user REFERENCES users DEFERRABLE INITIALLY DEFERRED)");
    await transactions.batch(() => expect(run("INSERT INTO notes VALUES (9)")).rejects.toThrow("FOREIGN KEY"));
  });

  it("keep only the index of a command that is undone", async () => {
    const { db, outside, run, transactions } = await open();
    await run(() => {
      db.exec(add(2));
      transactions.undoCommand();
    });
    expect([usersIn(outside), storedIndexOf(outside)]).toEqual(["1", 2]);
  });

  it("keep nothing after a BEGIN without a COMMIT", async () => {
    const { outside, run } = await open();
    await run(`${add(2)}; BEGIN; ${add(3)}`);
    expect(usersIn(outside)).toBe("1,2");
  });
});

describe("a shared transaction", () => {
  /** Entries that end, outlive or spoil a transaction in some way. */
  const ENTRIES = [
    add(5),
    `${add(6)}; ${add(1)}`,
    "INSERT OR ROLLBACK INTO users VALUES (1)",
    `BEGIN; ${add(7)}`,
    `BEGIN; ${add(8)}; COMMIT`,
    "PRAGMA defer_foreign_keys = ON",
    "INSERT INTO orders VALUES (9)",
    "DROP TABLE orders; CREATE TABLE orders (user REFERENCES users DEFERRABLE INITIALLY DEFERRED)",
    "DROP TABLE orders; CREATE TABLE orders (user CHECK (user < 9) UNIQUE ON CONFLICT ROLLBACK)",
    "INSERT INTO orders VALUES (1), (1)",
  ];
  const stateOf = (db: Database) => `${storedIndexOf(db)}: users ${usersIn(db)}, ${ordersIn(db)} orders`;

  /** Runs entries until one fails. `states` has what a crash would have left during and after each, and at the end. */
  async function play(entries: readonly string[], isShared: boolean) {
    const { db, outside, run, transactions } = await open();
    const states = [stateOf(outside)];
    const apply = async () => {
      for (const sql of entries) {
        await run(() => {
          db.exec(sql);
          states.push(stateOf(outside));
        });
        states.push(stateOf(outside));
      }
    };
    const error = await (isShared ? transactions.batch(apply) : apply()).catch(String);
    const failed = stateOf(outside);
    await transactions.batch(() => run("INSERT INTO users SELECT max(id) + 10 FROM users"));
    return { states, end: [error, failed, stateOf(outside)] };
  }

  it.each(ENTRIES)("commits only states that single transactions have too, after %s", async (first) => {
    for (const second of ENTRIES) {
      const entries = ["INSERT INTO users SELECT max(id) + 1 FROM users", add(3), first, second, add(4)];
      const [alone, shared] = [await play(entries, false), await play(entries, true)];
      expect(shared.end, second).toEqual(alone.end);
      expect(alone.states, second).toEqual(expect.arrayContaining(shared.states));
    }
  });

  it("commits the earlier entries if the batch fails between two", async () => {
    const { outside, run, transactions } = await open();
    const failing = transactions.batch(() => run(add(2)).then(() => Promise.reject(new Error("no such bundle"))));
    await expect(failing).rejects.toThrow("no such bundle");
    expect(stateOf(outside)).toBe("2: users 1,2, 1 orders");
  });

  it.each(["migration", "rehearsal"] as const)("is committed before a %s, which may be rolled back", async (kind) => {
    const { outside, run, transactions } = await open();
    await transactions.batch(async () => {
      await run(add(2));
      await expect(run(`${add(3)}; ${add(1)}`, kind)).rejects.toThrow("UNIQUE");
    });
    expect(stateOf(outside)).toBe("2: users 1,2, 1 orders");
  });

  it("runs again if a command has replaced it by a transaction of its own", async () => {
    const { file, outside, run, transactions } = await open();
    await transactions.batch(async () => {
      await run(add(2));
      await run(() => void file.writer.raw.exec(`ROLLBACK; BEGIN; ${add(3)}`));
    });
    expect(stateOf(outside)).toBe("3: users 1,2,3, 1 orders");
  });

  it("runs again if a SQL function has rolled it back, and keeps no write twice", async ({ skip }) => {
    skip(SQLITE_DRIVER !== "node:sqlite", "better-sqlite3 lets no SQL function run statements");
    const { db, file, outside, run, transactions } = await open();
    const { raw } = file.writer;
    Object(db).function("give_up", () => void raw.exec("ROLLBACK"));
    await transactions.batch(async () => {
      await run(add(2));
      await run(() => {
        db.prepare("SELECT give_up()").get();
        // If the loss went unnoticed until later, this write would be committed now, and again in the second run.
        raw.exec("INSERT INTO orders VALUES (1)");
      });
    });
    expect(stateOf(outside)).toBe("3: users 1,2, 2 orders");
  });

  it.each(["between two entries", "at its end"])("that is lost %s is never taken for committed", async (when) => {
    const { file, outside, run, transactions } = await open();
    const batch = transactions.batch(async () => {
      await run(add(2));
      file.writer.raw.exec("ROLLBACK");
      if (when === "between two entries") await run(add(3));
    });
    const isCommitted = await batch.then(() => true).catch(() => false);
    expect([isCommitted, usersIn(outside)]).toEqual(when === "at its end" ? [false, "1"] : [true, "1,2,3"]);
  });
});

describe("the guards of a statement that has run before", () => {
  it.each(["prepare", "run"])("notice at its %s that an unwrapped call has ended the transaction", async (when) => {
    const { db, file, outside, run } = await open();
    const prepare = () => db.prepare("SELECT 1");
    await run(() => void prepare().get());
    await run(() => {
      const earlier = prepare();
      file.writer.raw.exec("ROLLBACK");
      void (when === "prepare" ? prepare() : earlier.get());
      file.writer.raw.exec(add(2));
      expect(usersIn(outside)).toBe("1");
    });
    expect([usersIn(outside), storedIndexOf(outside)]).toEqual(["1,2", 3]);
  });

  it("notice at once that it has rolled a batch back, even if the command catches the error", async () => {
    const { db, file, outside, run, transactions } = await open();
    await run(`CREATE TABLE notes (id); INSERT INTO notes VALUES (1)`);
    await transactions.batch(async () => {
      await run(add(2));
      await run(() => {
        // No wrapper sees the text of this trigger, so the statement looks ordinary.
        file.writer.raw.exec("CREATE TEMP TRIGGER no BEFORE DELETE ON notes BEGIN SELECT RAISE(ROLLBACK, 'no'); END");
        expect(() => db.prepare("DELETE FROM notes").run()).toThrow("no");
        file.writer.raw.exec(add(3));
      });
    });
    expect(usersIn(outside)).toBe("1,2,3");
  });

  it("turn its COMMIT into a savepoint, although an entry of 0.2.0 has run it as it is", async () => {
    const { db, outside, run } = await open();
    await run("COMMIT", "verbatim");
    await run(() => {
      for (const sql of ["BEGIN", add(2), "COMMIT"]) db.exec(sql);
      expect(usersIn(outside)).toBe("1");
    });
  });

  it("keep it from writing in a query, and from dropping dependent rows", async () => {
    const { db, file, run } = await open();
    const touch = () => void db.prepare("UPDATE orders SET user = 1").run();
    for (let use = 0; use < 2; use++) {
      await run(touch);
      await expect(file.writer.read(touch)).rejects.toThrow("a query may write only");
      await expect(run("PRAGMA foreign_keys = OFF; DROP TABLE users")).rejects.toThrow("rows of orders");
    }
  });
});

describe("the statement cache", () => {
  it("takes no text for the key of a statement with a mode", async () => {
    const { db, run } = await open();
    const mode = "safeIntegers" in db.prepare("SELECT 1") ? "safeIntegers" : "setReadBigInts";
    await run(() => {
      Object(db.prepare("SELECT 1"))[mode](true);
      for (const start of ["", "\0"]) expect(() => db.prepare(`${start}${mode}(true) SELECT 1`).get()).toThrow();
    });
  });

  it("keeps the mode of a shared statement that needs a compilation of its own", async () => {
    const { db, run } = await open();
    const mode = "safeIntegers" in db.prepare("SELECT 1") ? "safeIntegers" : "setReadBigInts";
    await run(() => {
      const statements: Statement[] = [1, 2].map(() => db.prepare("SELECT id FROM users"));
      for (const statement of statements) Object(statement)[mode](true);
      for (const statement of statements) expect([...(statement.iterate?.() ?? [])]).toEqual([{ id: 1n }]);
    });
  });

  it("forgets a statement whose table is dropped", async () => {
    const { db, run } = await open();
    for (let use = 0; use < 2; use++) await run(() => void db.prepare("SELECT * FROM orders"));
    await run("DROP TABLE orders");
    await run(() => expect(() => db.prepare("SELECT * FROM orders")).toThrow("no such table"));
  });

  it.each(["before", "after"])("keeps an iterator apart from a statement that is prepared %s it", async (when) => {
    const { db, run } = await open();
    await run(add(2));
    await run(() => {
      const prepare = (): Statement => db.prepare("SELECT id FROM users");
      const earlier = when === "before" ? prepare() : undefined;
      const rows = prepare().iterate?.();
      rows?.next();
      expect([(earlier ?? prepare()).get(), rows?.next().value]).toEqual([{ id: 1 }, { id: 2 }]);
    });
  });
});

it.each([
  ["is skipped if it would keep the rowids", "id INTEGER PRIMARY KEY", 2],
  ["is tried if it would change rowids, as it does on the other members", "id", 1],
])("a VACUUM that seems to lack room %s", async (_, column, rowid) => {
  const { outside, run } = await open();
  await run(`CREATE TABLE notes (${column}); INSERT INTO notes VALUES (1), (2); DELETE FROM notes WHERE id = 1`);
  await run("CREATE TABLE dropped AS SELECT zeroblob(100000); DROP TABLE dropped");
  const full = { ...fs.statfsSync("."), bavail: 0 };
  const spy = vi.spyOn(fs, "statfsSync").mockReturnValue(full);
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  await run("VACUUM");
  const hasFreePages = Number(selectValue(outside, "PRAGMA freelist_count")) > 10;
  expect([selectValue(outside, "SELECT rowid FROM notes"), hasFreePages]).toEqual([rowid, rowid === 2]);
});

describe("an image", () => {
  /** @param meanwhile runs as soon as commands may continue */
  async function copyOf(file: DatabaseFile<Database>, meanwhile = () => {}) {
    const path = join(temporaryDirectory(), "copy.db");
    await writeFile(path, file.snapshot(meanwhile));
    return connect(path);
  }

  it("has the newest pages that another reader holds back in the write-ahead log", async () => {
    const { file, outside, run } = await open();
    outside.exec("BEGIN; SELECT * FROM users");
    for (const id of [2, 3]) await run(add(id));
    expect(usersIn(await copyOf(file))).toBe("1,2,3");
  });

  it("lacks later changes, even after a checkpoint", async () => {
    const { file, outside } = await open();
    const copy = await copyOf(file, () => void outside.exec(`${add(2)}; PRAGMA wal_checkpoint`));
    expect([usersIn(copy), usersIn(outside)]).toEqual(["1", "1,2"]);
  });
});

describe("a migration", () => {
  const rebuild = (rows: string) => `CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next VALUES ${rows};
    DROP TABLE users; ALTER TABLE next RENAME TO users`;

  it("changes nothing in its rehearsal", async () => {
    const { outside, run } = await open();
    await run(add(2), "rehearsal");
    expect([usersIn(outside), storedIndexOf(outside)]).toEqual(["1", 1]);
  });

  it("rebuilds a table without deleting its dependent rows, and leaves foreign keys on", async () => {
    const { outside, run } = await open();
    await run(rebuild("(1), (2)"), "migration");
    expect([usersIn(outside), ordersIn(outside)]).toEqual(["1,2", 1]);
    await expect(run("INSERT INTO orders VALUES (9)")).rejects.toThrow("FOREIGN KEY");
  });

  it("fails if it leaves a row without its parent", async () => {
    const { outside, run } = await open();
    await expect(run(rebuild("(2)"), "migration")).rejects.toThrow("a row of orders refers to no row of users");
    expect(usersIn(outside)).toBe("1");
  });
});

it("names a function that ignores the path that it gets", async () => {
  const directory = temporaryDirectory();
  for (const other of [join(directory, "app.db"), ":memory:"]) {
    const opening = DatabaseFile.open(join(directory, "state.db"), () => openDatabase(other), true);
    await expect(opening).rejects.toThrow("has opened another database");
  }
});
