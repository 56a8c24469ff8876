/** The comparison of states by value. */

import { expect, test } from "vitest";
import { changeLine, differencesOf, findDifference } from "../../../../sim/simulate/checks/difference.js";

test.each([
  [
    { a: 1, b: Number.NaN },
    { b: Number.NaN, a: 1 },
  ],
  [
    new Map([
      [1, [2]],
      [3, [4]],
    ]),
    new Map([
      [3, [4]],
      [1, [2]],
    ]),
  ],
  [new Set(["a", { b: 1 }]), new Set([{ b: 1 }, "a"])],
  [
    [new Date(5), Uint8Array.of(1), 2n],
    [new Date(5), Buffer.of(1), 2n],
  ],
])("equal data in another order or form does not differ: %#", (one, other) => {
  expect(findDifference(one, other)).toBeUndefined();
});

test.each([
  [{ jobs: [{ token: 1 }, 2] }, { jobs: [{ token: 3 }, 4] }, ".jobs[0].token 1 3"],
  [{ "a b": undefined }, {}, '["a b"] undefined nothing'],
  [new Map([["k", 0]]), new Map([["k", -0]]), ".get('k') 0 -0"],
  [new Set([1]), new Set([1, 2]), ".has(2) false true"],
  [[Uint8Array.of(1, 2)], [Uint8Array.of(1)], "[0][1] 2 nothing"],
  [[[]], [{}], "[0] [] {}"],
])("the first difference has a path: %#", (one, other, expected) => {
  expect(Object.values(findDifference(one, other) ?? {}).join(" ")).toBe(expected);
});

const rows = (...texts: string[]) => texts.map(([id, n]) => ({ id, n: Number(n) }));

test.each([
  [rows("a1", "b1", "c1"), rows("b1", "c1"), ["[0]: { id: 'a', n: 1 } was deleted"]],
  [
    rows("a1", "b1", "c1"),
    rows("b2"),
    ["[0]: { id: 'a', n: 1 } was deleted", "[1].n: 1 before, 2 after", "[2]: { id: 'c', n: 1 } was deleted"],
  ],
  [
    rows("a1", "b1"),
    rows("b1", "c1"),
    ["[0]: { id: 'a', n: 1 } was deleted", "[1]: nothing before, { id: 'c', n: 1 } after"],
  ],
  [rows("a1", "a2", "a3"), rows("a1", "a3"), ["[1]: { id: 'a', n: 2 } was deleted"]],
  [rows("b1"), rows("a1", "b1"), ["[0]: nothing before, { id: 'a', n: 1 } after"]],
  [rows("a1"), rows("b1"), ["[0].id: 'a' before, 'b' after"]],
  [[0, 0, 0], [0, 1, 0], ["[1]: 0 before, 1 after"]],
  [
    [1, 2],
    [2, 1],
    ["[0]: 1 before, 2 after", "[1]: 2 before, 1 after"],
  ],
])("a report names only the rows that have changed: %#", (before, after, lines) => {
  const changes = [...differencesOf(before, after, { isAligned: true })];
  expect(changes.map(changeLine)).toEqual(lines.map((line) => `  state${line}`));
});

test("a state may be circular, and deeper than the stack", () => {
  const ring = (end: number) => {
    const first: { next?: object; end: number } = { end };
    let last: object = first;
    for (let i = 0; i < 50_000; i++) last = { next: last };
    first.next = last;
    return last;
  };
  expect(findDifference(ring(1), ring(1))).toBeUndefined();
  expect(findDifference(ring(1), ring(2))).toMatchObject({ one: "1", other: "2" });
});
