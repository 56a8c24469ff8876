/** Clusters with bundles, on the virtual clock. The world of replicas deploys them under faults. */

import { expect, it } from "vitest";
import { defineMachine, type Machine } from "../../../../host/index.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { Bundled } from "./bundled.js";

function list(bundle: string, version = 1): Machine {
  const machine = defineMachine({
    name: "list",
    version,
    initial: () => ({ items: [] as string[] }),
    commands: { add: ({ items }) => void items.push(bundle) },
    queries: { all: ({ items }) => items.join() },
  });
  return { ...machine, bundle } as Machine;
}

it("a bundle runs once all members have it, also after a roll-out that was overtaken", async () => {
  const cluster = new Bundled(3);
  await cluster.startAll(list("a"));
  await cluster.roll(list("b"), 1, 2);
  await cluster.command(1, "add");
  expect(cluster.told).toContain("the activation of bundle b waits for member 3");
  await cluster.roll(list("c"), 1, 2, 3);
  await cluster.command(1, "add");
  await cluster.crash(1, 2, 3);
  await cluster.startAll(list("a"));
  await cluster.sleep(1000);
  await cluster.command(1, "add");
  expect(await cluster.queryAll("all")).toEqual(["a,c,a", "a,c,a", "a,c,a"]);
  expect(cluster.told).not.toMatch(/differ|previous|activated bundle b/);
});

it("after a rollback, a member does not take its bundle for active because its replay begins with it", async () => {
  const cluster = new Bundled(3);
  await cluster.startAll(list("a"));
  await cluster.command(1, "add");
  await cluster.settle(cluster.member(1).node.snapshot());
  await cluster.roll(list("b"), 2, 3);
  await cluster.crash(1);
  await cluster.start(list("b"), 1);
  await cluster.sleep(1000);
  await cluster.crash(1, 2, 3);
  const first = ((await cluster.start(list("a"), 1)) as unknown as RunningReplica).operations;
  expect([first.activeBundle, first.isReleaseActive]).toEqual(["a", false]);
  for (const id of [2, 3]) await cluster.start(list("a"), id);
  await cluster.until(() => first.isReleaseActive);
  expect(cluster.told).toContain("activated bundle a");
});

it("a new field without a new version is reported", async () => {
  const cluster = new Bundled(3);
  await cluster.startAll(list("a"));
  await cluster.roll({ ...list("b"), initial: () => ({ items: [], fees: 0 }) }, 1, 2, 3);
  expect(cluster.told).toContain('the stored state of machine "list" lacks "fees"');
});

it("a lower version is not activated, and its members stay ready", async () => {
  const cluster = new Bundled(3);
  await cluster.startAll(list("b", 2));
  await cluster.roll(list("a"), 1, 2, 3);
  await cluster.command(1, "add");
  expect(await cluster.queryAll("all")).toEqual(["b", "b", "b"]);
  expect([...cluster.running.values()].map(({ isReady }) => isReady)).toEqual([true, true, true]);
  expect(cluster.told).toContain("bundle a of member 3 is not activated, because it has version 1");
});

it("a new member needs the active bundle, and copies what it cannot replay", async () => {
  const cluster = new Bundled(3);
  await cluster.startAll(list("a"));
  await cluster.command(1, "add");
  await cluster.crash(1, 2, 3);
  await cluster.startAll(list("b"));
  await cluster.sleep(1000);
  await cluster.command(1, "add");
  await expect(cluster.start(list("a"), 4, { contact: 1 })).rejects.toThrow(
    "runs bundle b, and this member has bundle a",
  );
  await cluster.start(list("b"), 5, { contact: 1 });
  expect(await cluster.queryAll("all")).toEqual(["a,b", "a,b", "a,b", "a,b"]);
});

it("a new member does not replay the commands from before the first bundle with its own code", async () => {
  const cluster = new Bundled(3);
  const { bundle: _, ...unbundled } = list("program");
  await cluster.startAll(unbundled as Machine);
  await cluster.command(1, "add");
  await cluster.crash(1, 2, 3);
  await cluster.startAll(list("program"));
  await cluster.sleep(1000);
  await cluster.crash(1, 2, 3);
  await cluster.startAll(list("b"));
  await cluster.sleep(1000);
  await cluster.start(list("b"), 4, { contact: 1 });
  expect(await cluster.queryAll("all")).toEqual(Array(4).fill("program"));
});

it("a member that has lost the active bundle stops, and names it", async () => {
  const cluster = new Bundled(3);
  await cluster.startAll(list("a"));
  await cluster.command(1, "add");
  await cluster.stop(3);
  cluster.kept.delete(3);
  await cluster.start(list("b"), 3);
  await cluster.until(() => cluster.failures.length > 0);
  expect(String(cluster.failures.splice(0))).toContain("the cluster runs bundle a, which this member lacks");
});

it("a lone member that has lost the active bundle activates its own", async () => {
  const cluster = new Bundled(1);
  await cluster.startAll(list("a"));
  await cluster.command(1, "add");
  await cluster.stop(1);
  cluster.kept.delete(1);
  await cluster.start(list("b"), 1);
  await cluster.command(1, "add");
  expect([await cluster.queryAll("all"), cluster.failures]).toEqual([["a,b"], []]);
});

it("a start loads only the bundles that its state or its log needs", async () => {
  const cluster = new Bundled(3);
  await cluster.startAll(list("a"));
  await cluster.roll(list("crashes"), 1);
  expect(cluster.loads.splice(0)).toEqual(["1:a"]);
  await cluster.roll(list("a"), 1);
  await cluster.command(1, "add");
  expect(cluster.loads).toEqual([]);
});

it("a call of a command that will never be activated fails with the reason, and without its causes", async () => {
  const cluster = new Bundled(3);
  await cluster.startAll(list("a"));
  const migrate = () => Promise.reject(new Error("duplicate address", { cause: "ada@example.com" }));
  const next = { ...list("b", 2), commands: { charge() {} }, queries: { fees() {} }, migrate };
  await cluster.roll(next, 1);
  const waiting = cluster
    .member(1)
    .commands["charge"]?.()
    .catch((error: Error) => error.message);
  await cluster.roll(next, 2, 3);
  expect(await cluster.settle(Promise.resolve(waiting))).toMatch(/"charge" is not active: .*duplicate address$/);
  await expect(cluster.command(2, "charge")).rejects.toThrow(/duplicate address$/);
  await expect(cluster.queryAll("fees")).rejects.toThrow(/duplicate address$/);
  expect(cluster.told).toContain("duplicate address: ada@example.com");
});
