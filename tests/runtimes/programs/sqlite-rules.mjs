/** The behaviour of `sqliteStore`, as tests for Node's runner. The argument names the driver. */

// @ts-nocheck: it imports the built package
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { afterEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { defineDurableMachine, MemoryNetwork, sqliteStore, startReplica } from "metalraft";

const driver = await import(process.argv[2]);
const Database = driver.DatabaseSync ?? driver.default;

const SCHEMA = `
  CREATE TABLE users (id INTEGER PRIMARY KEY, name);
  CREATE TABLE orders (user REFERENCES users ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED);
  CREATE TRIGGER guard BEFORE INSERT ON orders WHEN new.user < 0 BEGIN SELECT RAISE(ROLLBACK, 'negative'); END;
  CREATE VIRTUAL TABLE texts USING fts5(body, content='');
  INSERT INTO users VALUES (1, 'ada'); INSERT INTO orders VALUES (1), (1);`;
const fill = (
  rows,
) => `CREATE TABLE big AS WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < ${rows})
  SELECT printf('%01000d', i) AS body FROM c`;
const exec = (db, sql) => void db.exec(sql);
const value = (db, sql) => Object.values(db.prepare(sql).get())[0];
const leak = (db) => void db.prepare("SELECT * FROM orders").iterate().next();
const define = (more) =>
  defineDurableMachine({
    name: "shop",
    ...sqliteStore((file) => new Database(file)),
    initial: (db) => db.exec(SCHEMA),
    commands: { exec, value, leak },
    queries: { exec, value, leak, count: (db, table) => value(db, `SELECT count(*) FROM ${table}`) },
    ...more,
  });
const shop = define();

const running = [];
const notices = [];
afterEach(async () => {
  await Promise.all(running.splice(0).map((replica) => replica.stop()));
  notices.length = 0;
});

const newDirectory = () => mkdtempSync("data-");
const fileIn = (data) => `${data}/machine/state.db`;
const noticeOf = (kind) => notices.find((notice) => notice.kind === kind)?.message;

async function start(machine, data = newDirectory(), options = {}) {
  const replica = await startReplica(machine, { data, onNotice: (notice) => notices.push(notice), ...options });
  running.push(replica);
  return replica;
}

function startAll(machine, directories) {
  const capacity = { electionTimeout: 400, electionJitter: 200 };
  const options = { network: new MemoryNetwork(), members: { 1: "a", 2: "b", 3: "c" }, capacity };
  return Promise.all(directories.map((data, at) => start(machine, data, { ...options, id: at + 1 })));
}

/** Waits for the entry with the cluster's identity, which the leader appends in the background. */
async function identified(replica) {
  while (replica.operations.parts.record.identity === 0n) await sleep(10);
}

/** Zeroes a page of the table `big`. */
function damage(data) {
  const bytes = readFileSync(fileIn(data));
  writeFileSync(fileIn(data), bytes.fill(0, bytes.length - 8192, bytes.length - 4096));
}

test("an error of SQL is the outcome of its command alone", async () => {
  const data = newDirectory();
  const replica = await start(shop, data);
  const { exec, leak } = replica.commands;
  const refused = [
    ["INSERT INTO orders VALUES (1); INSERT INTO orders VALUES (-1)", /negative/],
    ["INSERT OR ROLLBACK INTO users VALUES (1, 'twin')", /UNIQUE/],
    ["INSERT INTO orders VALUES (2)", /FOREIGN KEY/],
    ["SELECT * FROM texts WHERE texts MATCH '\"'", /unterminated/],
    ["INSERT INTO texts (texts, rowid, body) VALUES ('delete', 5, 'absent')", /malformed/],
    ["PRAGMA wal_checkpoint", /locked/],
  ];
  const calls = refused.flatMap(([sql, error]) => [
    exec("INSERT INTO orders VALUES (1)"),
    leak(),
    assert.rejects(exec(sql), error),
  ]);
  await Promise.all([
    ...calls,
    exec("INSERT INTO users VALUES (2, 'late')"),
    assert.rejects(exec("INSERT INTO orders VALUES (3)")),
  ]);
  await replica.node.snapshot();
  await replica.stop();
  rmSync(`${data}/machine`, { recursive: true });
  assert.equal(await (await start(shop, data)).queries.count("orders"), 2 + refused.length);
});

test("no outcome depends on the command before it", async () => {
  const { commands } = await start(shop);
  const read = () => commands.value("SELECT last_insert_rowid() || ' ' || changes()");
  const alone = await read();
  assert.equal((await Promise.all([commands.exec("INSERT INTO orders VALUES (1), (1)"), read()]))[1], alone);
});

test("a query cannot write, and leaves nothing open", async () => {
  const { commands, queries } = await start(shop);
  await queries.exec("PRAGMA query_only = OFF");
  await assert.rejects(queries.value("DELETE FROM orders RETURNING user"), /readonly/);
  await queries.leak();
  await commands.exec("BEGIN; DELETE FROM orders; ROLLBACK; INSERT INTO orders VALUES (1)");
  assert.equal(await queries.count("orders"), 3);
});

test("a query and a kept connection can VACUUM INTO, and still cannot write", async () => {
  let kept;
  const directory = newDirectory();
  const copy = (db, name) => void db.prepare("VACUUM INTO ?").run(`${directory}/${name}`);
  const { queries } = await start(
    define({ ...sqliteStore((file) => (kept = new Database(file))), queries: { copy, exec } }),
  );
  await queries.copy("prepared");
  await assert.rejects(queries.exec(`vacuum main into '${directory}/script'; DELETE FROM orders`), /readonly/);
  copy(kept, "kept");
  for (const name of ["prepared", "script", "kept"])
    assert.equal(value(new Database(`${directory}/${name}`), "SELECT count(*) FROM orders"), 2);
});

test("a query writes only to its own temporary tables, which end with it", async () => {
  const script = (db, statements) => {
    for (const sql of statements) db.prepare(sql).run();
    return value(db, "SELECT group_concat(id) FROM ids");
  };
  const store = sqliteStore((file) => {
    const db = new Database(file);
    db.exec("CREATE TEMP TABLE earlier (id)");
    return db;
  });
  const { commands, queries } = await start(define({ ...store, queries: { exec, script } }));
  const create = "CREATE TEMP TABLE ids (id INTEGER PRIMARY KEY AUTOINCREMENT)";
  const own = [
    create,
    "BEGIN",
    'WITH two AS (SELECT 2) /* INSERT INTO users */ INSERT INTO temp."IDS" SELECT * FROM two',
    "COMMIT",
    "CREATE INDEX by_id ON ids (id)",
    "CREATE TABLE temp.[two words] (id REFERENCES ids)",
    "REPLACE INTO `two words` VALUES (2)",
    "CREATE VIRTUAL TABLE temp.found USING fts5(body)",
    "CREATE TEMP VIEW users AS SELECT 1",
    "INSERT INTO ids VALUES (NULL)",
  ];
  assert.deepEqual([await queries.script(own), await queries.script(own)], ["2,3", "2,3"]);
  for (const sql of [
    "DELETE FROM orders WHERE user NOT IN ids",
    "WITH x AS (SELECT 'DELETE FROM ids') DELETE FROM orders",
    "CREATE TEMP TABLE orders (user); DELETE FROM main.orders",
    "CREATE TEMP TABLE orders (user); CREATE INDEX main.by_user ON orders (user)",
    "CREATE TEMP TRIGGER t AFTER INSERT ON ids BEGIN DELETE FROM orders; END",
    "INSERT INTO earlier VALUES (1)",
    "PRAGMA query_only = OFF; DELETE FROM orders",
  ])
    await assert.rejects(queries.exec(`${create}; ${sql}`), /readonly.*Use a command/, sql);
  const temporary = "SELECT group_concat(name) FROM sqlite_temp_master WHERE name <> 'sqlite_sequence'";
  assert.equal(await commands.value(temporary), "earlier");
});

test("no pragma outlasts a query", async () => {
  const likes = (db) => value(db, "SELECT 'a' LIKE 'A'");
  const cached = (db) => {
    db.cached ??= db.prepare("PRAGMA case_sensitive_like = ON");
    db.cached.run();
    db.pragma?.("recursive_triggers = ON");
    return likes(db);
  };
  const { commands, queries } = await start(define({ commands: { likes, value }, queries: { cached, exec } }));
  assert.deepEqual([await queries.cached(), await queries.cached(), await commands.likes()], [0, 0, 1]);
  await assert.rejects(queries.exec("PRAGMA Foreign_Keys = 0; ATTACH ':memory:' AS scratch; typo"), /typo/);
  const reads = ["PRAGMA foreign_keys", "PRAGMA recursive_triggers", "SELECT max(seq) > 1 FROM pragma_database_list"];
  assert.deepEqual(await Promise.all(reads.map((sql) => commands.value(sql))), [1, 0, 0]);
});

test("a command that throws is undone, and no other", async () => {
  const later = async (db, sql) => exec(db, await sql);
  const unsendable = (db) => exec(db, "INSERT INTO orders VALUES (1)") ?? exec;
  const machine = define({ commands: { exec, later, unsendable } });
  const data = newDirectory();
  const replica = await start(machine, data);
  await identified(replica);
  const { commands } = replica;
  await Promise.all([
    commands.exec("INSERT INTO orders VALUES (1)"),
    assert.rejects(commands.exec("BEGIN; DELETE FROM orders; COMMIT; DROP TABLE orders; VACUUM; typo"), /typo/),
    assert.rejects(commands.unsendable(), /was undone/),
    assert.rejects(commands.later("DELETE FROM orders; typo"), /typo/),
  ]);
  const { lastIndex } = replica.node.status;
  await replica.stop();
  const file = new Database(fileIn(data));
  const stored = [value(file, "SELECT count(*) FROM orders"), value(file, "SELECT entry FROM metalraft_applied")];
  assert.deepEqual(stored, [3, lastIndex]);
});

test("atomic without a new version counts as an edit", async () => {
  const data = newDirectory();
  const replica = await start(shop, data);
  await assert.rejects(replica.commands.exec("DELETE FROM orders; typo"));
  await replica.stop();
  rmSync(`${data}/machine`, { recursive: true });
  await assert.rejects(
    start(define({ atomic: false }), data).then(({ queries }) => queries.count("orders")),
    /another outcome/,
  );
});

test("a migration that drops no table can rely on ON DELETE CASCADE", async () => {
  for (const [script, version, orders] of [
    ["DELETE FROM users", 2, 0],
    ["DELETE FROM users; CREATE UNIQUE INDEX one_each ON orders (user)", 2, 0],
    ["REPLACE INTO users VALUES (1, 'renamed')", 2, 2],
    ["DELETE FROM users; CREATE UNIQUE INDEX one_each ON orders (user); DROP TABLE users", 1, 2],
    ["DELETE FROM users; DROP TABLE texts", 1, 2],
  ]) {
    const data = newDirectory();
    await (await start(shop, data)).stop();
    const replica = await start(define({ version: 2, previous: shop, migrate: (db) => db.exec(script) }), data);
    assert.deepEqual([replica.version, await replica.queries.count("orders")], [version, orders], script);
  }
  assert.match(notices.findLast(({ kind }) => kind === "migration-failed").message, /dependent rows yourself/);
});

test("a strict start names the tables and columns that previous makes and the database lacks", async () => {
  const data = newDirectory();
  await (await start(shop, data)).stop();
  const change = "ALTER TABLE users ADD email; CREATE TABLE bids (amount)";
  let kept;
  const store = sqliteStore((file) => (kept = new Database(file)));
  const previous = define({ ...store, strict: true, initial: (db) => db.exec(`${SCHEMA}${change}`) });
  const replica = await start(define({ ...store, version: 2, previous, migrate: (db) => db.exec(change) }), data);
  assert.match(noticeOf("schema-differs"), /version 1\) makes the column users.email, the table bids, which/);
  assert.deepEqual([replica.version, value(kept, "SELECT count(*) FROM bids")], [2, 0]);
});

