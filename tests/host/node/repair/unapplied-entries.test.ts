/** A running node loses entries that it has not applied, and gets them from no peer's log. */

import { expect, test } from "vitest";
import { isPacket } from "../../../../host/transport/requests/format.js";
import { SMALL, text } from "../../../support/memory-cluster.js";
import { command, DiskCluster } from "./disk-cluster.js";

/** More than the core's window holds. */
const MANY = 150;

/** Without Raft's messages, no node learns what is committed. */
const ONLY_REPAIRS = (_from: number, _to: number, bytes: Uint8Array) => isPacket(bytes);
const NO_REPAIRS = (_from: number, _to: number, bytes: Uint8Array) => !isPacket(bytes);

async function restarted(filter: typeof ONLY_REPAIRS, options = {}): Promise<DiskCluster> {
  const cluster = await DiskCluster.with(MANY, options);
  await cluster.stop(...cluster.ids);
  cluster.network.filter = filter;
  await cluster.start(...cluster.ids);
  return cluster;
}

function hasLeft(cluster: DiskCluster, id: number): boolean {
  const { health, status } = cluster.member(id).node;
  return !status.running && health.isDamaged;
}

async function expectHealed(cluster: DiskCluster): Promise<void> {
  cluster.network.filter = undefined;
  await cluster.converged();
  await cluster.write(2);
  await cluster.converged();
  expect(cluster.ids.filter((id) => cluster.member(id).node.health.isDamaged)).toEqual([]);
  expect(cluster.failures).toEqual([]);
}

test("nodes leave Raft until they have them, and then apply each command once", async () => {
  const cluster = await restarted(NO_REPAIRS, { segmentBytes: 1024 });
  for (const id of cluster.ids) cluster.flip(id, cluster.find(id, 20 * id));
  await cluster.until(() => cluster.ids.every((id) => hasLeft(cluster, id)));
  for (const { machine, node } of cluster.running.values()) {
    expect(machine.applied.length).toBeGreaterThan(0);
    expect(node.status).toMatchObject({ role: "FOLLOWER", leader: 0 });
  }
  await expectHealed(cluster);
});

test("a peer's snapshot replaces them", async () => {
  const cluster = await DiskCluster.with(MANY);
  const [, , follower] = await cluster.roles();
  await cluster.snapshot(...cluster.ids.filter((id) => id !== follower));
  await cluster.write(1);
  await cluster.snapshot(...cluster.ids.filter((id) => id !== follower));
  await cluster.stop(follower);
  await cluster.start(follower);
  cluster.flip(follower, cluster.find(follower, 60));
  await cluster.until(() => cluster.member(follower).node.health.repairs > 0);
  expect(cluster.said(follower, "repaired")[0]).toMatch(/the snapshot of index \d+ from node/);
  await expectHealed(cluster);
});

test.each([2, 3])("they are dropped if they were not committed: %i members", async (size) => {
  let capacity = { ...SMALL, windowEntries: 1024, windowBytes: 1 << 20, electionTimeout: 200, heartbeat: 40 };
  const cluster = await DiskCluster.with(3, { size, more: () => ({ capacity }) });
  const [leader, ...others] = await cluster.roles();
  await cluster.stop(...others);
  for (let i = 0; i < MANY; i++) cluster.member(leader).node.append(text(command(1000 + i)));
  await cluster.sleep(20);
  await cluster.stop(leader);
  capacity = { ...capacity, windowEntries: SMALL.windowEntries };
  cluster.network.filter = ONLY_REPAIRS;
  await cluster.start(leader, ...others);
  cluster.flip(leader, cluster.find(leader, 1000));
  await cluster.until(() => cluster.member(leader).node.health.repairs > 0);
  await expectHealed(cluster);
});

test("the nodes name them if they may be committed, and can be stopped", async () => {
  const cluster = await restarted(ONLY_REPAIRS);
  for (const id of cluster.ids) cluster.flip(id, cluster.find(id, 7));
  await cluster.until(() => cluster.ids.every((id) => cluster.member(id).node.health.hasLostEntries));
  expect(cluster.said(1, "entries-lost").at(-1)).toMatch(/copy of entry 9, .* metalraft recover/);
  await cluster.stop(...cluster.ids);
  expect([cluster.failures, cluster.ids.map((id) => cluster.disk(id).openFiles)]).toEqual([[], [0, 0, 0]]);
});
