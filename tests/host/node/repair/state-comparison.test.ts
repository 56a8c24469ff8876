/** Members compare the digests of their states. */

import { expect, test } from "vitest";
import { Header, MessageFormat, MessageKind } from "../../../../host/core/abi.js";
import { CorruptError } from "../../../../host/index.js";
import { RoundOrder } from "../../../../host/node/repair/round-order.js";
import { isPacket } from "../../../../host/transport/requests/format.js";
import { DiskCluster, type DiskClusterOptions, SNAPSHOT } from "./disk-cluster.js";

const COMPARED: DiskClusterOptions = { more: (machine) => ({ comparedState: () => machine.snapshot() }) };

test("equal states raise no alarm, also under writes", async () => {
  const cluster = await DiskCluster.with(1, COMPARED);
  const [, follower] = await cluster.roles();
  for (let round = 0; round < 2; round++) {
    // A member that starts asks for a comparison.
    await cluster.stop(follower);
    await cluster.start(follower);
    await cluster.write(400, 2);
  }
  expect(cluster.ids.flatMap((id) => cluster.said(id, "corrupt"))).toEqual([]);
});

test("a member that lags is not compared before it has reached the index", async () => {
  const cluster = await DiskCluster.with(1, COMPARED);
  const [leader, lagging] = await cluster.roles();
  // It gets heartbeats, but no entries.
  cluster.network.filter = (_from, to, bytes) =>
    to !== lagging || bytes[Header.kind] !== MessageKind.APPEND || bytes.length === MessageFormat.APPEND;
  await cluster.write(3);
  await cluster.sleep(6000);
  expect([cluster.member(lagging).node.status.leader, cluster.said(leader, "corrupt")]).toEqual([leader, []]);
});

test.each([
  ["entries", false],
  ["a snapshot", true],
])("a member that passes the index of a round by %s raises no alarm", async (_, isCompacted) => {
  const cluster = await DiskCluster.with(1, COMPARED);
  const [leader, lagging] = await cluster.roles();
  const { node } = cluster.member(leader);
  await cluster.sleep(3000);
  // It gets the request for its digest, and nothing of the log.
  cluster.network.filter = (_from, to, bytes) => to !== lagging || isPacket(bytes);
  await cluster.write(3);
  const round = node.compareStates();
  // The log stays back to the older of two snapshots.
  for (let count = 0; count < 2; count++) {
    await cluster.write(100, 20);
    if (isCompacted) await cluster.settle(node.snapshot());
  }
  const hasEntries = (bytes: Uint8Array) =>
    !isPacket(bytes) && bytes[Header.kind] === MessageKind.APPEND && bytes.length > MessageFormat.APPEND;
  cluster.network.filter = (_from, to, bytes) => !isCompacted || to !== lagging || !hasEntries(bytes);
  const isComplete = await cluster.settle(round);
  cluster.network.filter = () => true;
  await cluster.converged();
  expect(cluster.ids.flatMap((id) => cluster.said(id, "corrupt"))).toEqual([]);
  // A snapshot skips the state that the round asks for, so the member abstains.
  expect(isComplete).toBe(!isCompacted);
});

test.each([0, 1])(
  "the odd one out serves no reads and does not lead, until it agrees again: member %i",
  async (nth) => {
    const cluster = await DiskCluster.with(5, COMPARED);
    const odd = (await cluster.roles())[nth] as number;
    const { machine, node } = cluster.member(odd);
    const [right = ""] = machine.applied.splice(2, 1, "wrong");
    await cluster.until(() => cluster.ids.every((id) => cluster.member(id).node.health.corruption !== undefined));
    await cluster.until(() => ![undefined, odd].includes(cluster.leaderNow));
    await expect(node.read("index")).rejects.toThrow(CorruptError);
    for (const id of cluster.ids) expect(cluster.member(id).node.health.corruption?.outliers).toEqual([odd]);
    await cluster.settle(cluster.member(cluster.leaderNow as number).node.read("index"));
    machine.applied[2] = right;
    await cluster.until(() => !node.isCorrupt);
    expect(cluster.said(odd, "states-agree")).toHaveLength(1);
  },
);

test.each([
  ["took part", false, false],
  ["abstained", true, false],
  ["has restarted since", false, true],
])(
  "a late round of an idle cluster does not override a newer one at a member that %s",
  async (_, abstains, restarts) => {
    const cluster = await DiskCluster.with(5, { ...COMPARED, size: 4 });
    const [leader, odd, third] = await cluster.roles();
    const compare = () => cluster.settle(cluster.member(leader).node.compareStates()).then(() => cluster.sleep(50));
    const { applied } = cluster.member(odd).machine;
    const [right = ""] = applied.splice(2, 1, "wrong");
    const requests: Uint8Array[] = [];
    await cluster.sleep(3000);
    cluster.network.filter = (from, to, bytes) => {
      if (from !== leader || to !== third || !isPacket(bytes)) return true;
      if (abstains && Buffer.from(bytes).includes('"digest"')) return false;
      requests.push(bytes.slice());
      return true;
    };
    await compare();
    const late = requests.splice(0);
    expect(cluster.member(third).node.health.corruption?.outliers).toEqual([odd]);
    applied[2] = right;
    await compare();
    if (restarts) await cluster.stop(third).then(() => cluster.start(third));
    for (const request of late) {
      cluster.network.carry(leader, third, request);
      await cluster.sleep(20);
      expect(cluster.member(third).node.health.corruption).toBeUndefined();
    }
  },
);

