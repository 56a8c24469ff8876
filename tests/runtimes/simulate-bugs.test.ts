/** The machines of `npm run bench -- --simulate`, with default options. */

import { expect, it } from "vitest";
import { defineDurableMachine, sqliteStore } from "../../host/index.js";
import { simulate } from "../../sim/index.js";
import { change, openDatabase, refuse } from "../bench/simulate/bugs/define.js";
import { IN_MEMORY } from "../bench/simulate/bugs/in-memory.js";
import { IN_SQLITE } from "../bench/simulate/bugs/in-sqlite.js";

it.each(Object.entries({ ...IN_MEMORY, ...IN_SQLITE }))(
  "%s: the bug is found, and its twin passes",
  async (_, make) => {
    const run = (hasBug: boolean, options: object) => {
      const { holds, machine } = make(hasBug);
      return simulate(machine, { invariants: { holds }, ...options });
    };
    // Further runs make the search long enough on a slow computer.
    await expect(run(true, { runs: 20 })).rejects.toMatchObject({ rule: 'invariant "holds"' });
    await run(false, {});
  },
  300_000,
);

it.each([true, false])("solo runs keep SQLite in memory, or else in files (memory allowed: %s)", async (isAllowed) => {
  let inMemory = 0;
  const connect = (file: string) => {
    if (file === ":memory:") inMemory++;
    return isAllowed || file !== ":memory:" ? openDatabase(file) : refuse("give a path");
  };
  const machine = defineDurableMachine({
    name: "rows",
    ...sqliteStore(connect),
    initial: (db) => db.exec("CREATE TABLE rows (id INTEGER PRIMARY KEY)"),
    commands: { add: (db) => change(db, "INSERT INTO rows VALUES (NULL)") },
  });
  const { soloCommands } = await simulate(machine, { runs: 1, members: 1, faults: "none" });
  expect(soloCommands).toBeGreaterThan(0);
  expect(inMemory).toBeGreaterThan(0);
});
