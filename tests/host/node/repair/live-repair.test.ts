/** Damage that running nodes find. */

import { expect, test } from "vitest";
import { DiskCluster, LOG, SNAPSHOT } from "./disk-cluster.js";

/** Restarts a node without its peers: its files must be intact. */
async function expectIntact(cluster: DiskCluster, id: number): Promise<void> {
  await cluster.stop(...cluster.running.keys());
  await cluster.start(id);
  expect([cluster.member(id).node.status.running, cluster.member(id).notices]).toEqual([true, []]);
  await cluster.start(...cluster.ids.filter((other) => other !== id));
  await cluster.converged();
  expect(cluster.failures).toEqual([]);
}

function repaired(cluster: DiskCluster, id: number): Promise<unknown> {
  return cluster.until(() => cluster.member(id).node.health.repairs > 0);
}

test.each([
  ["an entry", (cluster: DiskCluster, id: number) => cluster.flip(id, cluster.find(id, 10))],
  [
    "a header's sector",
    (cluster: DiskCluster, id: number) => cluster.wipe(id, { file: cluster.files(id, LOG)[0] ?? "", at: 0 }),
  ],
  ["a whole segment", (cluster: DiskCluster, id: number) => cluster.remove(id, /0001\.log$/)],
  ["the checkpoint", (cluster: DiskCluster, id: number) => cluster.flip(id, { file: "/node/checkpoint", at: 4130 })],
  [
    "the start of a term",
    (cluster: DiskCluster, id: number) => cluster.flip(id, { file: "/node/checkpoint", at: 100 }),
  ],
])("the leader finds rot in %s by itself, repairs it and goes on leading", async (_, damage) => {
  const cluster = await DiskCluster.with(50);
  const [leader] = await cluster.roles();
  const { node } = cluster.member(leader);
  const { term } = node;
  await cluster.sleep(2500);
  damage(cluster, leader);
  await repaired(cluster, leader);
  await cluster.write(3);
  expect([node.isLeader, node.term, node.health.isDamaged, node.status.snapshotIndex]).toEqual([true, term, false, 0]);
  await expectIntact(cluster, leader);
});

test("writes go on while the log is rewritten", async () => {
  const cluster = await DiskCluster.with(50);
  const [leader] = await cluster.roles();
  cluster.flip(leader, cluster.find(leader, 10));
  while (cluster.member(leader).node.health.repairs === 0) await cluster.write(1);
  await expectIntact(cluster, leader);
});

test.each([0, 1000])(
  "a leader that lacks an entry for a follower sends a snapshot; it keeps %i entries",
  async (keepEntries) => {
    const cluster = await DiskCluster.with(2, { keepEntries });
    const [leader, other, behind] = await cluster.roles();
    await cluster.stop(behind);
    await cluster.write(100, 5);
    if (keepEntries > 0) await cluster.snapshot(leader);
    cluster.flip(leader, cluster.find(leader, 10));
    await cluster.stop(other);
    await cluster.start(behind);
    await cluster.converged();
    await repaired(cluster, leader);
    await expectIntact(cluster, leader);
  },
);

test("the only member replaces damaged entries and snapshots with a snapshot of its state", async () => {
  const cluster = await DiskCluster.with(10, { size: 1 });
  cluster.flip(1, cluster.find(1, 4));
  await repaired(cluster, 1);
  expect(cluster.said(1, "repaired")[0]).toContain("a new snapshot of index 11");
  cluster.flip(1, { file: cluster.files(1, SNAPSHOT)[0] ?? "", at: 100 });
  await cluster.until(() => cluster.member(1).node.health.repairs === 2);
  await expectIntact(cluster, 1);
});

test("a leader whose snapshot is damaged when a follower needs it takes another", async () => {
  const cluster = await DiskCluster.with(2);
  const [leader, , behind] = await cluster.roles();
  await cluster.stop(behind);
  await cluster.write(100, 5);
  await cluster.sleep(1000);
  await cluster.snapshot(leader);
  cluster.flip(leader, { file: cluster.files(leader, SNAPSHOT)[0] ?? "", at: 100 });
  await cluster.start(behind);
  await cluster.converged();
  expect(cluster.leaderNow).toBe(leader);
  await expectIntact(cluster, leader);
});

test("a disk without room for the new files delays the repair, and stops nothing", async () => {
  const cluster = await DiskCluster.with(20);
  const [leader] = await cluster.roles();
  cluster.disk(leader).fault = (_call, file) => (file?.endsWith(".repair") ? "ENOSPC" : undefined);
  cluster.flip(leader, cluster.find(leader, 10));
  await cluster.until(() => cluster.said(leader, "repair-waits").length > 0);
  await cluster.write(3);
  expect(cluster.member(leader).node.health.isDamaged).toBe(true);
  cluster.disk(leader).fault = () => undefined;
  await repaired(cluster, leader);
  await expectIntact(cluster, leader);
});
