/** The commands and queries of a replica. */

import { describe, expect, expectTypeOf, it, vi } from "vitest";
import { defineMachine, type Replica } from "../../../host/index.js";
import { isPacket } from "../../../host/transport/requests/format.js";
import { journal, Rejection } from "./machines.js";
import { VirtualCluster } from "./virtual-cluster.js";

const LOCAL = { consistency: "local" } as const;

describe("commands", () => {
  it("work on any member, in the order of the calls, and a local query sees them", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(journal);
    const lines = Array.from({ length: 5000 }, (_, at) => `line ${at}`);
    expect(await cluster.settle(Promise.all(lines.map((line) => follower.commands.add(line))))).toEqual(
      lines.map((_, at) => at + 1),
    );
    expect(await follower.queries.lines(undefined, LOCAL)).toEqual(lines);
    expect(await cluster.settle(leader.commands.add("last"))).toBe(5001);
  });

  it("that are slow run in separate ticks", async () => {
    const cluster = new VirtualCluster(1);
    const ticks: number[] = [];
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, "now").mockImplementation(() => now() + 5 * ticks.length);
    const slow = defineMachine({
      name: "slow",
      initial: () => ({}),
      commands: { run: () => void ticks.push(Date.now()) },
    });
    const { commands } = await cluster.start(slow, 1);
    await cluster.settle(Promise.all(Array.from({ length: 20 }, () => commands.run())));
    await cluster.stop(1);
    clock.mockRestore();
    expect(new Set(ticks).size).toBe(20);
  });

  it("wait for the first leader", async () => {
    const cluster = new VirtualCluster(3);
    const added = (await cluster.start(journal, 1)).commands.add("early");
    await cluster.sleep(3000);
    for (const id of [2, 3]) await cluster.start(journal, id);
    expect(await cluster.settle(added)).toBe(1);
  });

  it("get the same time, index and random numbers on all members", async () => {
    const cluster = new VirtualCluster(3);
    const replicas = await cluster.startAll(journal);
    const before = Date.now();
    const [first, second] = await cluster.settle(
      Promise.all([replicas[1].commands.draw(), replicas[1].commands.draw()]),
    );
    expect(first.now).toBeGreaterThanOrEqual(before);
    expect(second.index).toBe(first.index + 1);
    expect(new Set(second.draws).size).toBe(2);
    for (const replica of replicas) expect((await cluster.settle(replica.queries.state())).draws).toEqual(second.draws);
  });

  it("never see the time go back", async () => {
    const cluster = new VirtualCluster(1);
    const [replica] = await cluster.startAll(journal);
    const { now } = await cluster.settle(replica.commands.draw());
    cluster.setTimeOfDay(now - 60_000);
    expect((await cluster.settle(replica.commands.draw())).now).toBe(now);
  });

  it("pass their error to the caller, and leave all members in the same state", async () => {
    const cluster = new VirtualCluster(3);
    const replicas = await cluster.startAll(journal);
    await expect(cluster.settle(replicas[1].commands.refuse())).rejects.toBeInstanceOf(Rejection);
    for (const replica of replicas) expect(await cluster.settle(replica.queries.lines())).toEqual([]);
  });

  it("refuse what is not plain data, with its name and path", async () => {
    const cluster = new VirtualCluster(1);
    const [{ commands }] = await cluster.startAll(journal);
    await expect(commands.echo({ to: new Map([["a", [new URL("a:b")]]]) })).rejects.toThrow(
      'command "echo": input.to.get("a")[0] is an instance of URL',
    );
    await expect(cluster.settle(commands.leak())).rejects.toThrow(/"leak" was undone.*result\.list\[1\] is a function/);
    await expect(cluster.settle(commands.later())).rejects.toThrow('command "later" is async');
    await expect(commands.echo(new Uint8Array(2 << 20))).rejects.toMatchObject({
      name: "TooLargeError",
      message: expect.stringContaining("send a smaller command"),
      definite: true,
    });
    await expect(commands.echo(1, 2 as never)).rejects.toThrow("takes one input and then options");
    await expect(commands.echo(1, { timout: 5 } as never)).rejects.toThrow("no field timout");
  });

  it("take copies and return copies", async () => {
    const cluster = new VirtualCluster(1);
    const [{ commands, queries }] = await cluster.startAll(journal);
    const input = { bytes: Uint8Array.of(1) };
    const echoed = commands.echo(input);
    input.bytes[0] = 2;
    expect(await cluster.settle(echoed)).toEqual({ bytes: Uint8Array.of(1) });
    (await cluster.settle(commands.draw())).draws.push(7);
    (await queries.lines(undefined, LOCAL)).push("outside");
    expect(await queries.state(undefined, LOCAL)).toEqual({ lines: [], draws: [expect.any(Number)] });
  });

  it("throw copies of the state's objects", async () => {
    const handlers = {
      bare({ job }: { job: object }) {
        throw job;
      },
      inError({ job }: { job: object }) {
        throw Object.assign(new Rejection("taken", { cause: job }), { job });
      },
    };
    const machine = defineMachine({
      name: "thrower",
      initial: () => ({ job: { owner: "ada" } }),
      commands: handlers,
      queries: { ...handlers, job: ({ job }) => job },
    });
    const cluster = new VirtualCluster(1);
    const [{ commands, queries }] = await cluster.startAll(machine);
    for (const { bare, inError } of [commands, queries]) {
      const [value, error] = await cluster.settle(Promise.all([bare(), inError()].map((call) => call.catch((e) => e))));
      expect(error).toBeInstanceOf(Rejection);
      for (const job of [value, error.job, error.cause]) {
        expect(job).toEqual({ owner: "ada" });
        job.owner = "bob";
      }
    }
    expect(await queries.job(undefined, LOCAL)).toEqual({ owner: "ada" });
  });

  it("of a megabyte are forwarded", async () => {
    const cluster = new VirtualCluster(3);
    const [, follower] = await cluster.startAll(journal);
    expect(await cluster.settle(follower.commands.echo("x".repeat(1_000_000)))).toHaveLength(1_000_000);
  });

  it("say whether they may still take effect when their time or signal ends", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(journal);
    await cluster.settle(follower.commands.add("first"));
    cluster.isolated.add(follower.id);
    const sent = follower.commands.add("sent", { timeout: 100 });
    await expect(cluster.settle(sent)).rejects.toMatchObject({ name: "OutcomeUnknownError", definite: false });
    await cluster.until(() => follower.leader === 0);
    const controller = new AbortController();
    const unsent = Array.from({ length: 20 }, () => follower.commands.add("unsent", { signal: controller.signal }));
    await cluster.sleep(100);
    controller.abort("enough");
    for (const one of unsent)
      await expect(one).rejects.toMatchObject({ name: "NotAppliedError", definite: true, cause: "enough" });
    cluster.isolated.clear();
    await cluster.settle(follower.commands.add("last"));
    expect(await cluster.settle(leader.queries.lines())).toEqual(["first", "last"]);
  });

  it("get their result from a snapshot if their entry never arrives", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(journal, () => ({
      snapshot: { entries: 10 },
      capacity: { windowEntries: 64 },
    }));
    await cluster.settle(follower.commands.add("first"));
    cluster.drops = (_, to, bytes) => to === follower.id && !isPacket(bytes);
    const outcomes = Promise.allSettled([follower.commands.add("second"), follower.commands.refuse()]);
    await cluster.sleep(8000);
    for (let count = 0; count < 100; count++) await cluster.settle(leader.commands.add("filler"));
    const applied: unknown[] = [];
    follower.on("change", ({ command }) => applied.push(command));
    cluster.drops = () => false;
    const reason = expect.objectContaining({ name: "Refusal", message: "not today", code: "NO" });
    expect(await cluster.settle(outcomes)).toEqual([
      { status: "fulfilled", value: 2 },
      { status: "rejected", reason },
    ]);
    expect(applied).not.toContain("refuse");
  });

  it("go on after the member's session has made room for others", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, , third] = await cluster.startAll(journal);
    await cluster.settle(leader.commands.add("first"));
    for (let restarted = third, count = 0; count < 70; count++) {
      await cluster.settle(restarted.commands.echo(count));
      await cluster.settle(restarted.stop());
      restarted = await cluster.start(journal, third.id);
    }
    expect(await cluster.settle(Promise.all([leader.commands.add("a"), leader.commands.add("b")]))).toEqual([2, 3]);
  });

  it("are refused when too many are pending", async () => {
    const cluster = new VirtualCluster(1);
    const [{ commands, queries }] = await cluster.startAll(journal, () => ({ maxPending: 2 }));
    const pending = Promise.all([commands.add("a"), commands.add("b")]);
    await expect(commands.add("c")).rejects.toMatchObject({ name: "OverloadedError", definite: true });
    await expect(queries.lines()).rejects.toMatchObject({ name: "OverloadedError" });
    await cluster.settle(pending);
    expect(await cluster.settle(commands.add("c"))).toBe(3);
  });

  it("are completed by a stop, and refused after it", async () => {
    const cluster = new VirtualCluster(3);
    const [, follower] = await cluster.startAll(journal);
    const added = follower.commands.add("a");
    await cluster.settle(follower.stop());
    expect(await added).toBe(1);
    await expect(follower.commands.add("b")).rejects.toMatchObject({ name: "StoppedError", definite: true });
    await expect(follower.queries.lines()).rejects.toMatchObject({ name: "StoppedError" });
  });
});

