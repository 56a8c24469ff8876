/** The rules of the undo log that random programs do not reach (see differential.ts). */

import assert from "node:assert";
import { inspect, types } from "node:util";
import { describe, expect, it } from "vitest";
import { undoLog } from "../../../../host/machine/undo/undo-log.js";
import { change, range, type Shop, shop } from "./examples.js";
import { describeGraph, numbered } from "./graphs.js";

type Command = (state: Shop) => unknown;

const holdsViews = (value: unknown) => [...numbered(value).keys()].some(types.isProxy);
const thenThrow =
  <State>(command: (state: State) => unknown) =>
  (state: State) => {
    command(state);
    throw new Error("refused");
  };

describe("a command that throws", () => {
  function overflow(state: Shop, depth = 0): void {
    state.list.unshift(depth);
    state.tags.add(depth).delete("a");
    state.other[depth] = {};
    overflow(state, depth + 1);
  }

  it.each<[string, Command]>([
    ["overflows the stack", overflow],
    ["changes a prototype", ({ other }) => Reflect.set(other, "__proto__", { isAdmin: true })],
    ["leaves holes", ({ list }) => [Reflect.set(list, 1e9, 1), Reflect.deleteProperty(list, 0)]],
    ["removes many items", ({ list }) => [list.unshift(...range(20_000)), list.splice(1, 19_000)]],
    ["freezes the state", (state) => [state, state.list, state.ada].map(Object.freeze)],
  ])("leaves nothing if it %s", (_, command) => {
    const state = shop();
    expect(() => change(state, thenThrow(command))).toThrow();
    expect(describeGraph(state)).toBe(describeGraph(shop()));
    change(state, ({ ada, list }) => list.push(ada.cents++));
    expect(state.list).toEqual([3, 1, 2, 100]);
  });

  it("leaves a sealed array as it was, although `shift` fails halfway on it", () => {
    const state = { list: Object.seal([1, 2, 3]) };
    expect(() => change(state, ({ list }) => list.shift())).toThrow(TypeError);
    expect(state.list).toEqual([1, 2, 3]);
  });

  it("gives its error and the error's cause the values that it has seen", () => {
    const command = ({ ada }: Shop) => {
      ada.cents = -5;
      throw Object.assign(new Error("refused", { cause: Object.assign(new Error("inner"), { ada }) }), { ada });
    };
    const { error } = undoLog.change(shop(), command as never, () => 0) as { error: Error };
    expect(error).toMatchObject({ ada: { cents: -5 }, cause: { ada: { cents: -5 } } });
    expect(holdsViews(error)).toBe(false);
  });

  it("counts as undone only if it has written", () => {
    const isUndone = (command: Command) =>
      Object(undoLog.change(shop(), thenThrow(command) as never, () => 0)).isUndone;
    expect(isUndone(({ at, bytes, rows }) => [at.getTime(), bytes[0], rows.delete("eve")])).toBe(false);
    expect(isUndone(({ at }) => at.setTime(0))).toBe(true);
  });
});

describe("the state", () => {
  class Amount {
    cents = 1;
  }

  it.each<[string, Command]>([
    ["an instance of Amount", ({ other }) => Object.assign(other, { a: { deep: [new Amount()] } })],
    ["an instance of URL", ({ tags }) => tags.add(new URL("file:///"))],
    ["a function", ({ list }) => list.push(() => 0)],
    ["an object with a getter or setter for a", ({ other }) => Object.defineProperty(other, "a", { get: () => 1 })],
    [
      "an object with a getter or setter for now",
      ({ list }) => list.push(Object.defineProperty({}, "now", { get: () => 1, enumerable: true })),
    ],
    ["an object with the hidden property c", ({ other }) => Object.defineProperty(other, "c", { value: 1 })],
    ["an array with the extra property -1", ({ list }) => Reflect.set(list, -1, 0)],
  ])("cannot hold %s", (what, command) => {
    const state = shop();
    expect(() => change(state, command)).toThrow(`the state cannot hold ${what}: store only plain data`);
    expect(describeGraph(state)).toBe(describeGraph(shop()));
  });

  it("may hold an instance until the command returns", () => {
    const state = shop();
    change(state, ({ list, other }) => [
      list.push(new Amount()),
      list.pop(),
      Reflect.set(other, "a", new Amount()),
      Reflect.set(other, "a", 7),
    ]);
    expect(state.other["a"]).toBe(7);
  });

  it("keeps no view in a frozen object, wherever that is stored", () => {
    const state = shop();
    change(state, ({ ada, list, other, tags }) => {
      const frozen = Object.freeze({ inner: Object.freeze([ada]) });
      return [list.push(frozen), tags.add(frozen).add("last"), Object.assign(other, { a: frozen, b: { frozen } })];
    });
    const stored = state.other["a"] as { inner: unknown[] };
    expect(holdsViews(state)).toBe(false);
    expect(stored.inner[0]).toBe(state.ada);
    expect([state.list.indexOf(stored), [...state.tags].indexOf(stored)]).toEqual([3, 2]);
  });

  it.each([
    ["before it was stored", (state: { set: Set<unknown> }) => Object.freeze(state.set)],
    ["by a command", (state: { set: Set<unknown> }) => change(state, ({ set }) => Object.freeze(set))],
  ])("undoes the writes to a Set that was frozen %s", (_, freeze) => {
    const state = { set: new Set<unknown>([1, 2]), row: { n: 0 } };
    freeze(state);
    change(state, ({ row, set }) => set.add(row));
    const command = ({ set }: typeof state) =>
      set.delete(1) && [...set].map((each) => Object.assign(Object(each), { n: 1 }));
    expect(() => change(state, thenThrow(command))).toThrow("refused");
    expect(change(state, ({ set }) => [...set]).value).toEqual([1, 2, { n: 0 }]);
  });
});

