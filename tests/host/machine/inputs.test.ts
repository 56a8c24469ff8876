import * as v from "valibot";
import { describe, expect, expectTypeOf, it } from "vitest";
import { defineMachine, type Machine, type Replica } from "../../../host/index.js";
import { nextDue } from "../../../host/machine/due.js";
import { validateInput } from "../../../host/machine/inputs.js";

const shop = defineMachine({
  name: "shop",
  initial: () => ({ total: 0 }),
  inputs: {
    order: v.object({ items: v.array(v.number()), times: v.optional(v.number(), 1) }),
    above: v.pipe(
      v.string(),
      v.transform((text) => BigInt(text)),
    ),
  },
  commands: {
    order(state, { items, times }, { now }) {
      expectTypeOf([times, now]).toEqualTypeOf<number[]>();
      state.total += items.length * times;
      return state.total;
    },
    note: (state, text: string, { index }) => text + state.total + index,
    reset: (state) => Object.assign(state, { total: 0 }),
  },
  queries: { above: (state, limit) => state.total > limit },
  due: { reset: (state) => state.total },
});
const base = { name: "m", initial: () => ({}), commands: { a: () => 1, b: () => 2 } };

describe("schemas", () => {
  it("type the handlers by their output, and the callers by their input", () => {
    type Shop = Replica<typeof shop>;
    expectTypeOf<Parameters<Shop["commands"]["order"]>[0]>().toEqualTypeOf<{
      items: number[];
      times?: number | undefined;
    }>();
    expectTypeOf<ReturnType<Shop["commands"]["order"]>>().toEqualTypeOf<Promise<number>>();
    expectTypeOf<Parameters<Shop["commands"]["note"]>[0]>().toEqualTypeOf<string>();
    expectTypeOf<Parameters<Shop["queries"]["above"]>[0]>().toEqualTypeOf<string>();
    // @ts-expect-error The handler does not take the schema's output.
    defineMachine({ ...base, inputs: { a: v.number() }, commands: { a: (_, text: string) => text } });
    expect(validateInput(shop, "order", { items: [1] })).toEqual({ items: [1], times: 1 });
  });

  it("refuse an input with its path, also if they throw", () => {
    expect(() => validateInput(shop, "order", { items: [1, "2"] })).toThrow(/"order".*input\.items\[1\]: Invalid type/);
    expect(() => validateInput(shop, "above", "x")).toThrow(
      expect.objectContaining({ name: "InputError", path: "input" }),
    );
  });

  it("must be schemas of existing handlers", () => {
    expect(() => defineMachine({ ...base, inputs: { c: v.number() } } as never)).toThrow(/inputs\.c .* there are a, b/);
    expect(() => defineMachine({ ...base, inputs: { a: Number } } as never)).toThrow(/give a Standard Schema/);
  });
});

describe("due", () => {
  const next = (a: unknown, b: unknown) =>
    nextDue(defineMachine({ ...base, due: { a: () => a as number, b: () => b as number } }) as Machine, {});

  it("gives the earliest command", async () => {
    expect(next(5, 3)).toEqual({ name: "b", time: 3 });
    expect(await next(Promise.resolve(0), 3)).toEqual({ name: "a", time: 0 });
    expect(next(null, Math.min())).toBeUndefined();
  });

  it("must name a command and return a time", () => {
    // @ts-expect-error: there is no such command
    expect(() => defineMachine({ ...base, due: { c: () => 1 } })).toThrow(/due\.c .* names no command/);
    expect(() => next(Number.NaN, 1)).toThrow(/due\.a returned NaN/);
  });
});
