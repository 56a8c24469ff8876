/** Nodes that start on damaged disks. */

import { describe, expect, test } from "vitest";
import { Header, MessageKind } from "../../../../host/core/abi.js";
import { StoppedNode } from "../../../../host/node/stopped-node.js";
import { DamageError } from "../../../../host/traits/storage.js";
import { isPacket } from "../../../../host/transport/requests/format.js";
import { longTest } from "../../../support/extent.js";
import { text } from "../../../support/memory-cluster.js";
import { drawFrom, FaultyDisk } from "../../storage/faulty-disk.js";
import { command, DIRECTORY, DiskCluster, LOG, SNAPSHOT } from "./disk-cluster.js";

const CHECKPOINT = /(checkpoint|last-batch)$/;

describe.each([
  ["with checkpoints", false],
  ["of a release without checkpoints", true],
])("directories %s", (_, isOld) => {
  const kill = async (cluster: DiskCluster, ...ids: readonly number[]) => {
    await cluster.kill(...ids);
    for (const id of isOld ? ids : []) cluster.remove(id, CHECKPOINT);
  };

  test.each(["flip", "wipe"] as const)("heal when every node has other damage: %s", async (damage) => {
    const cluster = await DiskCluster.with(60);
    await kill(cluster, 1, 2, 3);
    for (const id of cluster.ids) cluster[damage](id, cluster.find(id, 15 * id));
    await cluster.start(1, 2, 3);
    await cluster.converged();
    for (const id of cluster.ids)
      expect(cluster.member(id).node.health).toMatchObject({ isDamaged: false, damageFound: 1, repairs: 1 });
    await cluster.write(1);
  });

  test("heal when all nodes lose sectors of the same batch", async () => {
    const cluster = await DiskCluster.with(1, { segmentBytes: 65_536 });
    await cluster.write(40, 40);
    await cluster.write(1);
    await cluster.converged();
    await kill(cluster, 1, 2, 3);
    for (const id of cluster.ids) cluster.wipe(id, cluster.find(id, 10 * id - 8));
    await cluster.start(1, 2, 3);
    await cluster.converged();
  });

  test("heal when all nodes have a bad entry in the same batch", async () => {
    const cluster = await DiskCluster.with(1);
    await cluster.write(12, 12);
    await cluster.converged();
    await kill(cluster, 1, 2, 3);
    // For node 3, that is the length of an entry.
    for (const id of cluster.ids)
      cluster.flip(id, { ...cluster.find(id, 4 + id), at: cluster.find(id, 4 + id).at - (id === 3 ? 7 : 0) });
    await cluster.start(1, 2, 3);
    await cluster.converged();
  });

  test("keep a last write that has one intact copy, and elect nobody without it", async () => {
    const cluster = await DiskCluster.with(5);
    const [leader, damaged, behind] = await cluster.roles();
    await cluster.stop(behind);
    await cluster.write(1);
    await kill(cluster, leader, damaged);
    const place = cluster.find(damaged, 5);
    // Without the mark after it, too.
    for (const content of ["cached", "durable"] as const)
      cluster
        .disk(damaged)
        .names.get(place.file)
        ?.[content].resize(place.at + 56);
    cluster.flip(damaged, place);
    const senders = new Set<number>();
    cluster.network.filter = (from, _to, bytes) => isPacket(bytes) || Boolean(senders.add(from));
    await cluster.start(damaged, behind);
    await cluster.sleep(5000);
    expect([cluster.leaderNow, senders.has(damaged)]).toEqual([undefined, false]);
    expect(cluster.said(damaged, "repair-waits").at(-1)).toContain(`node ${leader}`);
    await cluster.start(leader);
    await cluster.converged();
  });

  test("recover at once from a torn write while a member is down", async () => {
    const cluster = await DiskCluster.with(5);
    const [leader, follower, down] = await cluster.roles();
    await cluster.stop(follower, down);
    cluster
      .member(leader)
      .node.propose(text(command(99)))
      .catch(() => undefined);
    await cluster.sleep(20);
    await kill(cluster, leader);
    const { at, file } = cluster.find(leader, 99);
    for (const content of ["cached", "durable"] as const)
      cluster
        .disk(leader)
        .names.get(file)
        ?.[content].resize(at + 8);
    await cluster.start(leader, follower);
    await cluster.write(1);
    await cluster.converged();
    expect(cluster.member(leader).node.health.damageFound).toBe(0);
  });

  test("never give a second vote after losing any one sector", async () => {
    const cluster = await DiskCluster.with(12);
    const [leader, follower] = await cluster.roles();
    const { term } = cluster.member(leader).node;
    await kill(cluster, follower);
    const intact = cluster.disk(follower).contents();
    for (const [file, { length }] of intact) {
      for (let at = 0; at < length && !file.includes("owner"); at += 512) {
        cluster.disks.set(follower, FaultyDisk.of(intact, 512));
        cluster.wipe(follower, { file, at });
        // Its term must come from its disk, or from the repair.
        cluster.network.filter = (_from, to, bytes) => to !== follower || isPacket(bytes);
        await cluster.start(follower);
        await cluster.settle(cluster.member(follower).node.repaired());
        expect(cluster.member(follower).node.term, `${file} ${at}`).toBeGreaterThanOrEqual(term);
        cluster.network.filter = (from) => from !== follower;
        await cluster.stop(follower);
      }
    }
  });
});

