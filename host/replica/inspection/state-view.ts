/** A machine's state as plain data, for a person to read. */

import { copyData } from "../../machine/codec.js";
import type { Machine } from "../../machine/machine.js";
import { INDEX_TABLE, type SqliteDatabase, selectNumber, selectValue } from "../../machine/sqlite/driver.js";
import { MIGRATIONS_TABLE } from "../../machine/sqlite/schema/migration-list.js";
import type { Replay } from "./replay.js";

const SHOWN_ROWS = 10;

/** A machine's state in a form for people. Exactly one of the fields is set. */
export interface StateView {
  /** The state itself, for a machine whose state is plain data. */
  state?: unknown;
  /** The number of rows and the first rows of each table, for a SQLite database. */
  tables?: Record<string, { readonly rows: number; readonly first: readonly unknown[] }>;
  /** For any other store, the results of the queries that need no input, by name. */
  queries?: Record<string, unknown>;
}

export async function viewOf(replay: Replay, machine: Machine): Promise<StateView> {
  const { durability, state } = replay.store;
  if (durability?.isolation !== undefined) return { tables: tablesOf(state as SqliteDatabase) };
  // The state of a .wasm machine is the memory of its program.
  if (durability === undefined && !("program" in machine)) return { state };
  const queries: Record<string, unknown> = {};
  for (const name of Object.keys(machine.queries)) {
    try {
      queries[name] = copyData(await replay.query(name, undefined), `query "${name}"`, "result");
    } catch {
      // It needs an input.
    }
  }
  return { queries };
}

function tablesOf(db: SqliteDatabase): NonNullable<StateView["tables"]> {
  const own = `type = 'table' AND name NOT GLOB 'sqlite_*' AND name NOT IN ('${INDEX_TABLE}', '${MIGRATIONS_TABLE}')`;
  const names: string[] = JSON.parse(
    String(selectValue(db, `SELECT json_group_array(name) FROM sqlite_master WHERE ${own}`)),
  );
  return Object.fromEntries(
    names.map((name) => {
      const table = `"${name.replaceAll('"', '""')}"`;
      const rows = selectNumber(db, `SELECT count(*) FROM ${table}`);
      const rowAt = (at: number) => ({
        ...(db.prepare(`SELECT * FROM ${table} LIMIT 1 OFFSET ${at}`).get() as object),
      });
      return [name, { rows, first: Array.from({ length: Math.min(rows, SHOWN_ROWS) }, (_, at) => rowAt(at)) }];
    }),
  );
}
