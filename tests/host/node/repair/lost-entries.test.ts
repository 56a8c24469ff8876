/** A recovery after lost entries drops only those of which no member has a copy. */

import { expect, test } from "vitest";
import { OWN, planLossyLog } from "../../../../host/node/repair/lossy-log.js";
import { StoppedNode } from "../../../../host/node/stopped-node.js";
import type { Span } from "../../../../host/traits/repair.js";
import { DIRECTORY, DiskCluster, SNAPSHOT } from "./disk-cluster.js";

/** Commands begin after the configuration's and the leader's entries. */
const indexOf = (command: number) => command + 2;
const only = (command: number) => ({ first: indexOf(command), last: indexOf(command) });

/** Runs the nodes until all of them have given this notice. */
async function runTogether(cluster: DiskCluster, ids: number[], kind: "entries-lost" | "repair-waits"): Promise<void> {
  await cluster.start(...ids);
  await cluster.until(() => ids.every((id) => cluster.said(id, kind).length > 0));
  if (kind === "repair-waits") await cluster.sleep(1500);
  // The remaining nodes must keep the copies of those that have stopped.
  for (const id of ids.toReversed()) {
    await cluster.stop(id);
    await cluster.sleep(1000);
  }
}

/** Recovers a node, and checks that it has all commands but these. */
async function recover(cluster: DiskCluster, id: number, lost: number[]) {
  const stopped = new StoppedNode({
    id,
    directory: DIRECTORY,
    fileSystem: cluster.disk(id).mount(),
    acceptsLoss: true,
  });
  const { loss } = await stopped.read();
  await stopped.write([{ id }]);
  stopped.release();
  for (const command of lost.toReversed()) cluster.written.splice(command, 1);
  await cluster.start(id);
  await cluster.converged();
  expect(cluster.files(id, /peer-copies/)).toEqual([]);
  return loss;
}

test.each([1, 2, 3])("the directory of node %i has all entries that any member has", async (chosen) => {
  const cluster = await DiskCluster.with(30);
  await cluster.stop(1, 2, 3);
  for (const id of cluster.ids) {
    for (const command of [7, 20, id, 7 + id, 20 + id]) cluster.flip(id, cluster.find(id, command));
  }
  await runTogether(cluster, cluster.ids, "entries-lost");
  expect(await recover(cluster, chosen, [7, 20])).toMatchObject({ dropped: [only(7), only(20)], hasLostTail: false });
});

test("the only member waits if it has only a snapshot, and can be recovered from that", async () => {
  const cluster = await DiskCluster.with(3, { size: 1 });
  await cluster.snapshot(1);
  await cluster.stop(1);
  cluster.remove(1, /\.log$|checkpoint$|last-batch$|owner/);
  await cluster.start(1);
  expect(cluster.said(1, "repair-waits")).toEqual([expect.stringMatching(/list of members.*metalraft recover/)]);
  await cluster.stop(1);
  expect(await recover(cluster, 1, [])).toMatchObject({ dropped: [], hasLostTail: true });
});

test("the notices about many damaged entries stay short", async () => {
  const cluster = await DiskCluster.with(100, { segmentBytes: 1 << 20 });
  await cluster.stop(1);
  for (let command = 0; command < 90; command += 3) cluster.flip(1, cluster.find(1, command));
  await cluster.start(1);
  await cluster.converged();
  for (const kind of ["damage-found", "repaired"] as const) expect(cluster.said(1, kind)[0]).toMatch(/ and 10 more/);
});

test("a node that was behind gets the later entries too, although a member is gone for good", async () => {
  const cluster = await DiskCluster.with(10);
  await cluster.stop(1);
  await cluster.write(10);
  await cluster.converged();
  await cluster.stop(2, 3);
  for (const id of [1, 2]) cluster.flip(id, cluster.find(id, 4));
  cluster.wipe(1, cluster.find(1, 8));
  await runTogether(cluster, [1, 2], "repair-waits");
  expect((await recover(cluster, 1, [4]))?.dropped).toEqual([only(4)]);
});

test("a peer's snapshot replaces the lost ones", async () => {
  const cluster = await DiskCluster.with(5);
  for (let round = 0; round < 2; round++) {
    await cluster.snapshot(1, 2, 3);
    await cluster.write(5);
  }
  await cluster.converged();
  await cluster.stop(1, 2, 3);
  cluster.remove(1, SNAPSHOT);
  for (const id of cluster.ids) cluster.flip(id, cluster.find(id, 12));
  await runTogether(cluster, cluster.ids, "entries-lost");
  expect((await recover(cluster, 1, [12]))?.dropped).toEqual([only(12)]);
});

test("a node without room for the copies still names the lost entries", async () => {
  const cluster = await DiskCluster.with(10);
  await cluster.stop(1, 2, 3);
  for (const id of cluster.ids) for (const command of [7, id]) cluster.flip(id, cluster.find(id, command));
  cluster.disk(1).fault = (_call, file) => (file?.includes("peer-copies") ? "ENOSPC" : undefined);
  await runTogether(cluster, cluster.ids, "entries-lost");
  expect(cluster.failures).toEqual([]);
});

test("entries of overwritten terms fill no gap", () => {
  const span = (first: number, last: number, term: number, parent?: number): Span => ({ first, last, term, parent });
  const plan = (own: Span[], peer: Span[]) => {
    const inventory = { spans: own, snapshots: [] } as never;
    const { fetches } = planLossyLog({ own: inventory, log: {} }, new Map([[2, { spans: peer, snapshots: [] }]]));
    return fetches.map(({ first, from, last, term }) => `${first}-${last}@${term}${from === OWN ? "" : " peer"}`);
  };
  // The peer's entries 5 to 9 never committed.
  expect(plan([span(1, 4, 1, 0), span(5, 5, 2, 1), span(8, 9, 2)], [span(1, 9, 1, 0)])).toEqual([
    "1-4@1",
    "5-5@2",
    "8-9@2",
  ]);
  // A leader of term 4 has replaced this node's entry of term 3 with one of term 2.
  expect(plan([span(1, 1, 1, 0), span(2, 2, 3, 1)], [span(2, 2, 2, 1), span(3, 3, 4, 2)])).toEqual([
    "1-1@1",
    "2-2@2 peer",
    "3-3@4 peer",
  ]);
});

test("the notice of a repair names a snapshot that was copied while the node waited", async () => {
  const cluster = await DiskCluster.with(10);
  await cluster.snapshot(2);
  await cluster.write(1);
  await cluster.snapshot(2);
  await cluster.stop(1, 2, 3);
  cluster.remove(1, /\.log$|checkpoint$|last-batch$/);
  await cluster.start(2, 1);
  await cluster.until(() => cluster.files(1, SNAPSHOT).length > 0);
  await cluster.start(3);
  await cluster.converged();
  expect(cluster.said(1, "repaired")).toEqual([expect.stringMatching(/the snapshot of index \d+ from node 2/)]);
});
