import * as v from "valibot";
import { expect, it } from "vitest";
import { defineMachine, InputError, KeyReusedError, NotAppliedError } from "../../../../host/index.js";
import { VirtualCluster } from "../virtual-cluster.js";

let checks = 0;
const list = defineMachine({
  name: "list",
  initial: () => ({ items: [] as number[] }),
  inputs: {
    add: v.number(),
    boxed: v.objectAsync({ item: v.number() }),
    at: v.number(),
    drawn: v.optional(v.number(), () => ++checks),
    slow: v.pipeAsync(
      v.number(),
      v.checkAsync((ms) => new Promise((resolve) => setTimeout(resolve, ms, ms !== 13))),
    ),
  },
  commands: {
    add: ({ items }, item) => items.push(item),
    slow: ({ items }, item) => items.push(item),
    boxed: (_, { item }) => item,
    drawn: (_, item) => item,
  },
  queries: { at: ({ items }, position) => items[position] },
});

it("a bad input never reaches the log", async () => {
  const cluster = new VirtualCluster(1);
  const { commands, node, queries, watch } = await cluster.start(list, 1);
  await cluster.sleep(100);
  const { lastIndex } = node.status;
  for (const call of [commands.add, queries.at, (input: number) => watch.at(input).next()])
    await expect(call("5" as never)).rejects.toThrow(InputError);
  await cluster.sleep(100);
  expect(node.status.lastIndex).toBe(lastIndex);
});

it("a default is drawn before the log, and does not make a repeat another input", async () => {
  const cluster = new VirtualCluster(3);
  const replicas = await cluster.startAll(list);
  for (const { commands } of replicas) expect(await cluster.settle(commands.drawn(undefined, { key: "k" }))).toBe(1);
  expect(checks).toBe(3);
});

it("a key is bound to the input as it was given, also with an asynchronous schema", async () => {
  const cluster = new VirtualCluster(1);
  const { boxed } = (await cluster.start(list, 1)).commands;
  const input = { item: 1 };
  const first = boxed(input, { key: "k" });
  input.item = 2;
  expect(await cluster.settle(first)).toBe(1);
  expect(await cluster.settle(boxed({ item: 1 }, { key: "k" }))).toBe(1);
  await expect(cluster.settle(boxed(input, { key: "k" }))).rejects.toThrow(KeyReusedError);
});

it.each(["sync", "async"])("a retry gets its first outcome, although its %s schema now refuses it", async (kind) => {
  let isOpen = true;
  const check = () => isOpen;
  const office = defineMachine({
    name: "office",
    caller: v.string(),
    initial: () => ({ sold: 0 }),
    inputs: {
      buy: kind === "sync" ? v.pipe(v.number(), v.check(check)) : v.pipeAsync(v.number(), v.checkAsync(check)),
    },
    commands: {
      buy(state, seats) {
        if (seats > 9) throw new RangeError("too many");
        state.sold += seats;
        return state.sold;
      },
    },
  });
  const cluster = new VirtualCluster(3);
  const [first, second] = await cluster.startAll(office);
  const ada = { caller: "ada", key: "k" };
  expect(await cluster.settle(first.commands.buy(2, ada))).toBe(2);
  await expect(cluster.settle(first.commands.buy(10, { key: "many" }))).rejects.toThrow("too many");
  await cluster.sleep(500);
  isOpen = false;
  const { buy } = second.commands;
  expect(await cluster.settle(buy(2, ada))).toBe(2);
  await expect(cluster.settle(buy(10, { key: "many" }))).rejects.toThrow("too many");
  const others = [
    [3, ada],
    [2, { ...ada, key: "other" }],
    [2, { ...ada, caller: "bob" }],
    [10, { key: "many", caller: 5 }],
  ] as unknown as Parameters<typeof buy>[];
  for (const call of others) await expect(cluster.settle(buy(...call))).rejects.toThrow(InputError);
});

it("commands keep their order and their time limits behind an asynchronous schema", async () => {
  const cluster = new VirtualCluster(1);
  const { add, slow } = (await cluster.start(list, 1)).commands;
  const calls = [slow(50), slow(13), add(1), slow(9000, { timeout: 100 }), slow(5)];
  expect(await cluster.settle(Promise.all(calls.map((call) => call.catch((error) => error.constructor))))).toEqual([
    1,
    InputError,
    2,
    NotAppliedError,
    3,
  ]);
});
