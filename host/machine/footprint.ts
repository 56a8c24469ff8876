/** The part of a state that a timer reads. A due command that changes it has made progress, although its time may be the same. */

import type { TimeSlicer } from "../base/time-slicer.js";
import { hashInSteps } from "./equality.js";
import type { StateStore } from "./machine.js";
import { dataKindOf } from "./plain-data.js";
import { type SqliteDatabase, selectValue } from "./sqlite/driver.js";

/** The 32-bit words that one number takes in a state's hash. */
const WORDS_PER_ITEM = 3;

export interface Footprint {
  readonly digest: string;
  /** An upper bound on the number of deadlines in the part of the state that the timer reads. */
  readonly items: number;
}

type Reader = (state: unknown) => unknown;

/**
 * Hashes the part of a state that a timer reads. The state must not change meanwhile.
 * @returns undefined for a durable store other than SQLite, whose contents are opaque
 */
export async function footprintOf(
  { durability, state }: StateStore,
  read: Reader,
  slicer: TimeSlicer,
): Promise<Footprint | undefined> {
  if (durability !== undefined)
    return durability.isolation?.read(() => columnsReadBy(read, state as SqliteDatabase)) as
      | Promise<Footprint>
      | undefined;
  const { high, low, words } = await slicer.finish(hashInSteps(fieldsReadBy(read, state as object)));
  return { digest: `${high} ${low}`, items: words / WORDS_PER_ITEM };
}

function fieldsReadBy(read: Reader, state: object): object {
  if (dataKindOf(state) !== "Object") return state;
  const fields = new Map<PropertyKey, unknown>();
  read(new Proxy(state, { get: (_, name) => fields.set(name, Reflect.get(state, name)).get(name) }));
  return [...fields.values()];
}

/** Sums up the tables and columns that a timer's statements name. SQLite has no hash function. */
async function columnsReadBy(read: Reader, db: SqliteDatabase): Promise<Footprint> {
  const words = new Set((await statementsOf(read, db)).join(" ").toLowerCase().split(/\W+/));
  const namedIn = (source: string) =>
    String(selectValue(db, `SELECT group_concat(lower(name)) FROM ${source}`) ?? "")
      .split(",")
      .filter((name) => name !== "" && words.has(name));
  const rows = namedIn("sqlite_master WHERE type IN ('table', 'view')").map((table) => {
    const sums = namedIn(`pragma_table_info('${table}')`).flatMap((column) => [
      `total("${column}")`,
      `total(length("${column}") * unicode("${column}"))`,
    ]);
    return Object.values(db.prepare(`SELECT ${["count(*)", ...sums].join()} FROM "${table}"`).get() as object);
  });
  return { digest: rows.join(), items: rows.reduce((sum, [count]) => sum + Number(count), 0) };
}

async function statementsOf(read: Reader, db: SqliteDatabase): Promise<string[]> {
  const statements: string[] = [];
  const { prepare } = db;
  db.prepare = (sql, ...rest) => {
    statements.push(sql);
    return prepare.call(db, sql, ...rest);
  };
  try {
    await read(db);
    return statements;
  } finally {
    db.prepare = prepare;
  }
}
