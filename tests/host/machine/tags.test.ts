import * as v from "valibot";
import { expect, expectTypeOf, it } from "vitest";
import { defineDurableMachine } from "../../../host/machine/durable.js";
import { defineMachine } from "../../../host/machine/plain.js";
import { tagsOf } from "../../../host/machine/tags.js";

const BASE = { name: "m", initial: () => ({ count: 0 }) };
const commands = { add: () => 1 };

it("tag functions get the types of the input, the caller and the result", () => {
  const machine = defineMachine({
    ...BASE,
    caller: v.object({ id: v.string() }),
    inputs: { add: v.pipe(v.string(), v.transform(Number)) },
    commands: { add: (state, amount) => ({ sum: state.count + amount }) },
    queries: { count: (state, unit: string) => state.count + unit },
    tags: {
      add: (amount, { caller, result }) => [amount.toFixed(1), `${caller?.id}`, result.sum.toFixed()],
      count(unit, context) {
        expectTypeOf(context).not.toHaveProperty("result");
        return [unit];
      },
    },
  });
  const call = { name: "add", input: 1, caller: { id: "ann" }, outcome: { result: { sum: 2 } } };
  expect(tagsOf(machine, call)).toEqual(["1.0", "ann", "2"]);
  expect(tagsOf(machine, { name: "count", input: "kg" })).toEqual(["kg"]);
});

it("tags with declared types may stand before the handlers", () => {
  const machine = defineMachine({
    ...BASE,
    tags: { add: (amount: number) => [`${amount}`], count: () => [] },
    commands: { add: (state, amount: number) => state.count + amount },
    queries: { count: (state) => state.count },
  });
  expectTypeOf(machine.commands.add).returns.toBeNumber();
});

it("a misspelt name neither compiles nor runs", () => {
  const store = { open: () => ({}), appliedIndex: () => 0, transaction() {}, snapshot: () => [], async restore() {} };
  const tags = { add: () => [], ad: () => [] };
  const message = 'tags.ad of machine "m" names no command or query: there are add';
  // @ts-expect-error
  expect(() => defineMachine({ ...BASE, commands, tags })).toThrow(message);
  // @ts-expect-error
  expect(() => defineDurableMachine({ name: "m", ...store, commands, tags: { ad: () => [] } })).toThrow(message);
  // @ts-expect-error
  expect(() => defineMachine({ ...BASE, commands, tags: { add: ["a"] } })).toThrow("give a function");
  defineDurableMachine({
    name: "m",
    ...store,
    commands: { add: async (_, text: string) => text },
    tags: { add: (text, { result }) => [text, result] },
  });
});

it.each([() => "a", () => [undefined], () => Promise.reject(new Error()), () => JSON.parse("")])(
  "the tag function %s is reported, and stands for everything",
  (add) => {
    const errors: unknown[] = [];
    const machine = defineMachine({ ...BASE, commands, tags: { add: add as () => string[] } });
    expect(tagsOf(machine, { name: "add", input: 0 }, (error) => errors.push(error))).toBe("everything");
    expect(errors).toHaveLength(1);
  },
);

it("a command that throws may have changed everything, unless its machine is atomic", () => {
  const machine = defineMachine({ ...BASE, commands, tags: { add: () => ["a"] } });
  const call = { name: "add", input: 0, outcome: { error: new Error() } };
  expect([tagsOf({ ...machine, isAtomic: false }, call), tagsOf(machine, call)]).toEqual(["everything", []]);
});
