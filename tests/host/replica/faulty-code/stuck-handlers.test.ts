/** Handlers that do not finish, and the skips that members learn from each other. */

import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { Machine } from "../../../../host/index.js";
import { MemberRecord, NO_FACTS } from "../../../../host/member/directory/record.js";
import { Skips } from "../../../../host/replica/state/skips.js";
import { STALL_MS } from "../../../../host/replica/state/stall-monitor.js";
import { type Ledger, ledgers } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";
import { never, shop } from "./shop.js";

const SKIPPED = { name: "CommandSkippedError", code: "COMMAND_SKIPPED" };

const noticed = (cluster: VirtualCluster, pattern: RegExp) => cluster.notices.filter((text) => pattern.test(text));

describe("a stalled handler", () => {
  it("is named on each member, which is not ready and still stops", async () => {
    const cluster = new VirtualCluster(3);
    const replicas = await cluster.startAll(shop(ledgers(), never, { close: never }));
    replicas[0].commands.add("slow").catch(() => undefined);
    await cluster.sleep(STALL_MS / 2);
    const snapshot = replicas[1].node.snapshot().catch(() => "failed");
    expect(replicas.every(({ isReady }) => isReady)).toBe(true);
    await cluster.sleep(STALL_MS);
    expect(noticed(cluster, /command "add" at index \d+ has not finished/)).toHaveLength(3);
    for (const { unreadyReason } of replicas) expect(unreadyReason).toMatch(/command "add" at index \d+/);
    await cluster.stopAll();
    expect([await snapshot, cluster.failures]).toEqual(["failed", []]);
  });

  it("that finishes after all has its result, and the member is ready again", async () => {
    const cluster = new VirtualCluster(1);
    const [replica] = await cluster.startAll(shop(ledgers(), () => new Promise((done) => setTimeout(done, 25_000))));
    const adding = replica.commands.add("slow");
    await cluster.sleep(20_000);
    expect(replica.isReady).toBe(false);
    expect(await cluster.settle(adding)).toBe("slow");
    expect(replica.isReady).toBe(true);
    expect(noticed(cluster, /has finished after 25 s/)).toHaveLength(1);
  });

  it.each([
    [STALL_MS - 2000, ["slow"]],
    [STALL_MS + 2000, []],
  ])("that takes %i ms leaves %j after a stop, and runs once in all", async (ms, lines) => {
    const [cluster, fileOf] = [new VirtualCluster(1), ledgers()];
    const [replica] = await cluster.startAll(shop(fileOf, () => new Promise((done) => setTimeout(done, ms))));
    replica.commands.add("slow").catch(() => undefined);
    await cluster.sleep(500);
    await cluster.stopAll();
    await cluster.sleep(5000);
    expect(fileOf(1).lines).toEqual(lines);
    const [next] = await cluster.startAll(shop(fileOf, () => undefined));
    expect(await cluster.settle(next.queries.lines())).toEqual(["slow"]);
  });

  it.each<[string, (fileOf: (id: number) => Ledger) => Machine]>([
    ['query "hang"', (fileOf) => shop(fileOf) as Machine],
    ["due.add", (fileOf) => shop(fileOf, never, { due: { add: never } }) as Machine],
    ["initial() of version 1", (fileOf) => shop(fileOf, never, { initial: never }) as Machine],
  ])("may be %s", async (name, define) => {
    const cluster = new VirtualCluster(2);
    const machine = define(ledgers());
    const replicas = await cluster.settle(Promise.all(cluster.ids.map((id) => cluster.open(machine, id))));
    if (name.startsWith("query")) replicas[0]?.queries["hang"]?.().catch(() => undefined);
    await cluster.sleep(STALL_MS + 3000);
    expect(cluster.notices.join()).toContain(`${name} has not finished`);
    expect(replicas.some(({ unreadyReason }) => unreadyReason?.includes(name))).toBe(true);
    await cluster.stopAll();
  });

  it("may be a migration, after which the earlier program still runs", async () => {
    const [cluster, fileOf] = [new VirtualCluster(2), ledgers()];
    await cluster.startAll(shop(fileOf));
    await cluster.stopAll();
    await cluster.startAll(shop(fileOf, never, { version: 2, previous: shop(fileOf), migrate: never }));
    await cluster.sleep(STALL_MS + 3000);
    expect(noticed(cluster, /migrate\(\) of version 2 has not finished/)).toHaveLength(2);
    await cluster.stopAll();
    const [replica] = await cluster.startAll(shop(fileOf));
    expect(await cluster.settle(replica.commands.add("next"))).toBe("next");
  });
});

describe("a skip on one member", () => {
  /** Sends the command "slow", and stops member 1 to skip it there. */
  async function skipOnFirst(cluster: VirtualCluster, machine: ReturnType<typeof shop>) {
    const asked = vi.spyOn(Skips.prototype, "has");
    onTestFinished(() => asked.mockRestore());
    await cluster.startAll(machine);
    cluster.isolated.add(3);
    await cluster.sleep(1000);
    cluster
      .member(2)
      .commands["add"]?.("slow", { key: "k" })
      .catch(() => undefined);
    await cluster.sleep(STALL_MS + 1000);
    const [{ seedLow } = { seedLow: 0 }, index = 0] = asked.mock.calls[0] ?? [];
    await cluster.stop(1, 3);
    cluster.isolated.clear();
    const disk = cluster.disks.get(1) as { record: string | undefined };
    const file = { read: () => disk.record, write: async (record: string) => void Object.assign(disk, { record }) };
    await new MemberRecord(file, NO_FACTS).load().update({ skipped: { [index]: seedLow } });
    return index;
  }

  it("reaches a member that is stalled, one that was down, and one that joins", async () => {
    const [cluster, machine] = [new VirtualCluster(3), shop(ledgers())];
    const index = await skipOnFirst(cluster, machine);
    const first = await cluster.start(machine, 1);
    await cluster.until(() => noticed(cluster, /member 1 skips .*: restart member 2/).length > 0);
    await cluster.stop(2);
    const others = [await cluster.start(machine, 2), await cluster.start(machine, 3)];
    await cluster.settle(first.commands.add("next"));
    await cluster.settle(Promise.all([first, ...others].map(({ node }) => node.snapshot())));
    for (const replica of [first, ...others, await cluster.start(machine, 4, { contact: 1 })]) {
      await expect(cluster.settle(replica.commands.add("slow", { key: "k" }))).rejects.toMatchObject(SKIPPED);
      expect(await cluster.settle(replica.queries.lines())).toEqual(["next"]);
      expect(cluster.disks.get(replica.id)?.record).toMatch(`"skipped":{"${index}"`);
    }
  });

  it("is not taken over by a member that has applied the command, which names resync", async () => {
    const [cluster, fileOf] = [new VirtualCluster(3), ledgers()];
    const machine = shop(fileOf, (id) => (id === 2 ? undefined : never()));
    await skipOnFirst(cluster, machine);
    await cluster.start(machine, 1);
    await cluster.until(() => noticed(cluster, /which member 2 has applied: .*resync --from 1/).length > 0);
    expect(cluster.disks.get(2)?.record).not.toMatch('"skipped"');
  });
});