test("the documented rebuild of a table keeps all rows, and checks the foreign keys", async () => {
  const rebuild = (condition) => (db) =>
    db.exec(`PRAGMA foreign_keys = OFF; BEGIN TRANSACTION; CREATE TABLE next (id INTEGER PRIMARY KEY, name NOT NULL);
      INSERT INTO next SELECT * FROM users WHERE ${condition}; DROP TABLE users; ALTER TABLE next RENAME TO users;
      PRAGMA foreign_key_check; COMMIT; PRAGMA foreign_keys = ON; VACUUM`);
  const data = newDirectory();
  await (await start(shop, data)).stop();
  for (const [condition, version] of [
    ["false", 1],
    ["true", 2],
  ]) {
    const replica = await start(define({ version: 2, previous: shop, migrate: rebuild(condition) }), data);
    assert.deepEqual([replica.version, await replica.queries.count("users, orders")], [version, 2]);
    await assert.rejects(replica.commands.exec("INSERT INTO orders VALUES (9)"), /FOREIGN KEY/);
    await replica.stop();
  }
  assert.match(noticeOf("migration-failed"), /migrate.*a row of orders refers to no row of users/);
});

test("an iterator of a statement from connect is closed", async () => {
  const { prepare } = Database.prototype;
  const store = sqliteStore((file) => {
    const db = new Database(file);
    return Object.assign(db, { names: db.prepare("SELECT name FROM sqlite_master") });
  });
  const first = (db) => db.names.iterate().next().value.name;
  const drop = (db) => void db.exec("DROP TABLE orders");
  const { commands, queries } = await start(define({ ...store, commands: { first, drop }, queries: { first } }));
  assert.equal(await commands.first(), await queries.first());
  await commands.drop();
  assert.equal(Database.prototype.prepare, prepare);
});

