/** The entry that raises the cluster version, and the rules on each side of it. */

import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import {
  type CommandContext,
  defineDurableMachine,
  defineMachine,
  type Machine,
  type Replica,
  sqliteStore,
  startReplica,
} from "../../../../host/index.js";
import { Pin } from "../../../../host/machine/pin.js";
import type { BackupContents, ReplicaParts } from "../../../../host/replica/parts.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { ClusterVersion, NEWEST_CLUSTER_VERSION, rulesOf } from "../../../../host/replica/state/cluster-version.js";
import { takeBackup } from "../../../../sim/host-world/ledger/tasks/disasters.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { VirtualCluster } from "../virtual-cluster.js";

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/;

const tickets = defineMachine({
  name: "tickets",
  initial: () => ({ ids: [] as string[] }),
  commands: {
    issue: ({ ids }, _: undefined, { uuid }: CommandContext) => ids[ids.push(uuid(), uuid()) - 1],
  },
  queries: { all: ({ ids }) => ids },
});

const earlier = ({ runtime }: VirtualCluster) => ({
  runtime: { ...runtime, maxClusterVersion: ClusterVersion.BUNDLES },
});

it("a pin draws these values in every release", () => {
  const pin = new Pin("secret", { index: 7, seedLow: 1, seedHigh: 2, time: 1000.5 }, rulesOf(ClusterVersion.PINNED));
  const hex = (length: number) => Buffer.from(pin.bytes("sql", length)).toString("hex");
  const drawn = [pin.now, pin.uuid("context.uuid"), hex(30), hex(4)];
  pin.beginScript(2);
  expect([...drawn, hex(4)]).toMatchInlineSnapshot(`
    [
      1000,
      "0f0d604b-d730-4a09-a210-21880b425f70",
      "e1a46ea798565ee6535ab63ed07e5de6e57dc8eb0a4de304cb38bf133b2d",
      "de36f086",
      "6ecfac24",
    ]
  `);
});

describe("context.uuid()", () => {
  it("is equal on all members: after a replay, and from a snapshot", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(tickets);
    await cluster.settle(leader.commands.issue());
    await cluster.stop(follower.id);
    await cluster.settle(leader.node.snapshot());
    const joined = await cluster.start(tickets, 4, { contact: leader.id });
    const restarted = await cluster.start(tickets, follower.id);
    await cluster.settle(joined.commands.issue());
    const ids = await cluster.settle(leader.queries.all());
    expect([...new Set(ids)]).toEqual(Array(4).fill(expect.stringMatching(UUID)));
    for (const each of [joined, restarted]) expect(await cluster.settle(each.queries.all())).toEqual(ids);
  });

  it("repeats no id after a restore", async () => {
    const backup = join(temporaryDirectory(), "backup");
    const issueFirst = async (restore?: string) => {
      const replica = await startReplica(tickets, { data: temporaryDirectory(), ...(restore && { restore }) });
      onTestFinished(() => replica.stop());
      if (restore === undefined) await replica.backup(backup);
      return replica.commands.issue();
    };
    expect(new Set([await issueFirst(), await issueFirst(backup), await issueFirst(backup)]).size).toBe(3);
  });
});

