/** The definition of equal states. */

import { expect, it } from "vitest";
import { areEqualStates, hashInSteps, hashOf } from "../../../host/machine/equality.js";

it("tells types, values and the order of collections apart", () => {
  const map = (...keys: string[]) => new Map(keys.map((key) => [key, 1]));
  const primitives = [undefined, null, false, true, 0, -0, 1, 1n, Number.NaN, "", "1", "a", "a\0", "\ud800"];
  const lists = [
    [],
    [[]],
    [[], []],
    [[[]]],
    ["a", 1],
    [1, "a"],
    ["ab", "c"],
    ["a", "bc"],
    new Set([1, 2]),
    new Set([2, 1]),
  ];
  const objects = [{}, { a: undefined }, { a: 1 }, map("a"), map("a", "b"), map("b", "a"), new Date(0), new Date(1)];
  const values = [
    ...primitives,
    ...lists,
    ...objects,
    new Uint8Array(4),
    new Uint8Array(5),
    Uint8Array.of(0, 0, 0, 0, 1),
  ];
  for (const value of values) {
    expect(values.filter((other) => areEqualStates([value], [structuredClone(other)]))).toEqual([value]);
  }
});

it.each([1, 5000])("ignores the order of keys, and whether a part of %i items is shared", (length) => {
  const part = () => ({ list: Array.from({ length }, (_, at) => ({ at })) });
  const shared = part();
  expect(areEqualStates({ a: shared, b: [shared] }, { b: [part()], a: part() })).toBe(true);
});

it("compares cycles, deep chains and parts that double at each level", () => {
  const build = (price: number) => {
    const people = Array.from({ length: 50 }, () => ({ friends: [] as unknown[] }));
    for (const person of people) person.friends.push(...people);
    let chain: unknown = { price, people };
    for (let level = 0; level < 20_000; level++) chain = [chain, chain];
    let tree: unknown = 0;
    for (let level = 0; level < 100; level++) tree = [tree, tree];
    return { chain, tree };
  };
  expect([areEqualStates(build(1), build(1)), areEqualStates(build(1), build(2))]).toEqual([true, false]);
});

it("gives the hash of each field in its steps, also of one that an earlier field has reached", () => {
  const root = { children: [] as object[] };
  root.children.push({ parent: root });
  const state = { byId: new Map([[0, root]]), root, self: {} };
  state.self = state;
  const children = new Map();
  for (const _ of hashInSteps(state, children));
  expect(new Set(children.keys())).toEqual(new Set(Object.values(state)));
});

it("keeps its hash, which other releases compare", () => {
  const { high, low } = hashOf({ a: [1.5, "abc", 2n, null], b: new Map([[new Date(5), new Set([Uint8Array.of(1)])]]) });
  expect([low, high]).toMatchInlineSnapshot(`
    [
      1946682481,
      1125174250,
    ]
  `);
});