test("no pragma outlasts a rehearsal or a migration", async () => {
  const pragmas = ["ignore_check_constraints", "legacy_alter_table", "recursive_triggers", "analysis_limit"];
  const data = newDirectory();
  await (await start(shop, data)).stop();
  for (const [ending, version] of [
    ["typo", 1],
    ["SELECT 1", 2],
  ]) {
    const script = [...pragmas, "case_sensitive_like"].map((name) => `PRAGMA ${name} = 1;`).join("");
    const migrate = (db) => db.exec(`${script} ATTACH ':memory:' AS scratch; ${ending}`);
    const replica = await start(define({ version: 2, previous: shop, migrate }), data);
    assert.equal(replica.version, version);
    for (const name of pragmas) assert.equal(await replica.commands.value(`PRAGMA ${name}`), 0, name);
    assert.equal(await replica.commands.value("SELECT 'a' LIKE 'A'"), 1);
    await replica.stop();
  }
});

test("a rebuild in a command is refused before it deletes rows", async () => {
  const { commands, queries } = await start(shop);
  await assert.rejects(commands.exec('PRAGMA foreign_keys=OFF; DROP TABLE "Users"'), /rows of orders.*migrate/);
  assert.equal(await queries.count("orders"), 2);
  await commands.exec("PRAGMA foreign_keys=OFF; DROP TABLE orders");
});

