/** The first start of a listed cluster, on replicas in virtual time: it needs all members, with equal lists. */

import { expect, it } from "vitest";
import { MemberRole } from "../../../host/core/abi.js";
import { compareLists } from "../../../host/member/first-list.js";
import { isPacket } from "../../../host/transport/requests/format.js";
import { journal } from "../replica/machines.js";
import { VirtualCluster } from "../replica/virtual-cluster.js";

/** Enough ms for many elections. */
const LONG_MS = 5000;

function listOf(...ids: number[]) {
  return { members: ids.map((id) => ({ id, address: `virtual:${id}` })) };
}

function noticesOf({ notices }: VirtualCluster, text: string): string[] {
  return notices.filter((message) => message.includes(text));
}

it("a majority waits for the last listed member, and names it once", async () => {
  const cluster = new VirtualCluster(3);
  const [one, two] = [await cluster.start(journal, 1), await cluster.start(journal, 2)];
  await cluster.sleep(LONG_MS);
  expect([one.node.term, two.node.term]).toEqual([0, 0]);
  expect(noticesOf(cluster, "member 1 waits")).toEqual([expect.stringMatching(/for member 3.*without member 3/)]);
  await cluster.start(journal, 3);
  expect(await cluster.settle(one.commands.add("a"))).toBe(1);
});

it("members that start together give no notice", async () => {
  const cluster = new VirtualCluster(5);
  await cluster.startAll(journal);
  await cluster.sleep(LONG_MS);
  expect(noticesOf(cluster, "waits for")).toEqual([]);
});

it("the waiting members create the cluster when each is restarted without the missing one", async () => {
  const cluster = new VirtualCluster(3);
  const waiting = [await cluster.start(journal, 1), await cluster.start(journal, 2)];
  for (const replica of waiting) {
    await cluster.sleep(LONG_MS);
    await cluster.settle(replica.stop());
    await cluster.start(journal, replica.id, listOf(1, 2));
  }
  const third = await cluster.start(journal, 3, { contact: 1 });
  expect(await cluster.settle(third.commands.add("a"))).toBe(1);
});

it("a founder that loses its volume before the first start is told the way out, which works", async () => {
  const cluster = new VirtualCluster(3);
  const [one, two] = [await cluster.start(journal, 1), await cluster.start(journal, 2)];
  await cluster.sleep(LONG_MS);
  await cluster.settle(one.stop());
  cluster.disks.delete(1);
  await expect(cluster.start(journal, 1)).rejects.toThrow("put the new id in place of the old one in the members");
  await cluster.settle(two.stop());
  for (const id of [2, 3]) await cluster.start(journal, id, listOf(2, 3, 4));
  const successor = await cluster.start(journal, 4, listOf(2, 3, 4));
  expect(await cluster.settle(successor.commands.add("a"))).toBe(1);
});

it("a majority without its volumes creates no second cluster, even after late messages of the first", async () => {
  const cluster = new VirtualCluster(3);
  const late: [to: number, bytes: Uint8Array][] = [];
  cluster.drops = (_, to, bytes) => {
    if (!isPacket(bytes)) late.push([to, bytes.slice()]);
    return false;
  };
  const replicas = await cluster.startAll(journal);
  await cluster.settle(replicas[0].commands.add("kept"));
  for (const replica of replicas) await cluster.settle(replica.stop());
  const volumes = new Map(cluster.disks);
  cluster.disks.clear();
  const empty = [await cluster.start(journal, 1), await cluster.start(journal, 2)];
  for (const [to, bytes] of late.splice(0)) {
    cluster.deliver(to, bytes);
    await cluster.sleep(50);
  }
  await cluster.sleep(LONG_MS);
  expect(empty.map(({ node }) => node.term)).toEqual([0, 0]);
  for (const replica of empty) await cluster.settle(replica.stop());
  for (const [id, disk] of volumes) cluster.disks.set(id, disk);
  const [one] = [await cluster.start(journal, 1), await cluster.start(journal, 2)];
  expect(await cluster.settle(one.queries.lines())).toEqual(["kept"]);
});