describe("the cluster version", () => {
  it("rises when the last member supports it, and then keeps earlier releases out", async () => {
    const cluster = new VirtualCluster(3);
    await cluster.startAll(tickets, () => earlier(cluster));
    const upgrade = async (id: number) => {
      await cluster.stop(id);
      const replica = await cluster.start(tickets, id);
      await cluster.sleep(2000);
      return cluster.settle(replica.commands.issue());
    };
    await expect(upgrade(1)).rejects.toThrow("context.uuid() needs this release of metalraft on all members");
    await expect(upgrade(2)).rejects.toThrow(TypeError);
    expect(await upgrade(3)).toMatch(UUID);
    await expect(cluster.start(tickets, 4, { contact: 1, ...earlier(cluster) })).rejects.toThrow("a later release");
  });

  it("is announced once by each member, when there is no way back", async () => {
    const cluster = new VirtualCluster(3);
    const announced = () => cluster.notices.filter((message) => message.includes("can no longer go back"));
    await cluster.startAll(tickets, () => ({
      runtime: { ...cluster.runtime, maxClusterVersion: ClusterVersion.PINNED },
    }));
    const counts: number[] = [];
    for (const id of [1, 2, 3, 1]) {
      await cluster.stop(id);
      await cluster.start(tickets, id);
      await cluster.sleep(2000);
      counts.push(announced().length);
    }
    expect(counts).toEqual([0, 0, 3, 3]);
    expect(announced()[0]).toContain(`cluster version ${NEWEST_CLUSTER_VERSION} at index`);
  });

  it("leaves an earlier release's bundle its rules, also after a rollback and in a replay", async () => {
    let isExact: boolean | undefined;
    const rules = defineMachine({
      name: "rules",
      initial: () => ({ seen: [] as unknown[] }),
      commands: { note: ({ seen }) => seen.push(isExact) },
      queries: { all: ({ seen }) => seen },
    });
    const withPin: Machine["withPin"] = (pin, call) => {
      isExact = pin.rules.refusesUnpinned;
      return call();
    };
    const [old, next] = [true, false].map((isEarlierBundle, at) => ({
      ...rules,
      withPin,
      isEarlierBundle,
      bundle: String(at).repeat(16),
    })) as [typeof rules, typeof rules];
    const load = async (digest: string) => (digest === old.bundle ? old : next) as Machine;
    const bundles = { digests: [old.bundle, next.bundle] as string[], load, remove() {} };
    const cluster = new VirtualCluster(3);
    let [replica] = await cluster.startAll(old, () => ({ bundles }));
    for (const machine of [next, old]) {
      for (const id of cluster.ids) {
        await cluster.settle(replica.commands.note());
        await cluster.stop(id);
        replica = await cluster.start(machine, id, { bundles });
        await cluster.sleep(2000);
      }
    }
    await cluster.settle(replica.commands.note());
    expect(await cluster.settle(replica.queries.all())).toEqual([false, false, false, true, true, true, false]);
  });

  it.each(["new", "restored"])("needs only a majority in a %s cluster", async (kind) => {
    const cluster = new VirtualCluster(3);
    const parts: Partial<ReplicaParts> = {};
    if (kind === "restored") {
      const [up] = await cluster.startAll(tickets, () => earlier(cluster));
      const backup = await cluster.settle(takeBackup({ up } as never) as Promise<BackupContents>);
      await cluster.stopAll();
      cluster.disks.clear();
      Object.assign(parts, { restore: () => backup });
    }
    const one = await cluster.start(tickets, 1, parts);
    for (const id of [2, 3]) await cluster.start(tickets, id, parts);
    await cluster.until(() => (one as unknown as RunningReplica).operations["context"].transport.isOpen);
    await cluster.stop(3);
    expect(await cluster.settle(one.commands.issue())).toMatch(UUID);
  });

  it("waits for all members of a cluster that an earlier release has restored, also before any command", async () => {
    const cluster = new VirtualCluster(3);
    const previous = { runtime: { ...cluster.runtime, maxClusterVersion: ClusterVersion.PINNED } };
    const [up] = await cluster.startAll(tickets, () => previous);
    const backup = await cluster.settle(takeBackup({ up } as never) as Promise<BackupContents>);
    await cluster.stopAll();
    cluster.disks.clear();
    await cluster.startAll(tickets, () => ({ ...previous, restore: () => backup }));
    await cluster.sleep(5000);
    await cluster.stopAll();
    const one = await cluster.start(tickets, 1);
    await cluster.start(tickets, 2);
    await cluster.settle(one.commands.issue());
    const announced = () => cluster.notices.filter((message) => message.includes("can no longer go back"));
    expect(announced()).toEqual([]);
    await cluster.start(tickets, 3);
    await cluster.until(() => announced().length === 3);
  });
});

it("a migration has the leader's time, however old the last entry is", async ({ skip }) => {
  skip(...WITHOUT_SQLITE);
  const cluster = new VirtualCluster(1);
  const nextWeek = Date.now() + 7 * 864e5;
  const first = {
    name: "days",
    ...sqliteStore(openDatabase),
    initial: (db: Database) => db.exec("CREATE TABLE times AS SELECT julianday() AS at"),
    commands: {},
    queries: { days: (db: Database) => db.prepare("SELECT max(at) - min(at) AS n FROM times").get()?.["n"] },
  };
  const migrate = (db: Database) => {
    db.exec("INSERT INTO times VALUES (julianday())");
    // The week passes in the rehearsal, while the leader appends nothing.
    cluster.setTimeOfDay(nextWeek);
  };
  const previous = defineDurableMachine(first);
  await cluster.start(previous, 1);
  await cluster.stop(1);
  const replica = await cluster.start(defineDurableMachine({ ...first, version: 2, previous, migrate }), 1);
  expect(await cluster.settle(replica.queries.days())).toBeCloseTo(7);
});

describe.skipIf(WITHOUT_SQLITE[0])("a command on SQLite that throws", () => {
  const logins = (options: { atomic?: boolean } = {}) =>
    defineDurableMachine({
      name: "logins",
      ...sqliteStore(openDatabase),
      ...options,
      migrations: ["CREATE TABLE failures (user TEXT)"],
      commands: {
        fail(db) {
          db.exec("INSERT INTO failures VALUES ('ada')");
          throw new Error("wrong password");
        },
      },
      queries: { count: (db) => db.prepare("SELECT count(*) AS n FROM failures").get()?.["n"] },
      tags: { fail: () => ["other"], count: () => ["failures"] },
    });

  it("reruns live queries until the switch, because it keeps its changes", async () => {
    const cluster = new VirtualCluster(1);
    const replica = await cluster.start(logins(), 1, earlier(cluster));
    const counts = replica.watch.count()[Symbol.asyncIterator]();
    await cluster.settle(counts.next());
    const next = counts.next();
    await expect(cluster.settle(replica.commands.fail())).rejects.toThrow();
    expect((await cluster.settle(next)).value).toBe(1);
  });

  it.each([
    { options: {}, counts: [1, 1] },
    { options: { atomic: true }, counts: [0, 0] },
    { options: { atomic: false }, counts: [1, 2] },
  ])("with $options leaves $counts rows before and after the switch, and in a replay", async (expected) => {
    const cluster = new VirtualCluster(3);
    const machine = logins(expected.options);
    const countAfterFailure = async (replica: Replica<typeof machine>) => {
      await expect(cluster.settle(replica.commands.fail())).rejects.toThrow("wrong password");
      return cluster.settle(replica.queries.count());
    };
    let [replica] = await cluster.startAll(machine, () => earlier(cluster));
    const before = await countAfterFailure(replica);
    for (const id of cluster.ids) {
      await cluster.stop(id);
      replica = await cluster.start(machine, id);
      await cluster.sleep(2000);
    }
    expect([before, await countAfterFailure(replica)]).toEqual(expected.counts);
  });
});