test("a command keeps nothing of a transaction that it has not committed", async () => {
  const { commands, queries } = await start(define({ atomic: false }));
  await assert.rejects(commands.exec("INSERT INTO orders VALUES (1); BEGIN; DELETE FROM orders; typo; COMMIT"));
  assert.equal(await queries.count("orders"), 3);
});

test("cached statements work in a command, although a query has prepared them", async () => {
  const script = ["BEGIN", "DELETE FROM orders", "ROLLBACK", "INSERT INTO orders VALUES (1)"];
  const prepare = (db) => {
    db.cached ??= script.map((sql) => db.prepare(sql));
  };
  const run = (db) => void db.cached.map((statement) => statement.run());
  const { commands, queries } = await start(define({ commands: { run }, queries: { prepare, value } }));
  await queries.prepare();
  await commands.run();
  assert.equal(await queries.value("SELECT count(*) FROM orders"), 3);
});

test("a connection may return the same statement from each prepare", async () => {
  const store = sqliteStore((file) => {
    const [db, cache] = [new Database(file), {}];
    const prepare = db.prepare.bind(db);
    return Object.assign(db, { prepare: (sql) => (cache[sql] ??= prepare(sql)) });
  });
  const often = (db) =>
    Array.from({ length: 20_000 }, () => db.prepare("SELECT 1 AS one"))
      .pop()
      .get().one;
  assert.equal(await (await start(define({ ...store, commands: { often } }))).commands.often(), 1);
});