describe.each([new Map([[1, 1]]), new Set([1])])("%o, when a library such as Immer freezes it,", (collection) => {
  const freeze = (it: object) => Object.freeze(Object.defineProperty(it, "clear", { value: thenThrow(() => 0) }));

  it("keeps its identity until the handler returns", () => {
    const state = { it: structuredClone(collection) };
    expect(change(state, (view) => freeze(view.it) === view.it).value).toBe(true);
  });

  it("can be changed by the next command", () => {
    const state = { it: structuredClone(collection) };
    undoLog.read(state, (view) => void freeze((view as typeof state).it));
    expect(change(state, ({ it }) => [it.clear(), it.size]).value).toEqual([undefined, 0]);
    expect(state.it.size).toBe(0);
  });
});

describe("a view", () => {
  it("is shown and compared like the object itself", () => {
    const look = (state: Shop) => {
      state.rows.delete("ada");
      state.tags.delete("a");
      Reflect.deleteProperty(state.other, "a");
      assert.deepStrictEqual([state.tags, state.other, state.list], [new Set(["b"]), { b: 2 }, [3, 1, 2]]);
      return [inspect(state), inspect(state.rows), JSON.stringify(state)];
    };
    expect(change(shop(), look).value).toEqual(look(shop()));
  });

  it.each<[string, (state: Shop) => () => unknown]>([
    ["an object", (state) => () => state.ada.cents++],
    ["an array", (state) => () => state.list.pop()],
    ["a Map", ({ rows }) => rows.clear.bind(rows)],
    ["a Set", ({ tags }) => tags.add.bind(tags, "c")],
  ])("of %s refuses a write after its handler has returned", (_, leak) => {
    const state = shop();
    const write = change(state, leak).value as () => unknown;
    expect(write).toThrow("the state can be changed only while a command runs");
    expect(describeGraph(state)).toBe(describeGraph(shop()));
  });

  it("stays in a result that the program has kept, and the caller gets the object itself", () => {
    const state = shop();
    let memo: unknown[] = [];
    const result = undoLog.read(state, (view) => (memo = [(view as Shop).ada]));
    expect(result[0]).toBe(state.ada);
    expect(change(state, ({ ada }) => memo[0] === ada).value).toBe(true);
  });

  it("does not hide what makes a result no plain data", () => {
    const { value } = change(shop(), ({ ada }) => Object.assign([ada], { total: 1 }));
    expect(Object.keys(value as object)).toEqual(["0", "total"]);
  });
});

describe("code outside handlers", () => {
  it("has the runtime's structuredClone", () => {
    expect(() =>
      change(
        shop(),
        thenThrow((state) => structuredClone(state)),
      ),
    ).toThrow("refused");
    expect(() => structuredClone(new Proxy({}, {}))).toThrow("could not be cloned");
  });

  it("meets no Set with an iterator of its own, unless one holds objects or is large and has lost a member", () => {
    const sets = { small: new Set(range(1000)), growing: new Set(range(2000)), shrinking: new Set(range(2000)) };
    change(sets, ({ growing, shrinking, small }) => [small.delete(1), growing.add(-1), shrinking.delete(1)]);
    expect(Object.values(sets).map((set) => Object.hasOwn(set, Symbol.iterator))).toEqual([false, false, true]);
  });

  it("may change a collection if it bypasses the undo log, and later handlers are guarded again", () => {
    const state = shop();
    change(state, ({ tags }) => tags.size);
    undoLog.bypass(() => state.tags.add(state.ada));
    expect(Reflect.ownKeys(state.tags)).toEqual([]);
    expect(() =>
      change(
        state,
        thenThrow(({ tags }) => Object.assign([...tags][2] ?? {}, { cents: 0 })),
      ),
    ).toThrow();
    expect(state.ada.cents).toBe(100);
  });
});
