import * as v from "valibot";
import { describe, expect, expectTypeOf, it } from "vitest";
import {
  type CommandContext,
  defineMachine,
  InputError,
  KeyReusedError,
  type Machine,
  OutcomeUnknownError,
  type Replica,
} from "../../../../host/index.js";
import { TICKET } from "../../../../host/replica/calls/commands.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { VirtualCluster } from "../virtual-cluster.js";

type User = { user: string; role: string };

const notes = defineMachine({
  name: "notes",
  caller: v.object({ user: v.string(), role: v.optional(v.string(), "guest") }),
  initial: () => ({ notes: [] as { by: User | undefined; text: string }[], alarm: undefined as number | undefined }),
  inputs: { write: v.string() },
  commands: {
    write(state, text, { caller }) {
      expectTypeOf(caller).toEqualTypeOf<User | undefined>();
      return state.notes.push({ by: caller, text });
    },
    arm: (state, _: undefined, { now }: CommandContext) => void Object.assign(state, { alarm: now }),
    ring(state, _, { caller }) {
      state.alarm = undefined;
      state.notes.push({ by: caller, text: "ring" });
    },
  },
  queries: {
    mine(state, _, { caller }) {
      expectTypeOf(caller).toEqualTypeOf<User | undefined>();
      return state.notes.filter(({ by }) => by?.user === caller?.user).map(({ text }) => text);
    },
    all: (state) => state.notes,
  },
  due: { ring: (state) => state.alarm },
});
const [ada, bob] = [{ caller: { user: "ada" } }, { caller: { user: "bob" } }];

describe("a caller", () => {
  it("reaches commands and queries as the schema's output, on every member and in a replay", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(notes);
    await cluster.settle(follower.commands.write("a", ada));
    await cluster.settle(leader.commands.write("b", bob));
    await cluster.settle(leader.commands.arm(undefined, bob));
    await cluster.sleep(200);
    expect(await cluster.settle(leader.queries.mine(undefined, ada))).toEqual(["a"]);
    expect(await cluster.settle(leader.queries.mine())).toEqual(["ring"]);
    await cluster.stop(follower.id);
    const restarted = await cluster.start(notes, follower.id);
    expect((await cluster.settle(restarted.queries.all())).map(({ by }) => by)).toEqual([
      { user: "ada", role: "guest" },
      { user: "bob", role: "guest" },
      undefined,
    ]);
  });

  it("that the schema refuses never reaches the log", async () => {
    const cluster = new VirtualCluster(1);
    const { commands, node, queries, watch } = await cluster.start(notes, 1);
    await cluster.sleep(100);
    const { lastIndex } = node.status;
    const wrong = { caller: { user: 5 } } as never;
    for (const call of [commands.write("a", wrong), queries.mine(0, wrong), watch.mine(0, wrong).next()])
      await expect(call).rejects.toThrow(expect.objectContaining({ name: "InputError", path: "caller.user" }));
    await cluster.sleep(100);
    expect(node.status.lastIndex).toBe(lastIndex);
  });

  it("is part of a key, whatever the order of its fields", async () => {
    const cluster = new VirtualCluster(3);
    const open = defineMachine({
      name: "m",
      caller: v.any(),
      initial: () => ({ n: 0 }),
      commands: { add: (state) => ++state.n },
    });
    const [one, other] = await cluster.startAll(open);
    const add = ({ commands }: typeof one, caller?: object) =>
      cluster.settle(commands.add(undefined, { key: "k", caller }));
    expect(await add(one, { user: "ada", team: { a: 1, b: 2 } })).toBe(1);
    await cluster.settle(other.node.snapshot());
    await cluster.stop(other.id);
    const restarted = await cluster.start(open, other.id);
    expect(await add(restarted, { team: { b: 2, a: 1 }, user: "ada" })).toBe(1);
    await expect(add(restarted, { user: "bob", team: { a: 1, b: 2 } })).rejects.toThrow(KeyReusedError);
    await expect(add(restarted)).rejects.toThrow(KeyReusedError);
  });

  it("does not get another's outcome from a client's session", async () => {
    const cluster = new VirtualCluster(1);
    const { calls } = (await cluster.start(notes, 1)) as unknown as RunningReplica;
    await cluster.settle(calls.openSession(7, {}));
    const write = async (sequence: number, options: object) =>
      cluster.settle(
        Promise.resolve(calls.commands["write"]?.("a", { ...options, [TICKET]: { session: 7, sequence, lowest: 1 } })),
      );
    expect([await write(1, ada), await write(1, ada), await write(2, {}), await write(2, {})]).toEqual([1, 1, 2, 2]);
    for (const [sequence, options] of [
      [1, bob],
      [1, {}],
      [2, ada],
    ] as const)
      await expect(write(sequence, options)).rejects.toThrow(OutcomeUnknownError);
  });

  it("shares no live query with another", async () => {
    const cluster = new VirtualCluster(1);
    const { commands, watch } = await cluster.start(notes, 1);
    const loops = [ada, bob, {}].map((options) => watch.mine(undefined, options));
    const next = (some = loops) => cluster.settle(Promise.all(some.map(async (loop) => (await loop.next()).value)));
    expect(await next()).toEqual([[], [], []]);
    await cluster.settle(Promise.all([commands.write("a", ada), commands.write("b", bob), commands.write("c")]));
    expect(await next()).toEqual([["a"], ["b"], ["c"]]);
  });

  it("may have an asynchronous schema, and commands keep their order", async () => {
    const cluster = new VirtualCluster(1);
    const caller = v.pipeAsync(
      v.number(),
      v.checkAsync((ms) => new Promise((resolve) => setTimeout(resolve, ms, ms !== 13))),
    );
    const machine = defineMachine({
      name: "m",
      caller,
      initial: () => ({ seen: [] as unknown[] }),
      inputs: { note: v.undefined() },
      commands: { note: ({ seen }, _, context) => seen.push(context.caller) },
    });
    const { note } = (await cluster.start(machine, 1)).commands;
    const calls = [
      note(undefined, { caller: 50 }),
      note(undefined, { caller: 13 }),
      note(1 as never, { caller: 13 }),
      note(),
    ];
    const outcomes = Promise.all(calls.map((call) => call.catch((error) => error.constructor)));
    expect(await cluster.settle(outcomes)).toEqual([1, InputError, InputError, 2]);
  });

  it("has the type of its schema", () => {
    type Options = NonNullable<Parameters<Replica<typeof notes>["commands"]["write"]>[1]>;
    expectTypeOf<Options["caller"]>().toEqualTypeOf<{ user: string; role?: string | undefined } | undefined>();
    expectTypeOf(notes).toExtend<Machine>();
    expect(() => defineMachine({ name: "m", initial: () => ({}), commands: {}, caller: String } as never)).toThrow(
      /caller of machine "m" is a function/,
    );
  });
});

it("a machine without caller refuses that option, and its handlers get no more than before", async () => {
  const cluster = new VirtualCluster(1);
  const machine = defineMachine({
    name: "m",
    initial: () => ({}),
    commands: { fields: (_, __, context) => Object.keys(context) },
    queries: { depth: (_, __, depth = 3) => depth },
  });
  const { commands, queries } = await cluster.start(machine, 1);
  expect(await cluster.settle(Promise.all([commands.fields(), queries.depth()]))).toEqual([
    ["now", "index", "random", "uuid"],
    3,
  ]);
  // @ts-expect-error The machine declares no caller.
  await expect(commands.fields(undefined, { caller: "ada" })).rejects.toThrow("if its machine declares caller");
});