it("an empty member needs only a majority once a peer has met all members", async () => {
  const cluster = new VirtualCluster(3);
  cluster.drops = (from, to, bytes) => from + to === 5 || !isPacket(bytes);
  const [one, , three] = [
    await cluster.start(journal, 1),
    await cluster.start(journal, 2),
    await cluster.start(journal, 3),
  ];
  await cluster.sleep(LONG_MS);
  await cluster.settle(three.stop());
  cluster.drops = () => false;
  expect(await cluster.settle(one.commands.add("a"))).toBe(1);
});

it("new members with different lists wait for each other, until the wrong list is corrected", async () => {
  const cluster = new VirtualCluster(3);
  const [one] = [await cluster.start(journal, 1), await cluster.start(journal, 2, listOf(1, 2))];
  const three = await cluster.start(journal, 3);
  let messages = 0;
  cluster.drops = () => {
    messages++;
    return false;
  };
  await cluster.sleep(LONG_MS);
  expect(messages, "their questions do not wake each other").toBeLessThan(LONG_MS / 5);
  expect([one.node.term, three.node.term]).toEqual([0, 0]);
  expect(noticesOf(cluster, "member 2 lists the members 1, 2, but member 1 lists 1, 2, 3")).toHaveLength(1);
  await cluster.settle(cluster.member(2).stop());
  await cluster.start(journal, 2);
  expect(await cluster.settle(one.commands.add("a"))).toBe(1);
});

/** Founds a cluster of three in which member 3 is known to all, but has no entry, and is stopped. */
async function foundWithEmptyThird(): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(3);
  cluster.drops = (from, to, bytes) => (from === 3 || to === 3) && !isPacket(bytes);
  const one = await cluster.start(journal, 1);
  for (const id of [2, 3]) await cluster.start(journal, id);
  await cluster.settle(one.commands.add("a"));
  await cluster.settle(cluster.member(3).stop());
  cluster.drops = () => false;
  return cluster;
}

it("an empty member stops if the running cluster has another list", async () => {
  const cluster = await foundWithEmptyThird();
  await expect(cluster.start(journal, 3, listOf(1, 2, 3, 4, 5))).rejects.toThrow(
    /lists the members 1, 2, 3, 4, 5, but member \d lists 1, 2, 3\. .*members/,
  );
  expect(await cluster.settle((await cluster.start(journal, 3)).queries.lines())).toEqual(["a"]);
});

it("empty members that have met a member with data elect no leader without it", async () => {
  const cluster = new VirtualCluster(3);
  const alone = await cluster.start(journal, 1, listOf(1));
  await cluster.settle(alone.commands.add("a").then(() => alone.node.stop()));
  await cluster.stop(1);
  cluster.drops = (from, to, bytes) => (from === 1 || to === 1) && !isPacket(bytes);
  for (const id of cluster.ids) await cluster.start(journal, id);
  await cluster.sleep(LONG_MS);
  expect(cluster.ids.map((id) => cluster.member(id).leader)).toEqual([0, 0, 0]);
});

it("the spelling of addresses may differ", async () => {
  const cluster = new VirtualCluster(3);
  const spelt = (own: number) => cluster.ids.map((id) => ({ id, address: `${id === own ? "virtual" : own}:${id}` }));
  const [leader] = await cluster.startAll(journal, (id) => ({ members: spelt(id).reverse() }));
  expect(await cluster.settle(leader.commands.add("a"))).toBe(1);
});

it("members that already have data with different lists keep serving, and report it", async () => {
  const cluster = new VirtualCluster(3);
  for (const replica of await cluster.startAll(journal))
    await cluster.settle(replica.node.stop().then(() => replica.stop()));
  // A disk in memory does not note its first members, so member 3 now runs as if it had begun with four.
  const [one, three] = [await cluster.start(journal, 1), await cluster.start(journal, 3, listOf(1, 2, 3, 4))];
  expect(await cluster.settle(one.commands.add("a"))).toBe(1);
  expect(await cluster.settle(three.queries.lines())).toEqual(["a"]);
  expect(noticesOf(cluster, "member 3 lists the members 1, 2, 3, 4")).toEqual([expect.stringContaining("remove")]);
});

it("a witness that does not know that it is one has another list", () => {
  const { VOTER, WITNESS } = MemberRole;
  const own = { id: 2, list: { 1: VOTER, 2: VOTER } };
  expect(compareLists(own, { id: 1, list: { 1: VOTER, 2: VOTER | WITNESS } }, true)).toContain("1, 2 (witness)");
});