test("a round without this member's digest does not displace the verdict of one that overlaps it", () => {
  const order = new RoundOrder("own");
  const counts = { ...order.countDigest(), other: 1 };
  expect(order.passes({ ...order.countDigest(), other: 2 }, false)).toBe(true);
  expect([order.passes(counts, true), order.passes(counts, true)]).toEqual([true, false]);
});

test("the odd one out serves no reads after a restart of all members, until it agrees in a round", async () => {
  let isHashing = true;
  const cluster = await DiskCluster.with(5, {
    more: (machine) => ({
      comparedState: () => {
        if (isHashing || machine !== cluster.member(3).machine) return machine.snapshot();
        throw new Error("it abstains");
      },
    }),
  });
  cluster.member(3).machine.applied[2] = "wrong";
  await cluster.until(() => cluster.member(3).node.isCorrupt);
  await cluster.kill(1, 2, 3);
  isHashing = false;
  await cluster.start(3);
  const { node } = cluster.member(3);
  await expect(node.read("index")).rejects.toThrow(CorruptError);
  await cluster.start(1, 2);
  await cluster.sleep(10_000);
  expect(node.isCorrupt).toBe(true);
  isHashing = true;
  await cluster.until(() => !node.isCorrupt);
  await cluster.stop(3);
  await cluster.start(3);
  expect(cluster.member(3).node.isCorrupt).toBe(false);
});

test("members compare their states under a leader that does not, as a board does not", async () => {
  const cluster = await DiskCluster.with(5, { ...COMPARED, size: 4 });
  const [mute] = await cluster.roles();
  cluster.network.filter = (from, to, bytes) => !isPacket(bytes) || (from !== mute && to !== mute);
  const others = cluster.ids.filter((id) => id !== mute);
  const outliersOf = (id: number) => `${cluster.member(id).node.health.corruption?.outliers ?? []}`;
  const odd = others[0] as number;
  const [right = ""] = cluster.member(odd).machine.applied.splice(2, 1, "wrong");
  await cluster.sleep(70_000);
  expect(others.map(outliersOf)).toEqual(others.map(() => `${odd}`));
  await expect(cluster.member(odd).node.read("index")).rejects.toThrow(CorruptError);
  cluster.member(odd).machine.applied[2] = right;
  await cluster.sleep(70_000);
  expect([cluster.leaderNow, ...others.map(outliersOf)]).toEqual([mute, "", "", ""]);
});

test("the odd one out gives no snapshot to a peer that repairs its disk, even while it repairs its own", async () => {
  const cluster = await DiskCluster.with(5, COMPARED);
  cluster.member(3).machine.applied[2] = "wrong";
  await cluster.until(() => cluster.member(3).node.isCorrupt);
  await cluster.settle(Promise.all(cluster.ids.map((id) => cluster.member(id).node.renewSnapshot())));
  await cluster.write(10);
  await cluster.sleep(500);
  // Member 3 loses an entry that member 2 lacks, so its own repair waits for member 1.
  await cluster.stop(2);
  await cluster.until(() => cluster.leaderNow === 1);
  await cluster.write(2);
  await cluster.stop(1, 3);
  cluster.flip(2, { file: cluster.files(2, SNAPSHOT)[0] as string, at: 150 });
  cluster.flip(3, cluster.find(3, 15));
  // Without this entry, member 2 needs a snapshot.
  for (const id of [2, 3]) cluster.flip(id, cluster.find(id, 1));
  await cluster.start(3, 2);
  await cluster.sleep(10_000);
  expect(cluster.member(2).machine.applied).not.toContain("wrong");
  await cluster.start(1);
  await cluster.until(() => cluster.member(2).machine.applied.length === 17);
  expect(cluster.member(2).machine.applied).toEqual(cluster.written);
});

test("beside a witness, one of two members that differ serves and leads, and the witness is not judged", async () => {
  const comparison = { followsSnapshots: () => false, explain: () => "", rule: () => "largest group" as const };
  const more: DiskClusterOptions["more"] = (machine) => ({ ...COMPARED.more?.(machine), comparison });
  const cluster = await DiskCluster.with(5, { witness: 3, more });
  if (cluster.leaderNow !== 2) await cluster.settle(cluster.member(1).node.transfer(2));
  cluster.member(2).machine.applied[2] = "other";
  await cluster.until(() => cluster.member(2).node.isCorrupt && cluster.leaderNow === 1);
  expect(cluster.member(3).node.health.corruption).toMatchObject({ outliers: [2], winners: [1] });
  await cluster.stop(1);
  await cluster.sleep(70_000);
  expect(cluster.ids.slice(1).map((id) => cluster.member(id).node.isCorrupt)).toEqual([true, false]);
  await cluster.start(1);
  await cluster.until(() => cluster.leaderNow === 1);
  await cluster.write(1);
  await cluster.settle(cluster.member(1).node.read("index"));
});