longTest("a follower heals whichever byte of its files is changed", async () => {
  const cluster = await DiskCluster.with(3, { segmentBytes: 512 });
  await cluster.snapshot(1, 2, 3);
  await cluster.write(1);
  await cluster.snapshot(1, 2, 3);
  await cluster.write(3);
  await cluster.converged();
  const [, follower] = await cluster.roles();
  await cluster.stop(follower);
  const intact = cluster.disk(follower).contents();
  for (const [file, { length }] of intact) {
    for (let at = 0; at < length; at += length > 4096 ? 1031 : 11) {
      cluster.disks.set(follower, FaultyDisk.of(intact, 512));
      cluster.flip(follower, { file, at });
      await cluster.start(follower);
      await cluster.converged();
      await cluster.stop(follower);
    }
  }
  expect(cluster.failures).toEqual([]);
});

test("a vote survives the loss of the sector in which the log ends", async () => {
  const cluster = await DiskCluster.with(2);
  const [leader, voter, next] = await cluster.roles();
  await cluster.stop(leader);
  // The voter never hears of the next leader, so its vote is its last record.
  cluster.network.filter = (from, _to, bytes) =>
    bytes[Header.kind] !== (from === next ? MessageKind.APPEND : MessageKind.VOTE_REQUEST);
  await cluster.until(() => cluster.leaderNow === next);
  const { term } = cluster.member(next).node;
  await cluster.kill(voter, next);
  const file = cluster.files(voter, LOG).at(-1) ?? "";
  cluster.wipe(voter, { file, at: (cluster.disk(voter).contents().get(file)?.length ?? 0) - 40 });
  cluster.network.filter = (_from, _to, bytes) => isPacket(bytes);
  await cluster.start(leader, voter);
  await cluster.settle(cluster.member(voter).node.repaired());
  expect(cluster.member(voter).node.term).toBe(term);
});

test("the loss of a last sector is no torn write once the checkpoint has passed it", async () => {
  const cluster = await DiskCluster.with(12);
  await cluster.sleep(2000);
  await cluster.kill(1, 2, 3);
  for (const id of [1, 2]) cluster.wipe(id, cluster.find(id, 11));
  await cluster.start(1, 2);
  await cluster.sleep(3000);
  expect(cluster.leaderNow).toBeUndefined();
  await cluster.start(3);
  await cluster.converged();
});

