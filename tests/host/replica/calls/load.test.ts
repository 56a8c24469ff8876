/** Slow handlers and large results, on a clock that only the handlers advance. */

import { describe, expect, it, vi } from "vitest";
import { MemoryBudget } from "../../../../host/base/memory-budget.js";
import {
  defineDurableMachine,
  defineMachine,
  type Machine,
  NotAppliedError,
  OutcomeUnknownError,
  OverloadedError,
} from "../../../../host/index.js";
import { TICKET } from "../../../../host/replica/calls/commands.js";
import { DELIVERY, Delivery } from "../../../../host/replica/calls/delivery.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { VirtualCluster } from "../virtual-cluster.js";

const MIB = 1 << 20;
const STORE = {
  open: () => ({}),
  appliedIndex: () => 0,
  transaction: (_: object, __: number, apply: () => unknown) => apply(),
  snapshot: () => [],
  restore: async () => undefined,
};

async function start(isDurable = false) {
  const cluster = new VirtualCluster(1);
  /** The handlers that have run, in their order. */
  const runs: string[] = [];
  let spent = 0;
  const handlersOf = (kind: string) => ({
    work(_: object, ms: number) {
      runs.push(kind);
      spent += ms;
    },
    bytes(_: object, length: number) {
      runs.push(kind);
      return new Uint8Array(length);
    },
  });
  const base = { name: "m", commands: handlersOf("command"), queries: handlersOf("query") };
  const machine = isDurable
    ? defineDurableMachine({ ...base, ...STORE })
    : defineMachine({ ...base, initial: () => ({}) });
  const runtime = { ...cluster.runtime, now: () => cluster.runtime.now() + spent };
  const { calls } = (await cluster.start(machine as Machine, 1, { runtime })) as unknown as RunningReplica;
  const call = async (kind: "commands" | "queries", name: string, input: number, options = {}) =>
    calls[kind][name]?.(input, options);
  await cluster.settle(call("commands", "work", 0));
  runs.length = 0;
  return { call, calls, cluster, runs };
}

describe.each([false, true])("a burst of queries (durable: %s)", (isDurable) => {
  it("leaves ticks for heartbeats and commands", async () => {
    const { call, cluster, runs } = await start(isDurable);
    const tick = () => runs.push("tick") < 1000 && cluster.runtime.nextTurn(tick);
    const burst = Array.from({ length: 60 }, () => call("queries", "work", 2));
    void burst[0]?.then(() => call("commands", "work", 0));
    tick();
    await cluster.settle(Promise.all(burst));
    const slices = runs.join(" ").split("tick");
    expect(Math.max(...slices.map((slice) => slice.split("query").length - 1))).toBeLessThanOrEqual(3);
    expect(runs.filter((run) => run !== "tick").slice(0, 30)).toContain("command");
  });

  it("does not run those whose callers have left", async () => {
    const { call, cluster, runs } = await start(isDurable);
    const left = new AbortController();
    const delivery = () => new Delivery(new MemoryBudget(), String, () => left.signal.aborted);
    const burst = Array.from({ length: 20 }, (_, at) =>
      call("queries", "work", 10, at % 2 === 0 ? { signal: left.signal } : { [DELIVERY]: delivery() }),
    );
    void burst[0]?.then(() => left.abort());
    const outcomes = await cluster.settle(Promise.all(burst.map((each) => each.catch((error) => error.constructor))));
    expect([runs.length, new Set(outcomes.slice(1))]).toEqual([1, new Set([NotAppliedError])]);
  });
});

