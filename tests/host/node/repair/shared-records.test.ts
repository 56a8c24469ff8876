/** Logs of earlier releases, in which the entries of a batch share a record and a checksum. */

import { expect, test } from "vitest";
import { joinRecords } from "../../storage/falsify.js";
import { FaultyDisk } from "../../storage/faulty-disk.js";
import { DiskCluster, LOG } from "./disk-cluster.js";

/** Stopped nodes whose commands 8 to 31 share a record. */
async function withSharedRecord(laterCommands = 8, sharing = [1, 2, 3]): Promise<DiskCluster> {
  const cluster = await DiskCluster.with(8, { segmentBytes: 16384 });
  await cluster.write(24, 24);
  await cluster.write(laterCommands);
  await cluster.converged();
  await cluster.stop(1, 2, 3);
  for (const id of cluster.ids) {
    cluster.remove(id, /checkpoint$|last-batch$/);
    if (!sharing.includes(id)) continue;
    const files = cluster.disk(id).contents();
    for (const file of cluster.files(id, LOG)) files.set(file, joinRecords(files.get(file) as Uint8Array));
    cluster.disks.set(id, FaultyDisk.of(files, 512));
  }
  return cluster;
}

test("a batch heals from its only intact copy", async () => {
  const cluster = await withSharedRecord();
  cluster.wipe(1, cluster.find(1, 8));
  cluster.wipe(2, cluster.find(2, 22));
  await cluster.start(1, 2, 3);
  await cluster.converged();
});

test.each(["some bytes", "all to the end"])("a last batch heals from its only intact copy: %s", async (extent) => {
  const cluster = await withSharedRecord(0);
  for (const id of [1, 2]) {
    if (extent === "some bytes") for (const number of [20, 22]) cluster.flip(id, cluster.find(id, number));
    else cluster.fill(id, cluster.find(id, 28), 0xa5);
  }
  await cluster.start(1, 2, 3);
  await cluster.converged();
  expect(cluster.ids.flatMap((id) => cluster.said(id, "entries-lost"))).toEqual([]);
});

test("a copy of a part of the last batch does not pass for all of it", async () => {
  const cluster = await withSharedRecord(0, [1, 2]);
  for (const id of [1, 2]) cluster.fill(id, cluster.find(id, 28), 0xa5);
  cluster.cut(3, cluster.find(3, 31));
  await cluster.start(1, 2, 3);
  await cluster.until(() => [1, 2].every((id) => cluster.said(id, "entries-lost").length > 0));
  expect(cluster.leaderNow).toBeUndefined();
});

test("a batch that is damaged on all nodes is reported as lost", async () => {
  const cluster = await withSharedRecord();
  for (const id of cluster.ids) cluster.wipe(id, cluster.find(id, 6 + 7 * id));
  await cluster.start(1, 2, 3);
  await cluster.until(() => cluster.ids.every((id) => cluster.said(id, "entries-lost").length > 0));
  expect(cluster.leaderNow).toBeUndefined();
});