test("a table that has run out of ids stops no member, and hides no full disk", async () => {
  const replica = await start(shop);
  const { commands, queries } = replica;
  const highest = 2n ** 63n - 1n;
  const runsOut = (sql) => assert.rejects(commands.exec(sql), /full: table t has used its highest id/, sql);
  await commands.exec("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (NULL)");
  await runsOut(`INSERT INTO t VALUES (${highest}); INSERT INTO t VALUES (5); INSERT INTO t VALUES (NULL)`);
  await runsOut(`INSERT INTO t VALUES (${highest}), (NULL)`);
  await runsOut(`UPDATE t SET id = ${highest}; INSERT INTO t VALUES (NULL)`);
  await commands.exec(`INSERT INTO t VALUES (${highest}); DELETE FROM t WHERE id > 1`);
  await Promise.all([commands.exec("INSERT INTO t VALUES (2)"), runsOut("INSERT INTO t VALUES (NULL)")]);
  assert.equal(await queries.count("t"), 2);
  const stopped = new Promise((resolve) => replica.on("error", resolve));
  commands.exec(`INSERT INTO t VALUES (3); PRAGMA max_page_count = 50; ${fill(1000)}`).catch(() => undefined);
  assert.match((await stopped).message, /database or disk is full/);
});

test("a member waits while another program holds the write lock", async () => {
  const data = newDirectory();
  const { commands } = await start(shop, data);
  const source = `const driver = await import(process.argv[1]);
    new (driver.DatabaseSync ?? driver.default)(process.argv[2], { timeout: 5000 }).exec("BEGIN IMMEDIATE");
    console.log("locked");
    setTimeout(() => process.exit(), 200);`;
  const holder = spawn(process.execPath, ["--input-type=module", "-e", source, process.argv[2], fileIn(data)]);
  await once(holder.stdout, "data");
  await commands.exec("INSERT INTO users VALUES (2, 'bob')");
});

test("a command can VACUUM", async () => {
  const data = newDirectory();
  const replica = await start(shop, data);
  await replica.commands.exec(fill(1000));
  await replica.commands.exec("DELETE FROM big; VACUUM");
  await replica.stop();
  assert.ok(statSync(fileIn(data)).size < 100_000);
});

test("a snapshot is complete while another connection reads an earlier moment", async () => {
  const data = newDirectory();
  const replica = await start(shop, data);
  const other = new Database(fileIn(data));
  other.exec("BEGIN; SELECT * FROM users");
  await replica.commands.exec(fill(3000));
  await Promise.all([replica.node.snapshot(), replica.commands.exec("DELETE FROM big WHERE rowid <= 5")]);
  other.close();
  await replica.stop();
  rmSync(`${data}/machine`, { recursive: true });
  const { queries } = await start(shop, data);
  assert.deepEqual([await queries.count("big"), await queries.value("PRAGMA integrity_check")], [2995, "ok"]);
});

