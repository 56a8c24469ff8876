/** Nodes whose processes have no free file descriptor for a while. */

import { expect, test } from "vitest";
import { text } from "../../../support/memory-cluster.js";
import { drawFrom } from "../../storage/faulty-disk.js";
import { DiskCluster } from "./disk-cluster.js";

const OPENING_CALLS = ["open", "list", "syncFolder"];

/** @param spared so many calls still get a descriptor */
function exhaust(cluster: DiskCluster, id: number, ms: number, spared = 0): void {
  let calls = 0;
  cluster.disk(id).fault = (call) => (OPENING_CALLS.includes(call) && calls++ >= spared ? "EMFILE" : undefined);
  setTimeout(() => (cluster.disk(id).fault = () => undefined), ms);
}

test("commands go on while only the checkpoint needs a descriptor", async () => {
  const cluster = await DiskCluster.with(1, { segmentBytes: 1 << 20 });
  for (const id of cluster.ids) exhaust(cluster, id, 3000);
  for (let second = 0; second < 5; second++) {
    await cluster.write(2);
    await cluster.sleep(1000);
  }
  await cluster.converged();
  expect(cluster.failures).toEqual([]);
});

test.each([1, 2, 3, 4, 5, 6])("new segments, snapshots and elections wait for one: seed %i", async (seed) => {
  const draw = drawFrom(seed);
  const cluster = await DiskCluster.with(5, { segmentBytes: 512 });
  for (const id of cluster.ids) exhaust(cluster, id, 3000, draw(40));
  for (let round = 0; round < 40; round++) {
    for (const { node } of cluster.running.values()) {
      node.propose(text(`round ${round}`.padEnd(100))).catch(() => undefined);
      if (draw(4) === 0) node.snapshot().catch(() => undefined);
    }
    await cluster.sleep(100);
  }
  await cluster.write(1);
  const states = () => cluster.ids.map((id) => cluster.member(id).machine.applied.join());
  await cluster.until(() => new Set(states()).size === 1);
  expect(cluster.failures).toEqual([]);
  expect(cluster.ids.flatMap((id) => cluster.said(id, "damage-found"))).toEqual([]);
});

test.each(["log", "snapshot"])("a leader sends its %s to a follower once it can open it", async (source) => {
  const cluster = await DiskCluster.with(1);
  const [leader, behind] = await cluster.roles();
  await cluster.stop(behind);
  for (let round = 0; round < 2; round++) {
    await cluster.write(200, 10);
    if (source === "snapshot") await cluster.snapshot(leader);
  }
  exhaust(cluster, leader, 3000);
  await cluster.start(behind);
  await cluster.converged();
  expect(cluster.failures).toEqual([]);
});

test("a shortage of more than a minute stops the node with the remedy", async () => {
  const cluster = await DiskCluster.with(1, { size: 1 });
  exhaust(cluster, 1, 63_000);
  await cluster.write(1);
  await cluster.sleep(64_000);
  expect(cluster.failures.splice(0).join()).toContain("Raise the limit on open files");
});