describe("snapshots and whole files", () => {
  const compacted = async (options = {}) => {
    const cluster = await DiskCluster.with(10, options);
    for (let round = 0; round < 2; round++) {
      await cluster.snapshot(...cluster.ids);
      await cluster.write(5);
    }
    await cluster.converged();
    await cluster.stop(...cluster.ids);
    return cluster;
  };

  test("the only intact snapshot heals all others", async () => {
    // Small segments are removed when a snapshot covers them.
    const cluster = await compacted({ segmentBytes: 512 });
    for (const id of [1, 2])
      for (const file of cluster.files(id, SNAPSHOT)) cluster.flip(id, { file, at: id === 1 ? 10 : 200 });
    cluster.flip(3, cluster.find(3, 17));
    await cluster.start(1, 2, 3);
    await cluster.converged();
    expect(cluster.said(1, "repaired")[0]).toMatch(/the snapshot of index \d+ from node [23]/);
  });

  test("without any snapshot, a recovery keeps the entries that the log still has", async () => {
    const cluster = await compacted({ segmentBytes: 512 });
    cluster.remove(1, SNAPSHOT);
    const stopped = new StoppedNode({
      id: 1,
      directory: DIRECTORY,
      fileSystem: cluster.disk(1).mount(),
      acceptsLoss: true,
    });
    const [dropped] = (await stopped.read()).loss?.dropped ?? [];
    expect(dropped?.first).toBe(1);
    await stopped.write([{ id: 1 }]);
    stopped.release();
    // Entry 1 is the leader's empty one.
    cluster.written.splice(0, (dropped?.last ?? 0) - 1);
    await cluster.start(1);
    await cluster.converged();
  });

  test("a damaged newest snapshot needs no peer, and is replaced", async () => {
    const cluster = await compacted();
    const file = cluster.files(1, SNAPSHOT).at(-1) ?? "";
    cluster.flip(1, { file, at: 200 });
    await cluster.start(1);
    expect(cluster.member(1).node.status.running).toBe(true);
    await cluster.start(2, 3);
    await cluster.until(() => cluster.member(1).node.health.repairs === 1);
    expect(cluster.files(1, SNAPSHOT)).not.toContain(file);
  });

  test.each(["intact", "damaged"])(
    "one node's snapshot and the next term's entries of others make a log: %s header",
    async (header) => {
      const cluster = await DiskCluster.with(5);
      await cluster.snapshot(1, 2, 3);
      await cluster.stop(1, 2, 3);
      await cluster.start(1, 2);
      await cluster.write(5);
      // Their logs now begin right after the snapshot of node 3.
      await cluster.snapshot(1, 2);
      await cluster.stop(1, 2);
      for (const id of [1, 2]) {
        cluster.remove(id, SNAPSHOT);
        if (header === "damaged") cluster.flip(id, { file: cluster.files(id, LOG)[0] as string, at: 20 });
      }
      await cluster.start(1, 2, 3);
      await cluster.converged();
    },
  );

  test("missing segments and snapshots come from a leader", async () => {
    const cluster = await compacted();
    cluster.remove(3, /\.(log|image)$/);
    await cluster.start(1, 2, 3);
    await cluster.converged();
  });

  test("damage that a snapshot covers needs no peer", async () => {
    const cluster = await compacted();
    cluster.wipe(1, cluster.find(1, 3));
    await cluster.start(1);
    expect(cluster.member(1).node.status.running).toBe(true);
    expect(cluster.said(1, "repaired")[0]).toContain("from this node's intact data");
  });

  test("a witness gets no data, and gives none", async () => {
    const cluster = await compacted({ witness: 3 });
    cluster.remove(3, /\.(log|image)$/);
    cluster.flip(1, cluster.find(1, 17));
    await cluster.start(3, 1, 2);
    await cluster.converged();
    expect([...cluster.disk(3).contents().values()].some((bytes) => Buffer.from(bytes).includes("xxxx"))).toBe(false);
  });
});

test("a damaged entry that only one node ever had is dropped", async () => {
  const cluster = await DiskCluster.with(5);
  const [leader, ...others] = await cluster.roles();
  await cluster.stop(...others);
  cluster
    .member(leader)
    .node.propose(text(command(99)))
    .catch(() => undefined);
  await cluster.sleep(20);
  await cluster.stop(leader);
  cluster.flip(leader, cluster.find(leader, 99));
  // Without an election, the others' inventories must show that it was not committed.
  cluster.network.filter = (_from, _to, bytes) => isPacket(bytes);
  await cluster.start(leader, ...others);
  expect(await cluster.settle(cluster.member(leader).node.repaired())).toBe(true);
  cluster.network.filter = undefined;
  await cluster.converged();
});

test("two terms are linked although each node has lost one side of their border", async () => {
  const cluster = await DiskCluster.with(20, { segmentBytes: 1 << 20 });
  await cluster.stop(1, 2, 3);
  await cluster.start(1, 2, 3);
  await cluster.write(20);
  await cluster.converged();
  await cluster.stop(1, 2, 3);
  for (const id of [1, 2]) cluster.wipe(id, { file: cluster.files(id, LOG)[1] as string, at: 0 });
  cluster.wipe(3, cluster.find(3, 19));
  await cluster.start(1, 2, 3);
  await cluster.converged();
});