test("an existing database reaches all members", async () => {
  const directories = [1, 2, 3].map(newDirectory);
  mkdirSync(`${directories[1]}/machine`);
  const db = new Database(fileIn(directories[1]));
  db.exec(`${SCHEMA}${fill(600)}`);
  db.close();
  const replicas = await startAll(shop, directories);
  await replicas[0].commands.exec("INSERT INTO big VALUES ('new')");
  assert.deepEqual(await Promise.all(replicas.map(({ queries }) => queries.count("big"))), [601, 601, 601]);
});

for (const rows of [100, 3000]) {
  test(`a malformed database of ${rows} rows enters no snapshot, and is rebuilt at the next start`, async () => {
    const data = newDirectory();
    const first = await start(shop, data);
    await first.commands.exec(fill(rows));
    await first.stop();
    const second = await start(shop, data);
    damage(data);
    await assert.rejects(second.node.snapshot(), /malformed/);
    await second.stop();
    assert.equal(await (await start(shop, data)).queries.count("big"), rows);
  });
}

test("a database with a damaged header is rebuilt", async () => {
  const data = newDirectory();
  await (await start(shop, data)).stop();
  writeFileSync(fileIn(data), readFileSync(fileIn(data)).fill(9, 44, 48));
  assert.equal(await (await start(shop, data)).queries.count("orders"), 2);
});

test("a failure of the disk stops the member, although the command catches it", async () => {
  let isBroken = true;
  const write = () => {
    if (isBroken) throw Object.assign(new Error("disk I/O error"), { code: "SQLITE_IOERR_WRITE" });
    return 1;
  };
  const order = (db) => {
    db.function("write", write);
    try {
      return db.prepare("INSERT INTO orders VALUES (write())").run().changes;
    } catch {
      return 0;
    }
  };
  const [machine, data] = [define({ commands: { order } }), newDirectory()];
  const replica = await start(machine, data);
  const failure = new Promise((resolve) => replica.on("error", resolve));
  await assert.rejects(replica.commands.order(), /stopped/);
  assert.match((await failure).message, /I\/O error/);
  isBroken = false;
  assert.equal(await (await start(machine, data)).queries.count("orders"), 3);
});

const attempt = (call) => {
  try {
    call();
  } catch {}
};
const ORDER = "INSERT INTO orders VALUES (1)";
/** Each makes a function that is bound to one connection. */
const KEPT = {
  "a statement":
    (db, statement = db.prepare(ORDER)) =>
    () =>
      void statement.run(),
  "a connection whose error is caught": (db) => () => attempt(() => db.exec(ORDER)),
  "a connection whose error is caught after an await": (db) => async () => attempt(await (() => db.exec(ORDER))),
  ...(Database.prototype.transaction && { "a transaction function": (db) => db.transaction(() => exec(db, ORDER)) }),
};
for (const [name, bind] of Object.entries(KEPT)) {
  test(`a command that keeps ${name} stops the member once that is closed, and runs again after a restart`, async () => {
    let kept;
    const useKept = (db) => {
      kept ??= bind(db);
      return kept();
    };
    const [machine, data] = [define({ commands: { exec, order: useKept } }), newDirectory()];
    const first = await start(machine, data);
    await first.commands.order();
    await first.stop();
    const second = await start(machine, data);
    const failure = new Promise((resolve) => second.on("error", resolve));
    const [, order] = await Promise.allSettled([second.commands.exec(ORDER), second.commands.order()]);
    assert.match(order.reason?.message, /stopped/);
    assert.match((await failure).message, /connection that is closed.*Use the db that the handler receives/);
    kept = undefined;
    assert.equal(await (await start(machine, data)).queries.count("orders"), 5);
  });
}

test("a closed connection stops no member from a query, from another replica, or as a caller's text", async () => {
  let kept;
  await (await start(define({ ...sqliteStore((file) => (kept = new Database(file))) }))).stop();
  const echo = (_, text) => Promise.reject(new TypeError(text));
  const wait = () => sleep(0).then(() => attempt(() => kept.exec(ORDER)));
  const { commands, queries } = await start(define({ commands: { echo, wait }, queries: { stale: () => leak(kept) } }));
  await assert.rejects(queries.stale(), /connection that is closed/);
  assert.match(noticeOf("query-failed"), /connection that is closed/);
  await assert.rejects(commands.echo("The database connection is not open"), /not open$/);
  await commands.wait();
});

