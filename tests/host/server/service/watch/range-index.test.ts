/** The index finds every range that contains a key, and few others. */

import { expect, test } from "vitest";
import { prefixEnd } from "../../../../../host/kv/key-range.js";
import { RangeIndex } from "../../../../../host/server/service/watch/range-index.js";

const BYTES = [0, 1, 0xfe, 0xff];
const longer = (keys: Buffer[]) => keys.flatMap((key) => BYTES.map((byte) => Buffer.of(...key, byte)));

test("no range is missed, whatever its bounds, and a deleted one is not found", () => {
  const one = longer([Buffer.of()]);
  const keys = [...one, ...longer(one), ...longer(longer(one))];
  const ranges = keys.flatMap((key) =>
    [undefined, ...keys.filter((end) => key.compare(end) < 0)].map((end) => ({ key, end })),
  );
  const index = new RangeIndex<(typeof ranges)[number]>();
  for (const range of ranges) index.add(range);
  for (const key of keys) {
    const found = new Set(index.candidates(key.toString("latin1")));
    const containing = ranges.filter(({ end, key: from }) => from.compare(key) <= 0 && (end?.compare(key) ?? 1) > 0);
    expect(containing.filter((range) => !found.has(range))).toEqual([]);
  }
  for (const range of ranges) index.delete(range);
  expect(index.probes).toBe(0);
});

test("a key is compared only with the prefixes that it has", () => {
  const index = new RangeIndex();
  for (let at = 0; at < 1000; at++) {
    const key = Buffer.from(`p/${at}/`);
    index.add({ key, end: prefixEnd(key) });
  }
  expect(["p/17/x", "p/17", "q"].map((key) => [...index.candidates(key)].length)).toEqual([1, 0, 0]);
});
