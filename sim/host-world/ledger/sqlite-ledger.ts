/** The ledger in SQLite, with `migrations`. Its file is a real one, so it meets no power failures. */

import { createRequire } from "node:module";
import { join } from "node:path";
import { defineDurableMachine } from "../../../host/machine/durable.js";
import type { CommandContext, Machine } from "../../../host/machine/machine.js";
import { FILE, type SqliteDatabase, sqliteStore } from "../../../host/machine/sqlite/store.js";
import { ExpectedSchemas } from "../../../host/replica/upgrades/expected-schemas.js";
import { baseOf, emptyLedger, handlersOf, type Ledger, type LedgerProgram, withoutSources } from "./machine.js";

interface Database extends SqliteDatabase {
  prepare(sql: string): { get(...parameters: unknown[]): unknown; run(...parameters: unknown[]): unknown };
  function(name: string, options: object, run: () => unknown): unknown;
}
export type SqliteDriver = new (file: string) => Database;
type Handler = (ledger: Ledger, ...rest: never[]) => unknown;

const TABLES = `CREATE TABLE items (item INTEGER NOT NULL); CREATE TABLE ledger (shape INTEGER, rest TEXT, token);
  INSERT INTO ledger (shape, rest) VALUES (1, '${JSON.stringify(emptyLedger(1))}');
  CREATE TABLE stamps (entry INTEGER PRIMARY KEY, token DEFAULT (hex(randomblob(8))), made DEFAULT (unixepoch('subsec')));
  CREATE INDEX by_day ON stamps (date(made, 'unixepoch'))`;
/** Each command begins with one of these. Before the switch, SQL's clock and randomness would make members differ. */
const STAMP = "REPLACE INTO stamps (entry) VALUES (?)";
const BLANK_STAMP = "REPLACE INTO stamps VALUES (?, NULL, NULL)";
/** A part of each migration, which the members' own comparison checks. */
const DRAW = "UPDATE ledger SET token = random() || strftime('%f', 'now');";
/** Two scripts that cannot share a transaction: the first needs foreign keys on, and the second needs them off. */
const CASCADE = "INSERT INTO parents VALUES (1); INSERT INTO children VALUES (1); DELETE FROM parents";
const REBUILD = "CREATE TABLE scratch (id); DROP TABLE scratch";
const FAMILY =
  "CREATE TABLE parents (id INTEGER PRIMARY KEY); CREATE TABLE children (id REFERENCES parents ON DELETE CASCADE)";
const IS_COPY = "SELECT 1 FROM pragma_database_list WHERE file LIKE '%.new'";
const READ = `SELECT json_set(rest, '$.shape', shape, '$.items',
  json((SELECT json_group_array(item) FROM (SELECT item FROM items ORDER BY rowid)))) AS text FROM ledger`;

/** A cache of the expected schemas by version, because reading a schema takes a database of its own. */
const schemas = new Map<string, Promise<ExpectedSchemas>>();

/**
 * Finds the SQLite driver of this Node, or else better-sqlite3 from the working directory. A clone has it in
 * build/runtimes/.
 * @returns undefined if there is none
 */
export function findSqliteDriver(): SqliteDriver | undefined {
  const require = createRequire(join(process.cwd(), "build/runtimes/package.json"));
  // Before 22.16, `node:sqlite` cannot tell whether a transaction is open.
  if (process.versions.node.localeCompare("22.16", "en", { numeric: true }) > 0)
    return require("node:sqlite").DatabaseSync;
  try {
    return require("better-sqlite3");
  } catch {
    return undefined;
  }
}

export function readLedger(db: unknown): Ledger {
  return JSON.parse(((db as Database).prepare(READ).get() as { text: string }).text);
}

/** The row that the command at an index has written first; undefined if that was undone. */
export function readStamp(db: unknown, index: number): { token: string | null; made: number | null } | undefined {
  return (db as Database).prepare("SELECT token, made FROM stamps WHERE entry = ?").get(index) as never;
}

/** The next id of a command; undefined before the switch. */
export function uuidOf({ uuid }: CommandContext): string | undefined {
  try {
    return uuid();
  } catch {
    return undefined;
  }
}

