/** The machines that wrote the archives. Their logs are replayed, so their behaviour must stay as it is. */

import * as v from "valibot";
import { type CommandContext, defineDurableMachine, defineMachine, sqliteStore } from "../../../host/index.js";
import { type Database, openDatabase } from "../../support/sqlite.js";

const CENTURY_MS = 3_155_760_000_000;

/** 0.3.0. Its second version doubles the price. */
export function offices(price = 5) {
  const initial = () => ({ sales: [] as unknown[], alarms: new Map<string, number>(), rung: [] as string[] });
  type Office = ReturnType<typeof initial>;
  const definition = (factor: number) => ({
    name: "office",
    initial,
    commands: {
      sell({ sales }: Office, { item }: { item: string }, { index, now, random }: CommandContext) {
        if (item === "nothing") throw Object.assign(new RangeError("sold out"), { code: "empty" });
        return `receipt ${sales.push({ item, index, now, drawn: random() })} for ${price * factor}`;
      },
      echo({ sales }: Office, value: unknown) {
        sales.push("echo");
        return value;
      },
      alarm({ alarms }: Office, { after, name }: { after: number; name: string }, { now }: CommandContext) {
        alarms.set(name, now + after);
      },
      ring({ alarms, rung }: Office, _: undefined, { now }: CommandContext) {
        for (const [name, at] of alarms) if (at <= now && alarms.delete(name)) rung.push(name);
      },
    },
    queries: { all: (state: Office) => ({ ...state, alarms: [...state.alarms] }) },
    due: { ring: ({ alarms }: Office) => Math.min(...alarms.values()) },
  });
  const first = defineMachine(definition(1));
  const migrate = (old: Office) => ({ ...old, migratedAt: old.sales.length });
  return { first, second: defineMachine({ ...definition(2), version: 2, previous: first, migrate }) };
}

/** 0.3.0. */
export const jobs = defineDurableMachine({
  name: "jobs",
  ...sqliteStore(openDatabase),
  initial(db) {
    db.exec("CREATE TABLE jobs (id INTEGER PRIMARY KEY AUTOINCREMENT, body TEXT UNIQUE, due REAL, drawn REAL)");
  },
  digest: (db) => rowsOf(db, "id, body FROM jobs ORDER BY id"),
  commands: {
    push: (db, { after = CENTURY_MS, body }: { after?: number; body: string }, { now, random }) =>
      db.prepare("INSERT INTO jobs VALUES (NULL, ?, ?, ?)").run(body, now + after, random()).lastInsertRowid,
    script: (db, sql: string) => void db.exec(sql),
    expire: (db, _: undefined, { now }) => void db.prepare("DELETE FROM jobs WHERE due <= ?").run(now),
  },
  queries: { all: (db) => db.prepare("SELECT * FROM jobs ORDER BY id").all() },
  due: { expire: (db) => rowsOf(db, "min(due) FROM jobs")[0]?.[0] as number | null },
});

/** 0.4.0. Its second version calls a note a memo. */
export function desk() {
  type Desk = { notes: unknown[] };
  type Context = CommandContext<{ user: string }>;
  const definition = (word: string) => ({
    name: "desk",
    caller: v.custom<{ user: string }>((value) => typeof Object(value).user === "string"),
    initial: (): Desk => ({ notes: [] }),
    commands: {
      write({ notes }: Desk, text: string, { caller, index, now, random }: Context) {
        notes.push({ text, caller: caller ?? null, index, now, drawn: random() });
        if (text.endsWith("refused")) throw Object.assign(new Error(`not ${text}`), { code: "refused" });
        return `${word} ${notes.length} of ${caller?.user}`;
      },
      echo({ notes }: Desk, value: unknown, { caller }: Context) {
        notes.push("echo");
        return [value, caller];
      },
    },
    queries: { all: (state: Desk) => state },
  });
  const migrate = (old: Desk) => ({ ...old, migratedAt: old.notes.length });
  return defineMachine({ ...definition("memo"), version: 2, previous: defineMachine(definition("note")), migrate });
}

const VIEWS = ["* FROM items", "rowid, typeof(value), hex(value) FROM plain", "* FROM pairs", "* FROM words('about')"];

