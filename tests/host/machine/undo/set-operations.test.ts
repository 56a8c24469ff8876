/** The operations of Set whose cost depends only on their argument, if that is the smaller one. */

import { expect, it, onTestFinished, vi } from "vitest";
import { change, range } from "./examples.js";

const NAMES = ["intersection", "isSupersetOf", "isDisjointFrom", "isSubsetOf"];
const test = it.skipIf(!("intersection" in Set.prototype));

const operate = (set: Set<unknown>, name: string, other: unknown) => {
  const result: Set<unknown> | boolean = Reflect.get(set, name).call(set, other);
  return typeof result === "boolean" ? result : [...result];
};

test.each(NAMES)("%s gives the results and the order of a plain Set", (name) => {
  const make = () => {
    const row = { id: 1 };
    return { row, set: new Set<unknown>([...range(2000), row]) };
  };
  const command = ({ row, set }: ReturnType<typeof make>) => {
    set.delete(5);
    set.add("new");
    const lists = [[], [7, 3], [7, "x", 3], ["x"], [5], ["new", row, 0], [{ id: 1 }], [...set], [...set, "x"]];
    const others = lists.flatMap((keys) => [new Set(keys), new Map(keys.map((key) => [key, 0]))]);
    return others.map((other) => operate(set, name, other));
  };
  expect(change(make(), command).value).toEqual(command(make()));
});

test("an object that the program has kept is no member, as after a restart", () => {
  const kept = { id: 1 };
  const state = { set: new Set([1, 2, kept]) };
  expect(change(state, ({ set }) => operate(set, "isSupersetOf", new Set([kept]))).value).toBe(false);
});

test.each(NAMES)("%s does not copy the large Set", (name) => {
  const state = { set: new Set<unknown>(range(2000)) };
  const small = new Set([1, "x"]);
  const add = vi.spyOn(Set.prototype, "add");
  onTestFinished(() => add.mockRestore());
  change(state, ({ set }) => operate(set, name, small));
  expect(add.mock.calls.length).toBeLessThan(10);
});