describe.each(["queries", "commands"] as const)("the results of %s for remote callers", (kind) => {
  const remote = (budget: MemoryBudget) => new Delivery(budget, (result) => result as Uint8Array);

  it("are made in turn, as the earlier ones are sent", async () => {
    const { call, cluster } = await start();
    const budget = new MemoryBudget(16 * MIB);
    let peak = 0;
    const serve = async () => {
      const delivery = remote(budget);
      await call(kind, "bytes", MIB, { [DELIVERY]: delivery });
      peak = Math.max(peak, budget.held);
      await new Promise((resolve) => setTimeout(resolve, 20));
      delivery.release();
    };
    await cluster.settle(serve());
    await cluster.settle(Promise.all(Array.from({ length: 40 }, serve)));
    expect([peak, budget.held]).toEqual([4 * MIB, 0]);
  });

  it("wait for room only within their time limit", async () => {
    const { call, cluster, runs } = await start();
    const budget = new MemoryBudget(4 * MIB);
    await cluster.settle(call(kind, "bytes", MIB, { [DELIVERY]: remote(new MemoryBudget()) }));
    const deliveries = [remote(budget), remote(budget), remote(budget)];
    const [first, second, third] = deliveries.map(
      (delivery) => () => cluster.settle(call(kind, "bytes", MIB, { [DELIVERY]: delivery, timeout: 100 })),
    );
    await first?.();
    await second?.();
    await expect(third?.().then(() => "a result")).rejects.toThrow(/100 ms have passed.*waits for memory/);
    for (const delivery of deliveries) delivery.release();
    await cluster.sleep(10);
    expect([runs.length, budget.held, budget.waiting]).toEqual([3, 0, 0]);
  });

  it("are refused while slow readers have the memory, unless they are small", async () => {
    const { call, cluster } = await start();
    const budget = new MemoryBudget(4 * MIB);
    expect(budget.tryTake(2 * MIB) && budget.tryTake(MIB)).toBe(true);
    const ask = (length: number) => cluster.settle(call(kind, "bytes", length, { [DELIVERY]: remote(budget) }));
    // The size of the first result is not known before its handler has run.
    await expect(ask(MIB)).rejects.toThrow(kind === "commands" ? OutcomeUnknownError : OverloadedError);
    await expect(ask(MIB)).rejects.toThrow(OverloadedError);
    for (let tries = 0; (await ask(10).catch(() => undefined)) === undefined; tries++) expect(tries).toBeLessThan(10);
    expect(budget.held).toBe(3 * MIB);
  });
});

it("a client's command does not wait for room that its own batch holds", async () => {
  const { call, calls, cluster } = await start();
  const budget = new MemoryBudget(8 * MIB);
  await cluster.settle(calls.openSession(7, {}));
  const submit = (sequence: number) =>
    call("commands", "bytes", MIB, {
      [DELIVERY]: new Delivery(budget, (result) => result as Uint8Array),
      [TICKET]: { session: 7, sequence, lowest: 1 },
    });
  await cluster.settle(submit(1));
  await cluster.settle(submit(2));
  await cluster.settle(submit(3));
  await expect(cluster.settle(submit(4).then(() => "a result"))).rejects.toThrow(OverloadedError);
});

it("the latest results of live queries are charged until their watchers leave", async () => {
  const { calls, cluster } = await start();
  const budget = new MemoryBudget(4 * MIB);
  const loops = [0, 0, 1, 2].map((more) => calls.watches.results("bytes", MIB + more, {}, budget));
  for (const loop of loops.slice(0, 3)) await cluster.settle(loop.next());
  await expect(cluster.settle(Promise.resolve(loops[3]?.next()))).rejects.toThrow(OverloadedError);
  expect([Math.round(budget.held / MIB), calls.stats().liveQueries]).toEqual([2, 3]);
  for (const loop of loops) await loop.return();
  expect([budget.held, calls.stats().liveQueries]).toEqual([0, 0]);
});

it("a call that outlasts the election timeout is named in a notice", async () => {
  const { call, cluster } = await start();
  for (const kind of ["commands", "queries"] as const)
    for (const ms of [200, 250, 300]) await cluster.settle(call(kind, "work", ms));
  expect(cluster.notices.filter((message) => message.includes("blocked this member"))).toEqual([
    expect.stringMatching(/^command "work" blocked this member for 250 ms/),
    expect.stringMatching(/^query "work" blocked this member for 250 ms/),
  ]);
});

it("a burst of commands in memory leaves a tick after every 2 ms, and reports each batch once", async () => {
  const { call, calls, cluster, runs } = await start();
  const changed = vi.spyOn(calls, "changed");
  const tick = () => runs.push("tick") < 1000 && cluster.runtime.nextTurn(tick);
  const burst = Array.from({ length: 60 }, () => call("commands", "work", 0.5));
  tick();
  await cluster.settle(Promise.all(burst));
  const batches = runs
    .join()
    .split("tick")
    .map((between) => between.split("command").length - 1);
  expect(batches.filter((length) => length > 0)).toEqual(Array(15).fill(4));
  expect(changed).toHaveBeenCalledTimes(15);
});
