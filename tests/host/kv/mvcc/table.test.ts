/** The ordered table outside of the heap. */

import { describe, expect, it, vi } from "vitest";
import { packed } from "../../../../host/kv/mvcc/packed.js";
import { Table } from "../../../../host/kv/mvcc/table.js";
import { longTest } from "../../../support/extent.js";

const ENTRIES = 5000;
const ROUNDS = 20;
const keyOf = (number: number) => packed([number]);
/** Visits all numbers below ENTRIES, far from each other. */
const spread = (step: number) => (step * 7919) % ENTRIES;

function filled(): Table {
  const table = new Table();
  for (let number = 0; number < ENTRIES; number++) table.set(keyOf(number));
  return table;
}

/** What happens in each step. The size of the table stays about the same. */
const USES: Record<string, (table: Table, step: number) => void> = {
  "half of its entries are set again and again": (table, step) => table.set(keyOf(spread(step) & ~1)),
  "new entries replace old ones, and a few of them stay": (table, step) => {
    table.set(keyOf(ENTRIES + step));
    if (step % 50 !== 0) table.delete(keyOf(step));
  },
  "entries are deleted many at a time": (table, step) => {
    table.set(keyOf(ENTRIES + step));
    if (step % 500 !== 499) return;
    table.deleteAll(Array.from({ length: 500 }, (_, back) => keyOf(step - back)).filter((_, at) => at % 50 !== 0));
  },
};

describe.each(Object.entries(USES))("a table in which %s", (_, use) => {
  longTest("takes memory for its entries, and not for their changes", () => {
    const table = filled();
    const each = table.history.log.live / ENTRIES;
    let most = 0;
    for (let step = 0; step < ROUNDS * ENTRIES; step++) {
      use(table, step);
      most = Math.max(most, table.history.log.bytes / (each * table.size));
    }
    expect(most).toBeLessThan(3);
  });
});

it("moves only a few entries for each change, because one log entry may make hundreds of changes", () => {
  const table = filled();
  const appended = vi.spyOn(table.history.log, "append");
  let most = 0;
  for (let step = 0; step < ENTRIES; step++) {
    appended.mockClear();
    table.set(keyOf(spread(step)));
    most = Math.max(most, appended.mock.calls.length - 1);
  }
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThanOrEqual(4);
});
