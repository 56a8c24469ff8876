/** Clocks, the comparison of states, and the length of batches. */

import { expect, it } from "vitest";
import { defineMachine, type Machine, RealTimers } from "../../../../host/index.js";
import { durableJournal, journal, ledgers } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";

const YEAR = 365 * 86_400_000;

it.each([
  { size: 3, ahead: 0, notice: "s ahead of the others" },
  { size: 1, ahead: 1, notice: "context.now stands still" },
])(
  "a leader of $size whose clock jumps a year ahead stamps $ahead years, with a notice",
  async ({ ahead, notice, size }) => {
    const cluster = new VirtualCluster(size);
    let wrong = 0;
    const runtimeOf = (id: number) => ({ ...cluster.runtime, timeOfDay: () => Date.now() + (id === wrong ? YEAR : 0) });
    const [leader] = await cluster.startAll(journal, (id) => ({ runtime: runtimeOf(id) }));
    wrong = leader.id;
    const { now } = await cluster.settle(leader.commands.draw());
    expect(Math.abs(now - Date.now() - ahead * YEAR)).toBeLessThan(1000);
    await cluster.sleep(500);
    wrong = 0;
    await cluster.sleep(1000);
    expect(cluster.notices).toEqual([expect.stringContaining(notice)]);
  },
);

it("a leader whose clock is behind stamps the time of the majority, with a notice", async () => {
  const cluster = new VirtualCluster(3);
  const skews = new Map<number, number>();
  const runtimeOf = (id: number) => ({ ...cluster.runtime, timeOfDay: () => Date.now() + (skews.get(id) ?? 0) });
  const [leader, ...others] = await cluster.startAll(journal, (id) => ({ runtime: runtimeOf(id) }));
  for (const { id } of others) skews.set(id, YEAR);
  await cluster.sleep(500);
  const { now } = await cluster.settle(leader.commands.draw());
  expect(Math.abs(now - Date.now() - YEAR)).toBeLessThan(1000);
  expect(cluster.notices).toEqual([expect.stringMatching(`member ${leader.id} is \\d+ s behind the others`)]);
});

it("clocks that were ahead at different times are no majority", async () => {
  const cluster = new VirtualCluster(3);
  let wrong = 0;
  const runtimeOf = (id: number) => ({ ...cluster.runtime, timeOfDay: () => Date.now() + (id === wrong ? YEAR : 0) });
  const [leader, first, second] = await cluster.startAll(journal, (id) => ({ runtime: runtimeOf(id) }));
  wrong = first.id;
  await cluster.sleep(500);
  await cluster.stop(first.id);
  await cluster.sleep(1000);
  wrong = second.id;
  await cluster.sleep(1000);
  expect(Math.abs((await cluster.settle(leader.commands.draw())).now - Date.now())).toBeLessThan(1000);
});

it.each([
  { compare: undefined, bytes: 1, found: [true, true] },
  { compare: undefined, bytes: 2 << 20, found: [true, true] },
  { compare: "snapshot", bytes: 2 << 20, found: [false, true] },
  { compare: "periodic", bytes: 2 << 20, found: [true, true] },
  { compare: "never", bytes: 1, found: [false, false] },
] as const)(
  "compare: $compare, $bytes bytes: a shared object that differs is found by time or snapshot",
  async ({ bytes, compare, found }) => {
    const seats = (price: number) =>
      defineMachine({
        name: "seats",
        // The checksum of the command's writes would show the difference first.
        atomic: false,
        initial: () => ({ byId: new Map(), bySeat: new Map(), text: "x".repeat(bytes) }),
        commands: { book: ({ byId, bySeat }) => void bySeat.set("A1", byId.set(1, { price }).get(1)) },
      });
    const cluster = new VirtualCluster(3);
    const parts = { compare, capacity: { electionTimeout: 2000, heartbeat: 500 } };
    const replicas = await cluster.settle(
      Promise.all([10, 10, 12].map((price, at) => cluster.open(seats(price), at + 1, parts))),
    );
    await cluster.sleep(10_000);
    await cluster.settle(Promise.all(replicas.map(({ commands }) => commands.book())));
    await cluster.sleep(35_000);
    const byTime = cluster.member(3).node.isCorrupt;
    await cluster.settle(Promise.all(replicas.map(({ node }) => node.snapshot())));
    await cluster.sleep(3000);
    expect([byTime, cluster.member(3).node.isCorrupt]).toEqual(found);
  },
);

it("a state in memory of 20 MB is compared every two minutes, and after a snapshot", async () => {
  const machineOf = (id: number) => {
    const machine = defineMachine({
      name: "owner",
      atomic: false,
      initial: () => ({ owner: 0 }),
      commands: {
        claim(state, owner: number) {
          if (id === 3) state.owner = owner;
        },
      },
    });
    // The pace depends only on the size that the store reports.
    const openStore: typeof machine.openStore = async (environment) =>
      Object.defineProperty(await machine.openStore(environment), "hashedBytes", { get: () => 20e6, set() {} });
    return { ...machine, openStore };
  };
  const cluster = new VirtualCluster(3);
  const parts = { capacity: { electionTimeout: 2000, heartbeat: 500 } };
  const [first, ...others] = await cluster.settle(
    Promise.all([cluster.open(machineOf(1), 1, parts), ...[2, 3].map((id) => cluster.open(machineOf(id), id, parts))]),
  );
  const differsAfter = (ms: number) => cluster.sleep(ms).then(() => cluster.member(3).node.isCorrupt);
  await cluster.sleep(10_000);
  await cluster.settle(first.commands.claim(3));
  expect([await differsAfter(100_000), await differsAfter(25_000)]).toEqual([false, true]);

  // While the alarm lasts, the rounds follow each other as for any other state.
  await cluster.settle(first.commands.claim(0));
  expect(await differsAfter(35_000)).toBe(false);

  await cluster.settle(first.commands.claim(3));
  await cluster.settle(Promise.all([first, ...others].map(({ node }) => node.snapshot())));
  expect(await differsAfter(3000)).toBe(true);
});

it.each([
  ["in memory", journal],
  ["durable", durableJournal(ledgers())],
])("a burst of slow commands leaves the event loop free: %s", async (_, kind) => {
  const cluster = new VirtualCluster(1);
  let [spent, blocked, longest] = [0, 0, 0];
  const slow = () => {
    spent += 5;
    blocked += 5;
    longest = Math.max(longest, blocked);
    cluster.runtime.nextTurn(() => {
      blocked = 0;
    });
  };
  const runtime = { ...cluster.runtime, now: () => performance.now() + spent };
  const timers = Object.assign(new RealTimers({ random: runtime.random }), { now: runtime.now });
  const replica = await cluster.start({ ...(kind as Machine), commands: { slow } }, 1, { runtime, timers });
  await cluster.settle(Promise.all(Array.from({ length: 300 }, () => replica.commands.slow())));
  expect(longest).toBeLessThanOrEqual(40);
});
