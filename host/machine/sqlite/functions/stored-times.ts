/**
 * A view or a trigger keeps its calls of `julianday` as they are, so on Bun they would turn a stored 'now' into each
 * member's own time (see julian-days.ts). Temporary triggers therefore keep that text out of the columns they name.
 */

import { type Executable, selectRows } from "../driver.js";
import { quoteName, quoteText } from "../sql-text.js";
import { callsIn, namesIn } from "./julian-days.js";
import { PREFIX } from "./stored-calls.js";

const READERS = "(SELECT sql FROM sqlite_master WHERE type IN ('view', 'trigger') AND sql LIKE '%julianday%')";
const COLUMNS = `(SELECT t.name AS owner, c.name FROM sqlite_master t, pragma_table_info(t.name, 'main') c
  WHERE t.type = 'table' AND t.sql NOT LIKE 'CREATE VIRTUAL %')`;
/** Matches the arguments of a call whose time comes from a function that is overridden. */
const HAS_PINNED_TIME = /^\(\s*(date|datetime|strftime)\s*\(/i;

export function guardStoredTimes(db: Executable): void {
  const readers = selectRows<{ sql: string }>(db, ["sql"], READERS).map(({ sql }) => ({
    tables: namesIn(sql),
    columns: callsIn(sql).flatMap(({ text }) => (HAS_PINNED_TIME.test(text) ? [] : namesIn(text))),
  }));
  if (readers.length === 0) return;
  const stored = selectRows<{ owner: string; name: string }>(db, ["owner", "name"], COLUMNS);
  for (const [at, { name, owner }] of stored.entries()) {
    const isRead = readers.some(
      ({ columns, tables }) => tables.includes(owner.toLowerCase()) && columns.includes(name.toLowerCase()),
    );
    if (!isRead) continue;
    const message =
      `${owner}.${name} cannot hold 'now', because a view or a trigger passes it to julianday(), which would give ` +
      "each member another time on this driver. Store a date, or write julianday(datetime(time)) there";
    for (const [kind, event] of ["INSERT", `UPDATE OF ${quoteName(name)}`].entries())
      db.exec(`CREATE TEMP TRIGGER ${PREFIX}time_${at}_${kind} BEFORE ${event} ON main.${quoteName(owner)}
        WHEN lower(NEW.${quoteName(name)}) IN ('now', 'subsec', 'subsecond')
        BEGIN SELECT RAISE(ABORT, ${quoteText(message)}); END`);
  }
}
