/** Replacement, addresses and removal, on replicas in virtual time. */

import { expect, it, vi } from "vitest";
import { Header, MemberRole, MessageKind } from "../../../host/core/abi.js";
import { NotReadyError } from "../../../host/node/errors.js";
import { journal } from "../replica/machines.js";
import { VirtualCluster } from "../replica/virtual-cluster.js";

it("a new member takes the place and the address of a dead one, through a follower", async () => {
  const cluster = new VirtualCluster(3);
  const [leader, follower, dead] = await cluster.startAll(journal);
  const join = { address: dead.address, contact: async () => ({ id: follower.id, address: follower.address }) };
  await cluster.settle(dead.stop());
  await expect(cluster.start(journal, 4, { join })).rejects.toThrow(`replaces: ${dead.id}`);
  await expect(cluster.start(journal, 4, { join, replaces: 9 })).rejects.toThrow("no member 9");
  cluster.faults = 10;
  await cluster.settle((await cluster.start(journal, 4, { join, replaces: dead.id })).stop());
  const again = await cluster.start(journal, 4, { join, replaces: dead.id });
  expect(await cluster.settle(again.commands.add("a"))).toBe(1);
  expect([leader.id, follower.id, dead.id, 4].map((id) => again.node.roles(id))).toEqual([
    MemberRole.VOTER,
    MemberRole.VOTER,
    0,
    MemberRole.VOTER,
  ]);
});

it("a long address is recorded, and a leader with an outdated list leaves it", async () => {
  const cluster = new VirtualCluster(3);
  const [leader, follower, mover] = await cluster.startAll(journal);
  const address = `${"long-name.".repeat(22)}svc.cluster.local:7001`;
  const members = leader.members.map((member) => (member.id === mover.id ? { ...member, address } : member));
  await cluster.settle(mover.stop());
  await cluster.start(journal, mover.id, { members });
  await cluster.sleep(1000);
  await cluster.settle(follower.stop());
  const outdated = await cluster.start(journal, follower.id);
  await cluster.sleep(200);
  await cluster.settle(leader.node.transfer(outdated.id));
  await cluster.sleep(1000);
  expect(outdated.members).toEqual(members);
});

it("a replica that began alone gets its first address after a snapshot", async () => {
  const cluster = new VirtualCluster(1);
  const alone = await cluster.start(journal, 1, { members: [{ id: 1, address: "" }] });
  await cluster.settle(alone.node.snapshot().then(() => alone.stop()));
  expect((await cluster.start(journal, 1)).address).toBe("virtual:1");
});

it("a replica that is alone starts although it gains a peer and loses the lead before it has caught up", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.settle((await cluster.start(journal, 1)).stop());
  cluster.onCreated = ({ id, node }) => {
    if (id !== 1) return;
    // The first read of its term is slow.
    vi.spyOn(node, "read").mockImplementationOnce(async () => {
      await cluster.open(journal, 2, { contact: 1 });
      await node.transfer(2);
      throw new Error("the term is over");
    });
  };
  const first = await cluster.start(journal, 1);
  await cluster.until(() => first.leader === 2);
  expect(await cluster.settle(first.commands.add("a"))).toBe(1);
});

it("a leader reports an unexpected error once, and tries again", async () => {
  const cluster = new VirtualCluster(1);
  cluster.onCreated = ({ node }) => {
    const [unexpected, read] = [new TypeError("a bug"), vi.spyOn(node, "catchUp")];
    read.mockRejectedValueOnce(new NotReadyError());
    for (let times = 0; times < 4; times++) read.mockRejectedValueOnce(unexpected);
  };
  const replica = await cluster.start(journal, 1);
  expect(await cluster.settle(replica.commands.add("a"))).toBe(1);
  expect(cluster.notices).toEqual([expect.stringMatching(/member 1 leads, but .*: a bug$/)]);
});

it.each([
  ["the leader", 0],
  ["a follower", 1],
] as const)("%s learns of its removal, and stops", async (_, at) => {
  const cluster = new VirtualCluster(3);
  const replicas = await cluster.startAll(journal);
  const removed = replicas[at];
  await cluster.settle(replicas[0].node.removeMember(removed.id));
  await cluster.settle(removed.stopped);
  await expect(removed.commands.add("a")).rejects.toThrow("was removed");
  expect([removed.isRemoved, cluster.failures]).toEqual([true, []]);
});

it("a move reaches all members although the leader has only its list, which shows no change", async () => {
  const cluster = new VirtualCluster(2);
  const [mover, other] = await cluster.startAll(journal);
  const members = mover.members.map((member) => (member.id === mover.id ? { ...member, address: "new" } : member));
  cluster.drops = (from, _, bytes) => from === other.id && bytes[Header.kind] === MessageKind.VOTE_REQUEST;
  await cluster.settle(mover.stop());
  await cluster.sleep(1000);
  const moved = await cluster.start(journal, mover.id, { members });
  await cluster.sleep(3000);
  expect([moved.isLeader, other.members]).toEqual([true, members]);
});
