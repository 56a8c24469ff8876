/** The machines of `npm run bench -- --simulate`. */

import { expect, it } from "vitest";
import { defineDurableMachine, sqliteStore } from "../../host/index.js";
import { simulate } from "../../sim/index.js";
import { change, openDatabase, refuse, type Subject } from "../bench/simulate/bugs/define.js";
import { IN_MEMORY } from "../bench/simulate/bugs/in-memory.js";
import { IN_SQLITE } from "../bench/simulate/bugs/in-sqlite.js";
import { byExtent } from "../support/extent.js";

const ALL = Object.entries({ ...IN_MEMORY, ...IN_SQLITE });
const TWINS = byExtent({ quick: ALL.filter(([name]) => ["stalled job", "restored booking"].includes(name)), all: ALL });
/** It needs one token in use for 12 hours, without a gap of 30 minutes. */
const OUT_OF_REACH = "endless session";

function run({ holds, machine }: Subject, options: { runs?: number } = {}) {
  return simulate(machine, { invariants: { holds }, ...options });
}

it.each(TWINS.filter(([name]) => name !== OUT_OF_REACH))("%s: the bug is found", async (_, make) => {
  // Further runs make the search long enough on a slow computer.
  await expect(run(make(true), { runs: 20 })).rejects.toMatchObject({ rule: 'invariant "holds"' });
});

it.each(TWINS)("%s: the repaired twin passes", async (_, make) => {
  expect((await run(make(false))).soloCommands).toBeGreaterThan(0);
});

it.each([true, false])("solo runs keep SQLite in memory, or else in files (memory allowed: %s)", async (isAllowed) => {
  let inMemory = 0;
  const connect = (file: string) => {
    if (file === "") inMemory++;
    return isAllowed || file !== "" ? openDatabase(file) : refuse("give a path");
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
