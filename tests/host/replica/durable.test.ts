/** Durable machines. */

import { expect, it } from "vitest";
import { defineDurableMachine, type Machine } from "../../../host/index.js";
import { durableJournal, ledgers } from "./machines.js";
import { VirtualCluster } from "./virtual-cluster.js";

it("a durable machine gets only the commands after its index, and no snapshot that it has passed", async () => {
  const cluster = new VirtualCluster(1);
  const calls: string[] = [];
  const machine = durableJournal(ledgers(), calls);
  for (const line of ["a", "b", "c"]) {
    const replica = await cluster.start(machine, 1);
    await cluster.settle(replica.commands.add(line));
    if (line === "b") await cluster.settle(replica.node.snapshot());
    await cluster.settle(replica.stop());
  }
  expect(await cluster.settle((await cluster.start(machine, 1)).queries.lines())).toEqual(["a", "b", "c"]);
  expect(calls).toEqual(["1 adds a", "1 adds b", "1 adds c"]);
});

it("a store that has lost its last transactions gets them from the snapshot and the log", async () => {
  const cluster = new VirtualCluster(1);
  const [files, calls] = [ledgers(), [] as string[]];
  const machine = durableJournal(files, calls);
  const replica = await cluster.start(machine, 1);
  await cluster.settle(replica.commands.add("a"));
  const synced = structuredClone(files(1));
  await cluster.settle(replica.commands.add("b"));
  await cluster.settle(replica.node.snapshot());
  await cluster.settle(replica.commands.add("c"));
  await cluster.settle(replica.stop());
  Object.assign(files(1), synced);
  calls.length = 0;
  expect(await cluster.settle((await cluster.start(machine, 1)).queries.lines())).toEqual(["a", "b", "c"]);
  expect(calls).toEqual(["1 restores", "1 adds c"]);
});

it("a store without its log is refused, each time", async () => {
  const cluster = new VirtualCluster(1);
  const machine = durableJournal(ledgers());
  await cluster.settle((await cluster.start(machine, 1)).stop());
  cluster.disks.clear();
  for (let count = 0; count < 2; count++) await expect(cluster.start(machine, 1)).rejects.toThrow("there is no log");
});

it("a failure of one store stops its member, and a command's own error does not", async () => {
  const cluster = new VirtualCluster(3);
  const files = ledgers();
  const [leader, follower] = await cluster.startAll(durableJournal(files));
  await expect(cluster.settle(follower.commands.add(""))).rejects.toThrow("an empty line");
  expect(await cluster.settle(leader.commands.add(`disk of ${follower.id} is full`))).toBe(1);
  await cluster.until(() => cluster.failures.length > 0);
  expect(cluster.failures).toMatchObject([{ message: expect.stringContaining("no space left") }]);
  expect(files(follower.id).lines).toEqual([]);
});

/** A store that does nothing, apart from the given changes. */
function storeWith(changes: object): Machine {
  return defineDurableMachine({
    name: "store",
    open: () => ({ index: 0 }),
    appliedIndex: ({ index }) => index,
    async transaction(store, index, apply) {
      await apply();
      store.index = index;
    },
    snapshot: () => [],
    restore: () => undefined,
    commands: { wait: async () => new Promise((resolve) => setTimeout(resolve, 1)) },
    ...changes,
  }) as Machine;
}

it("a transaction that does not wait for its commands stops the replica", async () => {
  const cluster = new VirtualCluster(1);
  const replica = await cluster.start(
    storeWith({ transaction: (_: unknown, __: number, apply: () => void) => void apply() }),
    1,
  );
  await expect(cluster.settle(replica.commands["wait"]?.() ?? Promise.resolve())).rejects.toMatchObject({
    definite: false,
  });
  await cluster.until(() => cluster.failures.length > 0);
  expect(cluster.failures[0]?.message).toContain("wait for it");
});

it("a snapshot that lacks the store's index is not taken for restored", async () => {
  const cluster = new VirtualCluster(1);
  const replica = await cluster.start(storeWith({}), 1);
  await cluster.settle(replica.node.snapshot());
  await cluster.settle(replica.stop());
  await expect(cluster.start(storeWith({}), 1)).rejects.toThrow("is at index 0 after restoring");
});

it("a store that hangs holds back its member's log, and catches up afterwards", async () => {
  const cluster = new VirtualCluster(3);
  let hang: Promise<void> | undefined;
  let release = () => {};
  let slow = 0;
  const machine = storeWith({
    open: ({ id }: { id: number }) => ({ id, index: 0 }),
    commands: { wait: async ({ id }: { id: number }) => (id === slow ? hang : undefined) },
    queries: { nothing: () => undefined },
  });
  const [leader, follower] = await cluster.startAll(machine, () => ({ snapshot: { bytes: 0 } }));
  slow = follower.id;
  hang = new Promise((resolve) => {
    release = resolve;
  });
  const megabyte = new Uint8Array(1_000_000);
  for (let count = 0; count < 50; count++) await cluster.settle(Promise.resolve(leader.commands["wait"]?.(megabyte)));
  await cluster.sleep(1000);
  expect(follower.node.status.lastIndex).toBeLessThan(leader.node.status.lastIndex - 10);
  expect(follower.leader).toBe(leader.id);
  release();
  await cluster.settle(Promise.resolve(follower.queries["nothing"]?.()));
  expect(follower.node.status.applied).toBe(leader.node.status.applied);
});

it("a durable store is migrated once, inside a transaction", async () => {
  const cluster = new VirtualCluster(1);
  const file = { index: 0, steps: [] as string[] };
  const v1 = storeWith({ open: () => file, initial: () => file.steps.push("initial") });
  const second = {
    open: () => file,
    version: 2,
    migrate: (_: unknown, from: number) => file.steps.push(`from ${from}`),
  };
  await cluster.settle((await cluster.start(v1, 1)).stop());
  for (let count = 0; count < 2; count++)
    await cluster.settle((await cluster.start(storeWith({ ...second, previous: v1 }), 1)).stop());
  expect(file.steps).toEqual(["initial", "from 1"]);
});

it("a query builder that initial returns is run, like a promise", async () => {
  const cluster = new VirtualCluster(1);
  const file = { index: 0, steps: [] as string[] };
  const builder = { then: (done: (count: number) => void) => void done(file.steps.push("create table")) };
  await cluster.start(storeWith({ open: () => file, initial: () => builder }), 1);
  expect(file.steps).toEqual(["create table"]);
});

it.each([
  ["waits if its store is from before the founding", false],
  ["needs no peer if its store is past the founding, even without a command", true],
])("after a restart, a local query %s", async (_, isFounded) => {
  const [cluster, files] = [new VirtualCluster(3), ledgers()];
  const machine = durableJournal(files);
  const replicas = await cluster.startAll(machine);
  for (const replica of replicas) await cluster.settle(replica.queries.lines());
  for (const replica of replicas) await cluster.settle(replica.stop());
  if (!isFounded) files(1).index = 1;
  const replica = await cluster.start(machine, 1);
  const query = replica.queries.lines(undefined, { consistency: "local", timeout: 1000 });
  const outcome = await cluster.settle(query.catch((error: Error) => error.message));
  expect(outcome).toEqual(isFounded ? [] : expect.stringContaining("has not caught up yet"));
});