describe("queries", () => {
  // Vitest fails the run at an unhandled rejection, which would end a member's process.
  it("that are async fail, and leave no rejection unhandled", async () => {
    const queries = { later: () => Promise.reject(new Error("too late")) };
    const cluster = new VirtualCluster(1);
    const [replica] = await cluster.startAll(
      defineMachine({ name: "late", initial: () => ({}), commands: {}, queries }),
    );
    await expect(cluster.settle(replica.queries.later())).rejects.toThrow('query "later" is async');
  });

  it("on a member that is cut off are local or have no result", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(journal);
    cluster.isolated.add(leader.id);
    await cluster.settle(follower.commands.add("new"));
    expect(await leader.queries.lines(undefined, LOCAL)).toEqual([]);
    await expect(cluster.settle(leader.queries.lines(undefined, { timeout: 2000 }))).rejects.toThrow(
      "no leader has confirmed",
    );
    const waiting = leader.queries.lines();
    cluster.isolated.clear();
    expect(await cluster.settle(waiting)).toEqual(["new"]);
  });
});

describe("a definition", () => {
  const base = { name: "m", initial: () => ({}), commands: {} };

  it.each([
    [{ commands: { pay: async () => 1 } }, 'command "pay" of machine "m" is async'],
    [{ queries: { all: async () => 1 } }, 'query "all" of machine "m" is async'],
    [{ commands: { pay: 1 } }, "commands.pay"],
    [{ initial: () => ({ list: [new (class Job {})()] }) }, "state.list[0] is an instance of Job"],
    [{ initial: () => base }, "state.initial is a function"],
    [{ initial: () => base.commands }, "the same object each time"],
    [{ initial: () => 0 }, "return an object"],
    [{ initial: undefined }, "no method initial()"],
    [{ querys: {} }, "no field querys"],
    [{ version: 0 }, "version"],
    [{ previous: defineMachine(base) }, "a version below 1"],
  ])("%o is refused", (change, message) => {
    expect(() => defineMachine({ ...base, ...change } as never)).toThrow(message);
  });

  it("gives the replica its types", () => {
    type Calls = Replica<typeof journal>["commands"];
    expectTypeOf<Parameters<Calls["add"]>[0]>().toEqualTypeOf<string>();
    expectTypeOf<ReturnType<Calls["add"]>>().toEqualTypeOf<Promise<number>>();
    expectTypeOf<keyof Replica<typeof journal>["queries"]>().toEqualTypeOf<"lines" | "state">();
    expectTypeOf<Calls["draw"]>().toBeCallableWith();
  });
});
