/** Sectors that the disk cannot read: reads of them fail with EIO. */

import { expect, test } from "vitest";
import { StoppedNode } from "../../../../host/node/stopped-node.js";
import { FaultyDisk } from "../../storage/faulty-disk.js";
import { DIRECTORY, DiskCluster, LOG } from "./disk-cluster.js";

test("a follower heals whichever sector of its files is unreadable", async () => {
  const cluster = await DiskCluster.with(12, { segmentBytes: 1024 });
  for (let round = 0; round < 2; round++) {
    await cluster.snapshot(1, 2, 3);
    await cluster.write(8);
  }
  await cluster.converged();
  const [, follower] = await cluster.roles();
  await cluster.stop(follower);
  const intact = cluster.disk(follower).contents();
  for (const [file, { length }] of intact) {
    for (let at = 0; at < length; at += length > 4096 ? 4096 : 512) {
      cluster.disks.set(follower, FaultyDisk.of(intact, 512));
      cluster.makeUnreadable(follower, { file, at });
      await cluster.start(follower);
      await cluster.converged();
      await cluster.stop(follower);
    }
  }
  expect(cluster.failures).toEqual([]);
});

test("the readable sectors of all nodes make one log", async () => {
  const cluster = await DiskCluster.with(60, { segmentBytes: 1 << 20 });
  await cluster.kill(1, 2, 3);
  for (const id of cluster.ids) cluster.makeUnreadable(id, cluster.find(id, 15 * id));
  await cluster.start(1, 2, 3);
  await cluster.converged();
  for (const id of cluster.ids)
    expect(cluster.said(id, "damage-found")).toEqual([expect.stringMatching(/the sector at byte \d+ \(EIO\)/)]);
});

test("an unreadable last write is no torn tail, even if it holds a sector of zeros", async () => {
  const cluster = await DiskCluster.with(1, { segmentBytes: 1 << 20 });
  const [leader, damaged, behind] = await cluster.roles();
  await cluster.stop(behind);
  await cluster.settle(cluster.member(leader).node.propose(new Uint8Array(1900)));
  const { lastIndex } = cluster.member(leader).node.status;
  await cluster.kill(leader, damaged);
  const [file = ""] = cluster.files(damaged, LOG);
  const inode = cluster.disk(damaged).names.get(file);
  // Without the mark after the record.
  for (const content of [inode?.cached, inode?.durable]) content?.resize(content.length - 32);
  cluster.makeUnreadable(damaged, { file, at: 1024 });
  await cluster.start(damaged, behind);
  await cluster.sleep(3000);
  expect(cluster.leaderNow).toBeUndefined();
  await cluster.start(leader);
  await cluster.settle(cluster.member(damaged).node.repaired());
  expect(cluster.member(damaged).node.status.lastIndex).toBeGreaterThanOrEqual(lastIndex);
});

test("a leader that cannot read an entry for a follower repairs it, and goes on leading", async () => {
  const cluster = await DiskCluster.with(2, { keepEntries: 1000 });
  const [leader, , behind] = await cluster.roles();
  await cluster.stop(behind);
  await cluster.write(100, 5);
  cluster.makeUnreadable(leader, cluster.find(leader, 10));
  await cluster.start(behind);
  await cluster.converged();
  await cluster.until(() => cluster.member(leader).node.health.repairs > 0);
  expect([cluster.leaderNow, cluster.failures]).toEqual([leader, []]);
});

test("a read that fails once is no damage", async () => {
  const cluster = await DiskCluster.with(10, { size: 1 });
  await cluster.stop(1);
  let reads = 0;
  cluster.disk(1).fault = (call) => (call === "read" && ++reads === 4 ? "EIO" : undefined);
  await cluster.start(1);
  await cluster.converged();
  expect([reads > 4, cluster.member(1).notices]).toEqual([true, []]);
});

test("a recovery drops only the entries of the unreadable sector", async () => {
  const cluster = await DiskCluster.with(40, { size: 1, segmentBytes: 1 << 20 });
  await cluster.stop(1);
  cluster.makeUnreadable(1, cluster.find(1, 20));
  await expect(cluster.start(1)).rejects.toThrow(/no member has an intact copy .*\(EIO\)/);
  const stopped = new StoppedNode({
    id: 1,
    directory: DIRECTORY,
    fileSystem: cluster.disk(1).mount(),
    acceptsLoss: true,
  });
  const [{ first, last } = { first: 0, last: 0 }] = (await stopped.read()).loss?.dropped ?? [];
  await stopped.write([{ id: 1 }]);
  stopped.release();
  expect(cluster.written.splice(first - 2, last + 1 - first).length).toBeLessThan(7);
  await cluster.start(1);
  await cluster.converged();
});
