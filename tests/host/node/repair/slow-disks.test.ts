/** Repairs from peers whose disks are slow. */

import { expect, onTestFinished, test, vi } from "vitest";
import { DiskSnapshotStore } from "../../../../host/index.js";
import { DiskCluster, SNAPSHOT } from "./disk-cluster.js";

test("a snapshot is repaired although each read of a chunk takes most of an election timeout", async () => {
  const machine = {
    apply: () => ({ index: 0, term: 0 }),
    snapshot: () => new Uint8Array(4 << 20),
    restore: () => undefined,
  };
  const cluster = new DiskCluster({ more: () => ({ machine }) });
  await cluster.start(...cluster.ids);
  for (let round = 0; round < 2; round++) {
    await cluster.write(50);
    await cluster.sleep(100);
    await cluster.settle(Promise.all(cluster.ids.map((id) => cluster.member(id).node.snapshot())));
  }
  const [, follower] = await cluster.roles();
  await cluster.stop(follower);
  for (const file of cluster.files(follower, SNAPSHOT)) cluster.flip(follower, { file, at: 5000 });
  const prefetch = vi.spyOn(DiskSnapshotStore.prototype, "prefetch");
  onTestFinished(() => prefetch.mockRestore());
  prefetch.mockImplementation(() => new Promise((resolve) => setTimeout(resolve, 160)));
  await cluster.start(follower);
  await cluster.until(() => cluster.member(follower).node.status.running);
  expect(cluster.said(follower, "repaired")).toEqual([expect.stringContaining("the snapshot of index")]);
});