describe("no log shows which term precedes the next one", () => {
  /** Each start begins a term and a segment. */
  const withTwoTerms = async (beforeRestart?: (cluster: DiskCluster) => Promise<void>) => {
    const cluster = await DiskCluster.with(20, { segmentBytes: 1 << 20 });
    await beforeRestart?.(cluster);
    await cluster.stop(1, 2, 3);
    await cluster.start(1, 2, 3);
    await cluster.write(20);
    await cluster.converged();
    await cluster.stop(1, 2, 3);
    for (const id of [1, 2]) cluster.wipe(id, { file: cluster.files(id, LOG).at(-1) as string, at: 0 });
    return cluster;
  };

  test("the checkpoint of one node does", async () => {
    const cluster = await withTwoTerms();
    cluster.remove(3, /01\.log$/);
    cluster.wipe(3, cluster.find(3, 30));
    for (const id of [1, 3]) cluster.flip(id, { file: `${DIRECTORY}/checkpoint`, at: 130 });
    cluster.wipe(2, { file: `${DIRECTORY}/checkpoint`, at: 0 });
    await cluster.start(1, 2, 3);
    await cluster.converged();
  });

  test("the checkpoint links the term to a snapshot", async () => {
    const cluster = await withTwoTerms((running) => running.snapshot(1, 2, 3));
    cluster.wipe(3, cluster.find(3, 30));
    const file = cluster.files(3, LOG).at(-1) as string;
    // The header, and the record of the vote.
    for (const at of [20, 70, 71, 72, 100]) cluster.flip(3, { file, at });
    await cluster.start(1, 2, 3);
    await cluster.converged();
  });
});

test("power may fail at any call of a repair", async () => {
  const cluster = await DiskCluster.with(20, { segmentBytes: 1024 });
  const [, follower] = await cluster.roles();
  await cluster.stop(follower);
  cluster.wipe(follower, cluster.find(follower, 9));
  const damaged = cluster.disk(follower).contents();
  for (let calls = 1, hasFailed = true; hasFailed; calls++) {
    const disk = FaultyDisk.of(damaged, 512);
    cluster.disks.set(follower, disk);
    let left = calls;
    hasFailed = false;
    disk.fault = (call) => {
      hasFailed ||= /write|sync|rename|remove/.test(call) && --left === 0;
      return hasFailed ? "EIO" : undefined;
    };
    await cluster.start(follower).catch(() => undefined);
    await cluster.stop(follower).catch(() => undefined);
    disk.fault = () => undefined;
    disk.crash(drawFrom(calls));
    await cluster.start(follower);
    expect(cluster.member(follower).node.status.lastIndex, `${calls}`).toBeGreaterThan(20);
    await cluster.converged();
    await cluster.stop(follower);
  }
});

describe("an entry without any copy", () => {
  test("stops the cluster, which names it; a recovery goes on without it", async () => {
    const cluster = await DiskCluster.with(20);
    await cluster.stop(1, 2, 3);
    for (const id of cluster.ids) cluster.flip(id, cluster.find(id, 7));
    await cluster.start(1, 2, 3);
    await cluster.until(() => cluster.ids.every((id) => cluster.member(id).node.health.hasLostEntries));
    expect(cluster.said(2, "entries-lost")).toEqual([expect.stringMatching(/copy of entry 9, .* metalraft recover/)]);
    expect(cluster.leaderNow).toBeUndefined();
    await cluster.stop(1, 2, 3);

    const options = { id: 1, directory: DIRECTORY, fileSystem: cluster.disk(1).mount() };
    const strict = new StoppedNode(options);
    await expect(strict.read()).rejects.toThrow(DamageError);
    strict.release();
    const stopped = new StoppedNode({ ...options, acceptsLoss: true });
    expect((await stopped.read()).loss).toMatchObject({ dropped: [{ first: 9, last: 9 }], hasLostTail: false });
    await stopped.write([{ id: 1 }]);
    stopped.release();
    cluster.written.splice(7, 1);
    await cluster.start(1);
    await cluster.converged();
  });

  test.each([/^$/, /checkpoint$|last-batch$/])("keeps the only member from starting, without %s too", async (gone) => {
    const cluster = await DiskCluster.with(20, { size: 1 });
    await cluster.stop(1);
    cluster.remove(1, gone);
    cluster.flip(1, cluster.find(1, 7));
    const before = cluster.disk(1).contents();
    await expect(cluster.start(1)).rejects.toThrow(/copy of entry 9, .*\.log is damaged at byte/);
    expect(cluster.disk(1).contents()).toEqual(before);
  });
});
