/** METALRAFT_SKIP, on the virtual clock. The world of replicas applies it under faults, and the guide's test with real processes. */

import { expect, it } from "vitest";
import type { Machine } from "../../../../host/index.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { STALL_MS } from "../../../../host/replica/state/stall-monitor.js";
import { ledgers } from "../machines.js";
import { Bundled } from "../upgrades/bundled.js";
import { never, shop } from "./shop.js";

const FAULTY = "0123456789abcdef";
const CORRECTED = "fedcba9876543210";
const SKIPPED = { name: "CommandSkippedError" };

class Shop extends Bundled {
  readonly fileOf = ledgers();

  release(bundle: string, wait: (id: number) => unknown = never, more?: object): Machine {
    return { ...shop(this.fileOf, wait, more), bundle } as Machine;
  }

  /** The values that the last notice has printed. */
  get advice(): string[] {
    return [...this.told.matchAll(/METALRAFT_SKIP=(\S+)$/gm)].at(-1)?.[1]?.split(",") ?? [];
  }

  add(id: number, line: string, key?: string): Promise<unknown> {
    return this.settle(Promise.resolve(this.member(id).commands["add"]?.(line, { key })));
  }

  /** Runs until the command "slow" has stalled. */
  async stall(machine: Machine): Promise<void> {
    await this.startAll(machine);
    await this.add(1, "first", "old-key");
    // These members have no files for their responses.
    await this.sleep(100);
    await this.settle(Promise.all([...this.running.values()].map(({ node }) => node.snapshot())));
    this.member(1)
      .commands["add"]?.("slow")
      .catch(() => undefined);
    await this.sleep(STALL_MS + 500);
  }

  async restart(machine: Machine, skipValues: string[], ...ids: number[]): Promise<void> {
    for (const id of ids) {
      await this.crash(id);
      await this.start(machine, id, { skipValues });
      await this.sleep(800);
    }
  }

  formats(): number[] {
    return [...this.disks.values()].map(({ record }) => JSON.parse(record ?? "").format);
  }
}

it("a command is off while its bundle is active, also if only one member has the variable", async () => {
  const cluster = new Shop(3);
  const faulty = cluster.release(FAULTY);
  await cluster.stall(faulty);
  expect(cluster.advice).toEqual([expect.stringMatching(/^add@\d+\.\d+$/)]);
  await cluster.restart(faulty, cluster.advice, 1);
  expect(cluster.told).toMatch(/restart member 2, which then skips it too/);
  await cluster.restart(faulty, [], 2, 3);
  await expect(cluster.add(2, "later", "new-key")).rejects.toMatchObject(SKIPPED);
  expect(await cluster.add(3, "first", "old-key")).toBe("first");
  expect((cluster.member(2) as unknown as RunningReplica).operations.skipped).toEqual([
    { kind: "command", name: "add" },
  ]);

  await cluster.settle(cluster.member(1).node.snapshot());
  await cluster.restart(faulty, [], 1, 2);
  await cluster.start(faulty, 4, { contact: 1 });
  for (const id of [1, 2, 4]) await expect(cluster.add(id, "slow")).rejects.toMatchObject(SKIPPED);
  expect(cluster.formats()).toEqual([3, 3, 3, 3]);

  await cluster.roll(
    cluster.release(CORRECTED, () => undefined),
    1,
    2,
    3,
    4,
  );
  expect(await cluster.add(2, "later", "new-key")).toBe("later");
  await cluster.roll(faulty, 1, 2, 3, 4);
  await expect(cluster.add(3, "again")).rejects.toMatchObject(SKIPPED);
  expect(await cluster.queryAll("lines")).toEqual(Array(4).fill(["first", "later"]));
  expect(cluster.told).not.toMatch(/differ|has applied/);
});

it.each<[string, (id: number) => unknown, number, RegExp]>([
  [
    "was only slow",
    () => new Promise((done) => setTimeout(done, STALL_MS + 1000)),
    2000,
    /ignores "add@.*has finished/,
  ],
  [
    "hung on one member",
    (id) => id === 1 && never(),
    0,
    /member 1 takes the state .* a peer has finished command "add"/,
  ],
])("the variable undoes nothing if the command %s", async (_, wait, ms, notice) => {
  const cluster = new Shop(3);
  const machine = cluster.release(FAULTY, wait);
  await cluster.stall(machine);
  await cluster.sleep(ms);
  await cluster.add(2, "acknowledged");
  await cluster.restart(machine, cluster.advice, 1, 2, 3);
  await cluster.add(1, "last");
  expect(await cluster.queryAll("lines")).toEqual(Array(3).fill(["first", "slow", "acknowledged", "last"]));
  expect(cluster.told).toMatch(notice);
  expect(cluster.formats()).toEqual([1, 1, 1]);
});

it("a slow command that finishes after a peer has skipped it has no effect", async () => {
  const cluster = new Shop(3);
  const machine = cluster.release(FAULTY, () => new Promise((done) => setTimeout(done, STALL_MS + 5000)));
  await cluster.stall(machine);
  await cluster.restart(machine, cluster.advice, 1);
  await cluster.sleep(6000);
  expect(await cluster.queryAll("lines")).toEqual(Array(3).fill(["first"]));
  expect([cluster.formats(), cluster.failures]).toEqual([[3, 3, 3], []]);
});

it("a query and a timer's function are off on all members, and the variable keeps its earlier values", async () => {
  const cluster = new Shop(3);
  const faulty = cluster.release(FAULTY, never, { due: { add: never } });
  await cluster.startAll(faulty);
  await cluster.sleep(STALL_MS + 500);
  expect(cluster.advice).toEqual([`due.add@${FAULTY}`]);
  await cluster.restart(faulty, cluster.advice, 1, 2, 3);
  cluster
    .member(1)
    .queries["hang"]?.()
    .catch(() => undefined);
  await cluster.sleep(STALL_MS + 500);
  expect(cluster.advice).toEqual([`due.add@${FAULTY}`, `hang@${FAULTY}`]);
  await cluster.restart(faulty, [...cluster.advice, "hang"], 1);
  expect(cluster.told).toMatch(/member 1 ignores "hang" in METALRAFT_SKIP/);
  for (const { queries, watch } of cluster.running.values())
    for (const call of [queries["hang"]?.(), watch["hang"]?.().next()].map((each) => each?.catch((error) => error)))
      expect(await cluster.settle(Promise.resolve(call))).toMatchObject({
        name: "QuerySkippedError",
        code: "QUERY_SKIPPED",
      });
  expect(await cluster.add(2, "served")).toBe("served");
  expect(cluster.formats()).toEqual([1, 1, 1]);
});

it("without bundles, the variable only causes a notice", async () => {
  const cluster = new Shop(1);
  await cluster.start(shop(cluster.fileOf), 1, { bundles: undefined, skipValues: ["add@3.4"] });
  expect(await cluster.add(1, "runs")).toBe("runs");
  expect(cluster.told).toMatch(/ignores "add@3.4" in METALRAFT_SKIP, because it needs the option bundle/);
});
