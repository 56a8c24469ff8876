/** However large the store is, no request keeps the event loop for long: its work is divided by the clock. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import { prefixEnd } from "../../../../host/kv/key-range.js";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import type { StoreService } from "../../../../host/server/service/store-service.js";
import { memoryStore } from "./memory-store.js";

const KEYS = 5000;
const ALL = { key: Buffer.from("key/"), end: prefixEnd(Buffer.from("key/")) };

const COMPARISON = { ...ALL, target: "version", result: "greater", operand: 0 } as const;

/** Time passes only when somebody looks at it: half a millisecond for each step. So a tick has time for two. */
let looks = 0;
let store: StoreService;
/** Ticks of the event loop so far. */
let turns = 0;
let isOver = false;

beforeEach(async () => {
  store = memoryStore({ runtime: { ...SYSTEM_RUNTIME, turns: new TimeSlicer(setImmediate, () => looks++ / 2) } });
  for (let revision = 0; revision < 3; revision++) {
    for (let at = 0; at < KEYS; at += 100) {
      const success = Array.from({ length: 100 }, (_, number) => {
        const request = { key: Buffer.from(`key/${at + number}`), value: Buffer.from(`${revision}`) };
        return { kind: "put" as const, request };
      });
      await store.txn({ compare: [], success, failure: [] });
    }
  }
  isOver = false;
  turns = 0;
  const count = () => {
    turns++;
    if (!isOver) setImmediate(count);
  };
  setImmediate(count);
});
afterEach(() => {
  isOver = true;
  store.close();
});

test.each([
  ["a range", 4, () => store.range(ALL)],
  ["a range at an old revision", 4, () => store.range({ ...ALL, revision: 100 })],
  ["a sorted range", 10, () => store.range({ ...ALL, sort: { target: "value", descending: false } })],
  ["a hash", 40, () => store.hash()],
  ["a compaction", 40, () => store.compact(store.status().header.revision, { physical: true })],
  [
    "a range in a transaction",
    4,
    () => store.txn({ compare: [], success: [{ kind: "range", request: ALL }], failure: [] }),
  ],
  ["a deletion", 10, () => store.deleteRange(ALL)],
  ["a comparison with a range", 10, () => store.txn({ compare: [COMPARISON], success: [], failure: [] })],
] as const)("%s of a large store takes at least %i ticks", async (_, least, work) => {
  await work();
  expect(turns).toBeGreaterThanOrEqual(least);
});

test("the end of a stream with many watches takes several ticks, and leaves none", async () => {
  const stream = store.watch();
  for (let watch = 0; watch < 1000; watch++) stream.create(ALL);
  expect(store.watchers).toBe(1000);
  stream.close();
  expect(store.watchers).toBeGreaterThan(800);
  while (store.watchers > 0) await new Promise((resolve) => setImmediate(resolve));
  expect(turns).toBeGreaterThan(5);
});

test("many ranges that come at once alternate, too", async () => {
  const all = await Promise.all(Array.from({ length: 20 }, () => store.range(ALL)));
  expect(all.map(({ kvs }) => kvs.length)).toEqual(all.map(() => KEYS));
  // Each has ten steps.
  expect(turns).toBeGreaterThan(80);
});