export function sqliteLedger(program: LedgerProgram, Driver: SqliteDriver): Machine {
  const { commands, due, queries } = handlersOf(program);
  const [tables, ...extras] = program.stride === 1 ? [TABLES, ""] : [`${TABLES}; ${FAMILY}`, CASCADE, REBUILD];
  const draw = program.startsEarlier ? "" : DRAW;
  const step = (_: unknown, at: number) =>
    `ALTER TABLE items ADD v${at + 2}; UPDATE ledger SET shape = shape + 1; ${draw} ${extras[at % extras.length]}`;
  const machine = defineDurableMachine({
    ...baseOf(program, (earlier) => sqliteLedger(earlier, Driver)),
    ...sqliteStore((file) => new Driver(file)),
    // Only without `strict` does an upgrade of metalraft bring a new digest.
    strict: !program.startsEarlier,
    migrations: [`${tables}; ${draw}`, ...Array.from({ length: program.version - 1 }, step)],
    commands: withoutSources(onDatabase(commands, true)),
    queries: onDatabase(queries, false),
    due: onDatabase(due, false) as Record<string, () => undefined>,
  }) as Machine;
  const migrate: Machine["migrate"] = (db, ...rest) => {
    const migrated = machine.migrate?.(db, ...rest);
    const ledger = readLedger(db);
    const { drift } = ledger;
    // On a copy, each transaction calls this function, and runs only some of the scripts.
    if (ledger.shape === program.version)
      void program.onMigrated?.(ledger, Boolean((db as Database).prepare(IS_COPY).get()));
    if (ledger.drift !== drift)
      (db as Database).exec(`UPDATE ledger SET rest = json_set(rest, '$.drift', ${ledger.drift})`);
    return migrated;
  };
  return { ...machine, migrate };
}

/** Creates the database that a member imports. */
export function createImport(Driver: SqliteDriver, directory: string, machine: Machine): void {
  const db = new Driver(join(directory, FILE));
  db.exec(`BEGIN; ${machine.migrations?.[0]?.sql}; UPDATE ledger SET token = 'imported'; COMMIT`);
  db.close();
}

export function isImported(db: unknown): boolean {
  return (db as Database).prepare("SELECT 1 FROM ledger WHERE token = 'imported'").get() !== undefined;
}

/** Gives each row a wrong entry in an index of a stopped member. Returns whether there is a row. */
export function damageIndex(Driver: SqliteDriver, directory: string): boolean {
  const db = new Driver(join(directory, FILE));
  db.function("date", { deterministic: true, varargs: true }, () => "damaged");
  db.exec("REINDEX by_day");
  const hasRow = db.prepare("SELECT 1 FROM stamps").get() !== undefined;
  db.close();
  return hasRow;
}

export function schemasOf(machine: Machine): Promise<ExpectedSchemas> {
  const key = `${machine.migrations?.[0]?.digest} ${machine.version} ${machine.previous?.version}`;
  const reading = schemas.get(key) ?? ExpectedSchemas.read(machine, async () => undefined);
  schemas.set(key, reading);
  return reading;
}

/** Gives each handler the ledger from the database, and stores what a command has changed. */
function onDatabase(handlers: object, isCommand: boolean): Record<string, (db: Database, input: never) => unknown> {
  const wrap =
    (handler: Handler) =>
    (db: Database, ...rest: never[]) => {
      const context = rest[1] as unknown as CommandContext;
      if (isCommand) db.prepare(uuidOf(context) === undefined ? BLANK_STAMP : STAMP).run(context.index);
      const ledger = readLedger(db);
      const { length } = ledger.items;
      const result = handler(ledger, ...rest);
      for (const item of ledger.items.slice(length)) db.prepare("INSERT INTO items (item) VALUES (?)").run(item);
      if (isCommand) db.prepare("UPDATE ledger SET rest = ?").run(JSON.stringify({ ...ledger, items: [] }));
      return result;
    };
  return Object.fromEntries(Object.entries(handlers).map(([name, handler]) => [name, wrap(handler)]));
}
