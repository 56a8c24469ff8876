import { expect, test } from "vitest";
import { FoundList } from "../../../../host/kv/mvcc/found-keys.js";

test("a list has its numbers in their order, however many there are", () => {
  const list = new FoundList();
  for (let number = 0; number < 10_000; number++) list.push(number * 3e9);
  expect(list.length).toBe(10_000);
  expect([0, 4095, 4096, 8191, 8192, 9999].map((at) => list.at(at) / 3e9)).toEqual([0, 4095, 4096, 8191, 8192, 9999]);
});
