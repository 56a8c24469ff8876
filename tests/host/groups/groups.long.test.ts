/** Many groups in three hosts: they elect, commit, quiesce, wake, survive a crash, and share their resources. */

import { afterEach, describe, expect, test } from "vitest";
import { abi } from "../../../host/index.js";
import { until } from "../../support/memory-cluster.js";
import { GroupCluster } from "./group-hosts.js";

const GROUPS = 50;
const ALL = Array.from({ length: GROUPS }, (_, i) => i + 1);

let cluster: GroupCluster;

afterEach(async () => {
  await cluster.stopAll();
  expect(cluster.failures).toEqual([]);
});

async function quiescent(groups = GROUPS): Promise<GroupCluster> {
  cluster = new GroupCluster(groups);
  await cluster.startAll();
  await cluster.allHaveLeaders();
  await cluster.allQuiescent();
  return cluster;
}

describe("many groups", () => {
  test("each elects a leader and commits; idle they quiesce, and no timer is left", async () => {
    await quiescent();
    await Promise.all(ALL.map((group) => cluster.write(1 + (group % 3), group, `first of ${group}`)));
    for (const group of ALL) {
      await until(() => cluster.applied(group).every((commands) => commands.length === 1));
      expect(cluster.applied(group)).toEqual(Array.from({ length: 3 }, () => [`first of ${group}`]));
    }
    await cluster.allQuiescent();
    await until(() => [...cluster.running.values()].every(({ clock }) => clock.armed().length === 0));
  });

  test("a write at any host wakes a quiescent group, and no other one", async () => {
    await quiescent();
    for (const at of [1, 2, 3]) {
      await cluster.write(at, 7, `from ${at}`);
      expect(ALL.filter((group) => cluster.nodes(group).some(({ status }) => !status.quiescent))).toEqual([7]);
      await cluster.allQuiescent();
    }
    await until(() => cluster.applied(7).every((commands) => commands.length === 3));
  });

  test("a quiescent group is woken by a read on a follower", async () => {
    await quiescent(5);
    const follower = cluster.nodes(3).find((node) => !node.isLeader);
    await follower?.read("index");
    await cluster.allQuiescent();
  });

  test("commits of many groups share their syncs", async () => {
    await quiescent();
    const before = cluster.member(1).wal.stats.syncs;
    await Promise.all(ALL.map((group) => cluster.write(1, group, "x")));
    await cluster.allQuiescent();
    // Each commit is on every host's disk; alone, each would take a sync there.
    expect(cluster.member(1).wal.stats.syncs - before).toBeLessThan(GROUPS / 2);
  });

  test("after a crash of a host its groups go on, and on its return it has all it acknowledged", async () => {
    await quiescent();
    await Promise.all(ALL.map((group) => cluster.write(1, group, "before")));
    const led = ALL.filter((group) => cluster.leader(group)?.status.id === 2);
    expect(led.length).toBeGreaterThan(0);
    await cluster.allQuiescent();

    await cluster.crash(2);
    for (const id of [1, 3]) cluster.member(id).transport.events?.unreachable(2, "the test cut the connection");
    await Promise.all(ALL.map((group) => cluster.write(1, group, "meanwhile")));

    const { host } = await cluster.start(2);
    for (const group of ALL) expect(host.node(group)?.status.lastIndex).toBeGreaterThanOrEqual(2);
    for (const group of ALL) await until(() => cluster.applied(group).every((commands) => commands.length === 2));
    for (const group of led)
      expect(cluster.applied(group)).toEqual(cluster.applied(group).map(() => ["before", "meanwhile"]));
    await cluster.allQuiescent();
  });

  test("a host that closes hands over what it leads, if that was asked for", async () => {
    await quiescent(20);
    const led = ALL.slice(0, 20).filter((group) => cluster.leader(group)?.status.id === 2);
    expect(led.length).toBeGreaterThan(0);
    await cluster.member(2).host.close({ handOver: true });
    for (const group of led) expect(cluster.leader(group)).toBeDefined();
    await expect(cluster.add(cluster.member(2), 99)).rejects.toThrow("the host is not running");
  });

  test("all hosts crash, and every acknowledged write is there", async () => {
    await quiescent(20);
    const groups = ALL.slice(0, 20);
    for (let round = 0; round < 3; round++) {
      await Promise.all(groups.map((group) => cluster.write(1, group, `round ${round}`)));
    }
    for (const id of [1, 2, 3]) await cluster.crash(id);
    await cluster.startAll();
    await cluster.allHaveLeaders();
    await Promise.all(groups.map((group) => cluster.write(3, group, "after")));
    for (const group of groups) {
      const all = ["round 0", "round 1", "round 2", "after"];
      await until(() => cluster.applied(group).every((commands) => commands.length === all.length));
      expect(cluster.applied(group)).toEqual([all, all, all]);
    }
  });

  test("with snapshots the log of all stays small, however many commits there are", async () => {
    cluster = new GroupCluster(3, { entries: 20 });
    await cluster.startAll();
    await cluster.allHaveLeaders();
    const command = "x".repeat(200);
    for (let i = 0; i < 600; i++) await cluster.write(1, 1, command);
    await cluster.allQuiescent();
    for (const id of [1, 2, 3]) {
      expect(cluster.disk(id).volume.bytesOf(/^\/groups\//)).toBeLessThan(4 * 32 * 1024);
    }
  });

  test("a group that is closed gives its arena back, and goes on from its log when it is added again", async () => {
    await quiescent(4);
    await cluster.write(1, 2, "kept");
    await cluster.allQuiescent();
    const part = cluster.member(3);
    const { arenaBytes, memoryPages } = part.host.stats;
    for (let i = 0; i < 20; i++) {
      await part.host.close(2);
      expect(part.host.node(2)).toBeUndefined();
      const node = await cluster.add(part, 2);
      expect(node.status.lastIndex).toBeGreaterThanOrEqual(2);
    }
    expect(part.host.stats).toMatchObject({ groups: 4, arenaBytes, memoryPages });
    await until(() => part.machines.get(2)?.applied.length === 1);
  });

  test("messages for groups that are not here, and those that name none, are counted and dropped", async () => {
    await quiescent(2);
    const { events } = cluster.member(1).transport;
    const before = cluster.member(1).host.stats.dropped;
    const message = new Uint8Array(abi.Header.size);
    new DataView(message.buffer).setUint32(abi.Header.group, 999, true);
    events?.message(message);
    events?.message(message.subarray(0, 10));
    expect(cluster.member(1).host.stats.dropped - before).toBe(2);
  });
});
