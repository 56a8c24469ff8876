/** Nodes with slow disks or late timers, at the default times and on the virtual clock. */

import { describe, expect, test, vi } from "vitest";
import { Header, MessageFlag, MessageKind, TimerKind } from "../../../host/core/abi.js";
import type { CoreNode } from "../../../host/core/node.js";
import { ManualTimers } from "../../../host/index.js";
import { ElectionTimer } from "../../../host/node/election-timer.js";
import { DiskCluster } from "./repair/disk-cluster.js";

const TIMEOUT = 1000;
const SYNC_MS = 800;
/** With so little jitter, no election with slow disks ends in time by luck. */
const STRICT = { more: () => ({ capacity: { electionJitter: 100 } }) };

function slowDown(cluster: DiskCluster, id: number, ms: number): void {
  cluster.disk(id).volume.beforeSync = () => new Promise((resolve) => setTimeout(resolve, ms));
}

/** A cluster that has just lost its leader, and in which only one node's log can win. */
async function leaderless() {
  const cluster = await DiskCluster.with(1, STRICT);
  const [leader, candidate, voter] = await cluster.roles();
  cluster.network.filter = (_, to) => to !== voter;
  await cluster.write(1);
  await cluster.stop(leader);
  cluster.network.filter = undefined;
  const { node } = cluster.member(candidate);
  return { cluster, candidate, voter, node, term: node.term };
}

describe("the election timer", () => {
  test.each([
    ["its own disk", SYNC_MS, 0, 1],
    ["a voter's disk that is like its own", SYNC_MS, SYNC_MS, 1],
    ["a slower voter's disk, once a vote has come too late", 0, SYNC_MS, 2],
    ["a much slower one, after further late votes", 0, 3 * SYNC_MS, 6],
  ])("waits for %s", async (_, ownMs, voterMs, terms) => {
    const { candidate, cluster, node, term, voter } = await leaderless();
    slowDown(cluster, candidate, ownMs);
    slowDown(cluster, voter, voterMs);
    await cluster.write(1);
    expect(node.term - term).toBeLessThanOrEqual(terms);
  });

  test("is not slowed on fast disks", async () => {
    const { cluster, node, term } = await leaderless();
    cluster.network.filter = (_from, _to, bytes) =>
      bytes[Header.kind] !== MessageKind.VOTE_REPLY || bytes[Header.flags] !== MessageFlag.GRANTED;
    await cluster.sleep(24 * TIMEOUT);
    expect(node.term - term).toBeGreaterThanOrEqual(20);
  });

  test.each([
    [12, ["PRE_CANDIDATE", "PRE_CANDIDATE"]],
    [13, ["FOLLOWER", "PRE_CANDIDATE"]],
  ])("is put off once if it fires late, and not twice: %i ms", async (late, expected) => {
    const timers = new ManualTimers();
    const start = timers.start.bind(timers);
    timers.start = (fired: (kind: number, late: number) => void) => start((kind) => fired(kind, late));
    const cluster = new DiskCluster({ more: () => ({ timers, capacity: {} }) });
    await cluster.start(1);
    for (const role of expected) {
      const timer = timers.armed().find(({ kind }) => kind === TimerKind.ELECTION);
      timers.advanceTo(timer?.deadline ?? 0);
      await cluster.sleep(10);
      expect(cluster.member(1).node.status.role).toBe(role);
    }
  });

  test("reports a term as durable only with the latest vote", () => {
    const durableUpTo = vi.fn();
    const { votes } = new ElectionTimer({ durableUpTo, leader: 2 } as unknown as CoreNode, new ManualTimers());
    votes.writing(5, 1);
    votes.writing(5, 3);
    votes.durable(2);
    expect(durableUpTo).not.toHaveBeenCalled();
    votes.durable(3);
    votes.durable(4);
    expect(durableUpTo.mock.calls).toEqual([[0, 5]]);
  });
});

test.each([
  ["three full members", {}],
  ["a witness", { witness: 3 }],
])("with %s and syncs of 800 ms, writes of 64 KiB flow in one term, and no disk seems to hang", async (_, options) => {
  const cluster = await DiskCluster.with(1, { ...options, segmentBytes: 2 << 20, more: () => ({ capacity: {} }) });
  const { node } = cluster.member((await cluster.roles())[0]);
  const { term } = node;
  for (const id of cluster.ids) slowDown(cluster, id, SYNC_MS);
  const client = async () => {
    for (let i = 0; i < 8; i++) await node.propose(new Uint8Array(64 << 10));
  };
  await cluster.settle(Promise.all(Array.from({ length: 16 }, client)));
  expect([node.isLeader, node.term]).toEqual([true, term]);
  expect(cluster.ids.flatMap((id) => cluster.said(id, "disk-hangs"))).toEqual([]);
});

test("two full members with syncs of 800 ms elect one leader, which stays, while their witness is down", async () => {
  const cluster = await DiskCluster.with(1, { witness: 3, more: () => ({ capacity: {} }) });
  for (const id of [1, 2]) slowDown(cluster, id, SYNC_MS);
  await cluster.write(1);
  await cluster.stop(3);
  cluster.network.filter = () => false;
  await cluster.sleep(4 * TIMEOUT);
  cluster.network.filter = undefined;
  const { term } = cluster.member(1).node;
  await cluster.write(20);
  expect(cluster.member(1).node.term).toBe(term + 1);
});

test("a witness stands in for a full follower whose syncs always take two election timeouts", async () => {
  const cluster = await DiskCluster.with(1, { witness: 3, more: () => ({ capacity: {} }) });
  const [leader] = await cluster.roles();
  slowDown(cluster, leader === 1 ? 2 : 1, 2 * TIMEOUT);
  let written = 0;
  for (let ms = 0; ms < 20 * TIMEOUT; ms += 100) {
    void cluster
      .member(leader)
      .node.propose(new Uint8Array(1))
      .then(
        () => written++,
        () => undefined,
      );
    await cluster.sleep(100);
    // Writes wait for an election timeout at most, and not for the follower's syncs.
    expect(written).toBeGreaterThanOrEqual((ms - TIMEOUT) / 100 - 2);
  }
});

test("a disk that sticks within a batch is noticed three election timeouts after its last progress", async () => {
  const cluster = await DiskCluster.with(1, { segmentBytes: 256, ...STRICT });
  const [leader] = await cluster.roles();
  slowDown(cluster, leader, SYNC_MS);
  cluster
    .member(leader)
    .node.propose(new Uint8Array(256))
    .catch(() => undefined);
  await cluster.sleep(2.5 * SYNC_MS);
  cluster.disk(leader).hold();
  await cluster.sleep(3 * TIMEOUT - SYNC_MS);
  const early = cluster.said(leader, "disk-hangs");
  await cluster.sleep(SYNC_MS);
  const late = cluster.said(leader, "disk-hangs");
  cluster.disk(leader).release();
  expect([early.length, late.length]).toEqual([0, 1]);
});
