/** Files that are gone, cannot be opened, or take no writes. */

import { expect, test } from "vitest";
import { text } from "../../../support/memory-cluster.js";
import { FaultyDisk } from "../../storage/faulty-disk.js";
import { command, DIRECTORY, DiskCluster, LOG, SNAPSHOT } from "./disk-cluster.js";

const CHECKPOINT = `${DIRECTORY}/checkpoint`;

/** Opening these files fails with EIO, until others have their names. */
function makeUnopenable(disk: FaultyDisk, files: readonly string[]): void {
  const bad = new Set(files.map((file) => disk.names.get(file)));
  disk.fault = (call, file = "") => (call === "open" && bad.has(disk.names.get(file)) ? "EIO" : undefined);
}

async function expectRepairedLeader(cluster: DiskCluster, leader: number): Promise<void> {
  const { node } = cluster.member(leader);
  await cluster.converged();
  await cluster.until(() => node.health.repairs > 0 && !node.health.isDamaged);
  await cluster.write(3);
  expect([cluster.leaderNow, cluster.failures]).toEqual([leader, []]);
  await cluster.converged();
  await cluster.stop(leader);
  await cluster.start(leader);
  await cluster.converged();
  expect(cluster.said(leader, "damage-found")).toEqual([]);
}

test.each([
  ["segments", "gone"],
  ["segments", "unopenable"],
  ["snapshots", "gone"],
  ["snapshots", "unopenable"],
])("a leader whose %s are %s when a follower needs them goes on", async (kind, fault) => {
  const cluster = await DiskCluster.with(2, { keepEntries: kind === "segments" ? 1000 : 0 });
  const [leader, , behind] = await cluster.roles();
  await cluster.stop(behind);
  await cluster.write(100, 5);
  for (let round = 0; round < 2 && kind === "snapshots"; round++) {
    await cluster.write(1);
    await cluster.snapshot(leader);
  }
  const pattern = kind === "segments" ? LOG : SNAPSHOT;
  if (fault === "gone") cluster.remove(leader, pattern);
  else makeUnopenable(cluster.disk(leader), cluster.files(leader, pattern));
  await cluster.start(behind);
  await expectRepairedLeader(cluster, leader);
});

test("a follower starts whichever of its files cannot be opened, and counts the repair", async () => {
  const cluster = await DiskCluster.with(12, { segmentBytes: 1024 });
  await cluster.snapshot(1, 2, 3);
  await cluster.write(8);
  await cluster.converged();
  const [, follower] = await cluster.roles();
  await cluster.stop(follower);
  const intact = cluster.disk(follower).contents();
  const isRead = (name: string) => !name.endsWith(".copy");
  for (const file of [...intact.keys()].filter(isRead)) {
    cluster.disks.set(follower, FaultyDisk.of(intact, 512));
    makeUnopenable(cluster.disk(follower), [file]);
    await cluster.start(follower);
    await cluster.converged();
    await cluster.until(() => cluster.member(follower).node.health.repairs > 0);
    await cluster.stop(follower);
  }
  expect(cluster.failures).toEqual([]);
});

test.each([1, 2, 3, 4, 5, 6])("a leader goes on if write or sync number %i fails with EIO", async (nth) => {
  const cluster = await DiskCluster.with(5);
  const [leader] = await cluster.roles();
  let left = nth;
  cluster.disk(leader).fault = (call) => (/^(write|sync)$/.test(call) && --left === 0 ? "EIO" : undefined);
  await cluster.write(4);
  await expectRepairedLeader(cluster, leader);
});

// A batch has two syncs: of its segment, and of its bound.
test.each([1, 2])(
  "a batch whose sync %i has failed survives a power failure after its acknowledgement",
  async (nth) => {
    const cluster = await DiskCluster.with(5, { size: 1 });
    const disk = cluster.disk(1);
    let syncs = 0;
    disk.fault = (call) => (call === "sync" && ++syncs === nth ? "EIO" : undefined);
    const onDisk = () => new Map([...disk.names].map(([name, inode]) => [name, inode.durable.bytes.slice()]));
    const durable = await cluster.settle(
      cluster
        .member(1)
        .node.propose(text(command(5)))
        .then(onDisk),
    );
    cluster.written.push(command(5));
    await cluster.stop(1);
    cluster.disks.set(1, FaultyDisk.of(durable, 512));
    await cluster.start(1);
    await cluster.converged();
  },
);

test("a leader replaces a checkpoint that cannot be opened", async () => {
  const cluster = await DiskCluster.with(5);
  const [leader] = await cluster.roles();
  makeUnopenable(cluster.disk(leader), [CHECKPOINT]);
  await cluster.write(1);
  await expectRepairedLeader(cluster, leader);
});

test("a node stops if its disk takes no writes at all", async () => {
  const cluster = await DiskCluster.with(5);
  const [leader, follower] = await cluster.roles();
  cluster.disk(follower).fault = (call) => (call === "write" ? "EIO" : undefined);
  await cluster.write(1);
  await cluster.settle(cluster.member(follower).node.stopped);
  await cluster.sleep(10);
  expect([cluster.leaderNow, `${cluster.failures.splice(0)}`]).toEqual([
    leader,
    expect.stringContaining("replace the disk"),
  ]);
});
