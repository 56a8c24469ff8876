/**
 * Outcomes and rows do not depend on batches. A log of random commands is applied one by one, and in random batches.
 * Arguments: the driver, the first seed, the number of seeds. It prints how often the rare paths were reached.
 */

// @ts-nocheck: it imports the built package
import assert from "node:assert/strict";
import { defineDurableMachine, sqliteStore } from "metalraft";

const internal = (path) => import(`./node_modules/metalraft/dist/host/${path}.js`);
const { encodeData } = await internal("machine/codec");
const { Batches } = await internal("replica/state/batches");
const { NEWEST_CLUSTER_VERSION } = await internal("replica/state/cluster-version");
const { EntryKind, encodeClusterVersion, encodeEntry, setSession } = await internal("replica/state/entry");
const { Interpreter } = await internal("replica/state/interpreter");

const [driverName, firstSeed, seeds] = process.argv.slice(2);
const driver = await import(driverName);
const Database = driver.DatabaseSync ?? driver.Database ?? driver.default;
const COMMANDS = 40;

const SCHEMA = `
  CREATE TABLE users (id INTEGER PRIMARY KEY, visits NOT NULL DEFAULT 0 CHECK (visits < 4));
  CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, user REFERENCES users ON DELETE CASCADE);
  CREATE TABLE notes (user REFERENCES users);
  CREATE TABLE late (user);
  CREATE TABLE texts (body);
  INSERT INTO users (id) VALUES (1), (2)`;
/** `$` stands for a small number. */
const USUAL = [
  "INSERT INTO users (id) VALUES ($)",
  "INSERT OR FAIL INTO users (id) VALUES ($ + 4), ($)",
  "REPLACE INTO users (id) VALUES ($)",
  "UPDATE users SET visits = visits + 1 WHERE id <= $",
  "DELETE FROM users WHERE id = $",
  "INSERT INTO orders (user) VALUES ($) RETURNING id",
  "INSERT INTO notes VALUES ($)",
  "DELETE FROM notes",
  "INSERT INTO late VALUES ($)",
  "DELETE FROM late",
  "INSERT INTO texts VALUES ('word$')",
  "SELECT count(*), sum(visits) FROM users",
  "SELECT last_insert_rowid(), changes()",
  "BEGIN",
  "COMMIT",
  "ROLLBACK",
  "SAVEPOINT own",
  "ROLLBACK TO own",
  "RELEASE own",
  "typo",
];
/** Each seed has one of these groups, in the schema from the start or as statements of its commands. */
const HARD = [
  ["INSERT OR ROLLBACK INTO users (id) VALUES ($)"],
  ["PRAGMA defer_foreign_keys = ON"],
  ["DROP TABLE late; CREATE TABLE late (user REFERENCES users DEFERRABLE INITIALLY DEFERRED)"],
  ["DROP TABLE late; CREATE TABLE late (user UNIQUE ON CONFLICT ROLLBACK)"],
  ["CREATE TRIGGER guard BEFORE INSERT ON late WHEN new.user > 2 BEGIN SELECT RAISE(ROLLBACK, 'no'); END"],
  ["CREATE TEMP TRIGGER guard BEFORE INSERT ON late WHEN new.user > 2 BEGIN SELECT RAISE(ROLLBACK, 'no'); END"],
  ["DROP TABLE texts; CREATE VIRTUAL TABLE texts USING fts5(body)", "SELECT count(*) FROM texts_data"],
  [`INSERT INTO orders VALUES (${2n ** 63n - 1n}, NULL)`],
  ["DELETE FROM notes; VACUUM", "SELECT max(rowid) FROM texts"],
];

/** The ways from a command to the driver. */
const ROUTES = {
  exec: (db, sql) => void db.exec(sql),
  prepare: (db, sql) => rowsOf(db.prepare(sql)),
  cached(db, sql) {
    db.cache[sql] ??= db.prepare(sql);
    return rowsOf(db.cache[sql]);
  },
  transaction: (db, sql) => (db.transaction ?? ((work) => work)).call(db, () => void db.exec(sql))(),
  run: (db, sql) => void (db.run ?? db.exec).call(db, sql),
  unseen: (db, sql) => void Database.prototype.exec.call(db, sql),
};

function rowsOf(statement) {
  return statement.reader === false ? statement.run().changes : statement.all().map(Object.values).join(";");
}

function randomOf(seed) {
  let state = Math.imul(seed, 0x9e3779b1) | 1;
  return (bound) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 8) % bound;
  };
}

function drawCommand(below, hard) {
  const pick = (list) => list[below(list.length)];
  const steps = Array.from({ length: 1 + below(4) }, () => {
    const sql = pick(below(10) === 0 ? hard : USUAL).replaceAll("$", () => 1 + below(4));
    const routes = sql.includes(";") ? ["exec", "run", "unseen"] : Object.keys(ROUTES);
    // The manual's rules for unseen statements: no ROLLBACK and no pragma, and their errors pass.
    const route = pick(routes.filter((name) => name !== "unseen" || !/^(ROLLBACK$|PRAGMA)/.test(sql)));
    return { sql, route, catches: route !== "unseen" && below(2) === 0 };
  });
  const unawaited = Array.from({ length: below(3) === 0 ? 1 + below(3) : 0 }, () => ({
    sql: pick(USUAL).replaceAll("$", () => 1 + below(4)),
    hops: below(60),
    ticks: below(3),
  }));
  return { steps, unawaited, throws: below(6) === 0, waits: below(4) === 0 };
}

