/** Logs of earlier releases, in which the entries of a batch share a record and a checksum. */

import { expect, test } from "vitest";
import { joinRecords } from "../../storage/falsify.js";
import { FaultyDisk } from "../../storage/faulty-disk.js";
import { DiskCluster, LOG } from "./disk-cluster.js";

/** Stopped nodes whose commands 8 to 31 share a record. */
async function withSharedRecord(): Promise<DiskCluster> {
  const cluster = await DiskCluster.with(8, { segmentBytes: 16384 });
  await cluster.write(24, 24);
  await cluster.write(8);
  await cluster.converged();
  await cluster.stop(1, 2, 3);
  for (const id of cluster.ids) {
    cluster.remove(id, /checkpoint$|last-batch$/);
    const files = cluster.disk(id).contents();
    for (const file of cluster.files(id, LOG)) files.set(file, joinRecords(files.get(file) as Uint8Array));
    cluster.disks.set(id, FaultyDisk.of(files, 512));
  }
  return cluster;
}

test.each([
  ["after the lost header of its record", [[8], [22], [22]]],
  ["before the lost end of its record", [[31], [17], [17]]],
])("the only copy of an entry counts %s", async (_name, lost) => {
  const cluster = await withSharedRecord();
  for (const [i, numbers] of lost.entries()) {
    for (const location of numbers.map((number) => cluster.find(i + 1, number))) cluster.wipe(i + 1, location);
  }
  await cluster.start(1, 2, 3);
  await cluster.converged();
});

test("a sector that all nodes have lost is not made up", async () => {
  const cluster = await withSharedRecord();
  for (const id of cluster.ids) cluster.wipe(id, cluster.find(id, 22));
  await cluster.start(1, 2, 3);
  await cluster.until(() => cluster.ids.every((id) => cluster.said(id, "entries-lost").length > 0));
  expect(cluster.leaderNow).toBeUndefined();
});