/** 0.5.0. */
export const store = defineDurableMachine({
  name: "store",
  ...sqliteStore(openDatabase),
  atomic: true,
  strict: { except: ["local"] },
  initial(db) {
    db.exec(`CREATE TABLE items (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, drawn REAL);
      CREATE TABLE plain (value); CREATE TABLE pairs (a, b, PRIMARY KEY (a, b)) WITHOUT ROWID;
      CREATE VIRTUAL TABLE words USING fts5(text); CREATE TABLE local (value); INSERT INTO plain
      VALUES ('gone'), (NULL), (9223372036854775807), (-0.5), (x'00ff'), ('grüß'), ('a' || char(0) || 'b')`);
  },
  commands: {
    add(db, name: string, { random }) {
      const { lastInsertRowid } = db.prepare("INSERT INTO items VALUES (NULL, ?, ?)").run(name, random());
      db.prepare("INSERT INTO pairs VALUES (?, length(?))").run(name, name);
      db.prepare("INSERT INTO words VALUES (?)").run(`about ${name}`);
      db.exec("INSERT INTO local VALUES (random())");
      return lastInsertRowid;
    },
    tidy: (db) => void db.exec("DELETE FROM plain WHERE value = 'gone'; VACUUM"),
  },
  queries: { all: (db) => VIEWS.map((view) => rowsOf(db, view).map((row) => row.join("|"))) },
});

/** 1.0.0 ran both scripts as one, so the second has deleted the note that the first had inserted. */
export const notes = defineDurableMachine({
  name: "notes",
  ...sqliteStore(openDatabase),
  migrations: [
    `CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE notes (owner REFERENCES users ON DELETE CASCADE);
     INSERT INTO users VALUES (1); INSERT INTO notes VALUES (1)`,
    `CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next SELECT id FROM users; DROP TABLE users;
     ALTER TABLE next RENAME TO users`,
  ],
  commands: { add: (db) => Number(db.prepare("INSERT INTO notes VALUES (1)").run().lastInsertRowid) },
  queries: { all: (db) => db.prepare("SELECT owner FROM notes").all() },
});

/** 2.0.0 kept the item of a command that threw. */
export const shelf = defineMachine({
  name: "shelf",
  initial: () => ({ items: [] as unknown[] }),
  commands: {
    put({ items }, name: string, { random }) {
      const count = items.push([name, random()]);
      if (name.startsWith("broken")) throw new Error(`${name} fell`);
      // The fields of an error from http-errors.
      const fields = { expose: true, status: 409, statusCode: 409, code: "taken", owner: "ada" };
      if (name.startsWith("taken")) throw Object.assign(new Error(`${name} is there`), fields);
      return count;
    },
  },
  queries: { all: ({ items }) => items },
});

/** 2.0.0 drew each of the 20 values singly, and kept the rows of a command whose result was not plain data. */
export const lottery = defineDurableMachine({
  name: "lottery",
  ...sqliteStore(openDatabase),
  migrations: ["CREATE TABLE lots (name TEXT, drawn TEXT)"],
  commands: {
    draw(db, name: string): unknown {
      const insert = db.prepare(`WITH RECURSIVE lot(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM lot WHERE n < 20)
        INSERT INTO lots SELECT ?, CAST(random() AS TEXT) FROM lot`);
      const { lastInsertRowid } = insert.run(name);
      return name.startsWith("odd") ? () => name : Number(lastInsertRowid);
    },
  },
  queries: { all: (db) => rowsOf(db, "name, drawn FROM lots ORDER BY rowid") },
});

function rowsOf(db: Database, selection: string): unknown[][] {
  return db.prepare(`SELECT ${selection}`).all().map(Object.values);
}

/** 3.0.0 acknowledged a seat beyond the end, and took no snapshot afterwards. */
export const hall = defineMachine({
  name: "hall",
  initial: () => ({ seats: [] as unknown[], guests: new Map<string, { seat: number }>() }),
  commands: {
    book({ guests, seats }, { name, seat }: { name: string; seat: number }) {
      const isBeyond = seat > seats.length;
      seats[seat] = isBeyond ? Buffer.from(name) : name;
      if (guests.has(name)) throw new Error(`${name} has a seat`);
      return guests.set(name, { seat }).size;
    },
  },
  queries: { all: ({ seats }) => Object.entries(seats).map(([seat, name]) => `${seat} ${name}`) },
});