test("no member gathers statistics by itself, or else that is reported", async () => {
  let kept;
  const opening = (use) => () =>
    start(
      define(
        sqliteStore((file) => {
          kept = new Database(file);
          use(kept);
          return kept;
        }),
      ),
    );
  for (const [act, isReported] of [
    [opening((db) => db.exec("PRAGMA foreign_keys = ON; PRAGMA optimize=0x10002")), true],
    [opening((db) => (db.pragma ?? db.exec).call(db, db.pragma ? "optimize" : "PRAGMA optimize")), true],
    [opening((db) => db.exec("ANALYZE")), true],
    [opening((db) => db.prepare("ANALYZE")), false],
  ]) {
    notices.length = 0;
    await act();
    assert.equal(/run ANALYZE in a command/.test(noticeOf("local-statistics")), isReported, String(act));
  }
  assert.throws(() => kept.exec("analyze users"), /analyze is outside a command/);
  const { commands } = await start(shop);
  const count = () => commands.value("SELECT count(*) FROM sqlite_master WHERE name = 'sqlite_stat1'");
  await commands.exec("CREATE TABLE t (a UNIQUE); INSERT INTO t VALUES (1), (2)");
  notices.length = 0;
  await commands.exec("SELECT 1; /* weekly */ pragma main.optimize = 0x10002; SELECT * FROM pragma_optimize(0x10002)");
  assert.equal(await count(), 0);
  assert.match(noticeOf("local-statistics"), /PRAGMA optimize is ignored.*run ANALYZE in a command/);
  await commands.exec("PRAGMA analysis_limit = 400; ANALYZE; SELECT 'PRAGMA optimize'");
  assert.equal(await count(), 1);
});

test("an ANALYZE that is undone leaves no statistics in the connection", async () => {
  const plan = (db) => db.prepare("EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1 AND b = 1").get().detail;
  const { commands } = await start(define({ initial: undefined, commands: { exec, plan } }));
  await commands.exec(`CREATE TABLE t (a, b); CREATE INDEX by_a ON t (a); CREATE INDEX by_b ON t (b); ANALYZE;
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100) INSERT INTO t SELECT i, 1 FROM n`);
  const calls = [commands.plan(), commands.exec("ANALYZE; typo").catch(() => undefined), commands.plan()];
  const [before, , after] = await Promise.all(calls);
  assert.equal(after, before);
  await commands.exec("ANALYZE");
  assert.notEqual(await commands.plan(), before);
});

test("a database that turns out malformed in a command is rebuilt from a peer", async () => {
  const directories = [1, 2, 3].map(newDirectory);
  const replicas = await startAll(shop, directories);
  await replicas[0].commands.exec(fill(100));
  await replicas[0].node.snapshot();
  await replicas[0].commands.exec("PRAGMA shrink_memory");
  damage(directories[0]);
  assert.equal(await replicas[0].commands.value("SELECT count(*) FROM big"), 100);
  assert.match(noticeOf("state-needed"), /malformed/);
});

test("commands and snapshots continue while a digest reads an earlier moment", async () => {
  const seen = [];
  let hasBegun = false;
  let isWritten = false;
  async function* digest(db) {
    leak(db);
    yield "first";
    hasBegun = true;
    while (!isWritten) await sleep(10);
    seen.push(value(db, "SELECT count(*) FROM orders"));
  }
  const replica = await start(define({ digest }), newDirectory(), { network: new MemoryNetwork() });
  await replica.node.addMember({ id: 2, address: "b" });
  while (!hasBegun) await sleep(10);
  await replica.commands.exec("DELETE FROM orders");
  await replica.node.snapshot().finally(() => {
    isWritten = true;
  });
  while (seen.length === 0) await sleep(10);
  assert.deepEqual(seen, [2]);
});
