/** Versions of a machine, and their migration. */

import { expect, it } from "vitest";
import { defineMachine, type Replica } from "../../../host/index.js";
import { VirtualCluster } from "./virtual-cluster.js";

const v1 = defineMachine({
  name: "till",
  initial: () => ({ euros: 0 }),
  commands: { pay: (state, euros: number) => void Object.assign(state, { euros: state.euros + euros }) },
  queries: { cents: (state) => state.euros * 100 },
});

const cents = {
  name: "till",
  version: 2,
  initial: () => ({ cents: 0 }),
  migrate: (old: unknown) => ({ cents: (old as { euros: number }).euros * 100 }),
  queries: { cents: (state: { cents: number }) => state.cents },
};
const add = (state: { cents: number }, amount: number) => void Object.assign(state, { cents: state.cents + amount });

/** Pays as before, so it can stand in for version 1. */
const compatible = defineMachine({
  ...cents,
  commands: { pay: (state, euros: number) => add(state, euros * 100), tip: add },
});
/** Takes a fee of a cent, so it cannot. */
const changed = {
  ...cents,
  commands: { pay: (state: { cents: number }, euros: number) => add(state, euros * 100 - 1), tip: add },
};
const v2 = defineMachine({ ...changed, previous: v1 });

it.each([
  ["with the old code", v2, 99],
  ["with code that stands in", compatible, 100],
])("a rolling upgrade %s loses no command, and changes all members at one index", async (_, next, newPrice) => {
  const cluster = new VirtualCluster(3);
  const parts = { snapshot: { entries: 4 } };
  const replicas: Replica<typeof v1>[] = await cluster.startAll(v1, () => parts);
  const total = () => cluster.settle(Promise.all(replicas.map((replica) => replica.queries.cents())));
  let tip: Promise<void> | undefined;
  for (const [at, old] of [...replicas].entries()) {
    await cluster.settle(Promise.all(replicas.map((replica) => replica.commands.pay(1))));
    await cluster.sleep(1000);
    expect(await total()).toEqual([1, 2, 3].map(() => 300 * (at + 1)));
    expect(replicas.map(({ version }) => version)).toEqual([1, 1, 1]);
    await cluster.settle(old.stop());
    const upgraded = await cluster.start(next as typeof v2, old.id, parts);
    replicas[at] = upgraded;
    if (at > 0) continue;
    await expect(cluster.settle(upgraded.commands.tip(5, { timeout: 3000 }))).rejects.toThrow(
      "not all members have it yet",
    );
    tip = upgraded.commands.tip(5);
  }
  await cluster.settle(Promise.all([tip]));
  await cluster.settle(Promise.all(replicas.map((replica) => replica.commands.pay(1))));
  expect(await total()).toEqual([1, 2, 3].map(() => 905 + 3 * newPrice));
  expect(replicas.map(({ version }) => version)).toEqual([2, 2, 2]);
  expect(cluster.failures).toEqual([]);
});

it("a member with an older program stops at the newer version, and cannot join", async () => {
  const cluster = new VirtualCluster(3);
  const [leader, follower] = await cluster.startAll(v2);
  await cluster.settle(leader.commands.pay(1));
  await cluster.settle(follower.stop());
  await cluster.settle((await cluster.start(v1, follower.id)).stopped);
  await cluster.sleep(1);
  expect(cluster.failures).toMatchObject([{ message: expect.stringContaining("runs version 2") }]);
  await expect(cluster.start(v1, 4, { contact: leader.id })).rejects.toThrow("upgrade its program");
  expect(await cluster.settle((await cluster.start(v2, follower.id)).queries.cents())).toBe(99);
});

it("a snapshot of a newer version does not start", async () => {
  const cluster = new VirtualCluster(1);
  const [replica] = await cluster.startAll(v2);
  await cluster.settle(replica.node.snapshot());
  await cluster.settle(replica.stop());
  await expect(cluster.start(v1, 1)).rejects.toThrow("this program has version 1");
});

it("a log that needs the old code is not replayed without it", async () => {
  const cluster = new VirtualCluster(1);
  const [old] = await cluster.startAll(v1);
  await cluster.settle(old.commands.pay(1));
  await cluster.settle(old.stop());
  await cluster.settle((await cluster.start(v2, 1)).stop());
  await expect(cluster.start(defineMachine(changed), 1)).rejects.toThrow("give its machine as previous");
  const replica = await cluster.start(v2, 1);
  await cluster.settle(replica.node.snapshot());
  await cluster.settle(replica.stop());
  expect(await cluster.settle((await cluster.start(defineMachine(changed), 1)).queries.cents())).toBe(100);
});

it("a command that is added without a new version waits for all members, and is never skipped", async () => {
  const cluster = new VirtualCluster(1);
  const base = { name: "till", initial: () => ({ cents: 0 }) };
  const [small, large] = [defineMachine({ ...base, commands: {} }), defineMachine({ ...base, commands: { add } })];
  await cluster.settle((await cluster.start(small, 1)).stop());
  const replica = await cluster.start(large, 1);
  await cluster.settle(replica.commands.add(1));
  await cluster.settle(replica.stop());
  await expect(cluster.start(small, 1)).rejects.toThrow('the log has the command "add"');
});