/** Like the queue of an ORM, which goes on after its command has settled. */
async function runUnawaited(db, { unawaited, waits }) {
  for (const { hops, sql, ticks } of unawaited) {
    for (let hop = 0; hop < hops; hop++) await undefined;
    for (let tick = 0; waits && tick < ticks; tick++) await new Promise((resolve) => process.nextTick(resolve));
    db.exec(sql);
  }
}

const reached = { shared: 0, repeated: 0 };

/** @param lengths gives the length of each batch */
async function play({ atomic, commands, schema }, lengths) {
  let observer;
  const ran = new Set();
  const work = (db, { steps, throws }, index) => {
    reached.repeated += Number(ran.has(index));
    ran.add(index);
    reached.shared += Number(observer.prepare("SELECT entry FROM metalraft_applied").get().entry < index - 1);
    // A repetition must get its input anew.
    const results = steps.splice(0).map(({ catches, route, sql }) => {
      try {
        return ROUTES[route](db, sql);
      } catch (error) {
        if (!catches) throw error;
        return error.message;
      }
    });
    if (throws) throw new Error(`thrown after ${results}`);
    return results;
  };
  const connect = (file) => {
    const db = Object.assign(new Database(file), { cache: {} });
    db.exec("PRAGMA foreign_keys = ON");
    observer ??= db;
    return db;
  };
  const select = (db, table) => rowsOf(db.prepare(`SELECT quote(rowid), * FROM ${table} ORDER BY rowid`));
  const machine = defineDurableMachine({
    name: "random",
    ...sqliteStore(connect),
    atomic,
    initial: (db) => db.exec(schema),
    commands: {
      run(db, input, { index }) {
        runUnawaited(db, input).catch(() => undefined);
        return input.waits ? Promise.resolve().then(() => work(db, input, index)) : work(db, input, index);
      },
    },
    queries: {
      rows: (db) =>
        ["users", "notes", "late", "texts", "(SELECT quote(id) AS rowid, user FROM orders)"].map((table) =>
          select(db, table),
        ),
    },
  });
  const store = await machine.openStore({ id: 1, directory: async () => undefined });
  const history = [];
  const onCommand = (_, command) => {
    if (command !== undefined) history.push({ outcome: command.outcome.error?.message ?? command.outcome.result });
  };
  const interpreter = new Interpreter({ machine, store, storedIndex: 0, onChange: () => onCommand });
  const batches = new Batches(interpreter, store, () => 0);
  const entries = logOf(commands).map((bytes, at) => ({ bytes, index: at + 1 }));
  try {
    while (entries.length > 0) {
      entries.splice(0, await batches.apply(entries.slice(0, lengths())));
      assert.equal(await store.durability.appliedIndex(), interpreter.index);
      if (history.length > 0)
        history.at(-1).rows = await store.durability.isolation.read(() => machine.queries.rows(store.state));
    }
  } finally {
    await store.close();
  }
  return history;
}

function logOf(commands) {
  const first = [
    encodeClusterVersion(NEWEST_CLUSTER_VERSION, "secret"),
    encodeEntry(EntryKind.ACTIVATE, encodeData({ version: 1, commands: ["run"] })),
    encodeEntry(EntryKind.REGISTER, encodeData(0)),
  ];
  const entryOf = (command, at) => {
    const entry = encodeEntry(EntryKind.COMMAND, encodeData(command), Buffer.from("run"));
    setSession(entry, first.length, at + 1, 1);
    return entry;
  };
  return [...first, ...commands.map(entryOf)];
}

for (let seed = Number(firstSeed); seed < Number(firstSeed) + Number(seeds); seed++) {
  const below = randomOf(seed);
  const hard = HARD[seed % HARD.length];
  const startsHard = below(3) === 0 && /CREATE/.test(hard[0]);
  const scenario = {
    atomic: below(2) === 0,
    schema: startsHard ? `${SCHEMA}; ${hard[0]}` : SCHEMA,
    commands: Array.from({ length: COMMANDS }, () => drawCommand(below, hard)),
  };
  const alone = await play(scenario, () => 1);
  const batched = await play(scenario, () => 1 + below(16)).catch((cause) => {
    throw new Error(`seed ${seed} fails in batches`, { cause });
  });
  assert.equal(batched.length, COMMANDS);
  for (const [at, { outcome, rows = alone[at].rows }] of batched.entries()) {
    const where = `seed ${seed}, command ${at}: ${JSON.stringify(scenario.commands[at])}`;
    assert.deepEqual({ outcome, rows }, alone[at], `${where}\n${JSON.stringify([{ outcome, rows }, alone[at]])}`);
  }
}
console.log(JSON.stringify(reached));
