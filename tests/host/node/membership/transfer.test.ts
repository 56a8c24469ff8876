/** Leadership transfer through the running node. */

import { afterEach, describe, expect, it } from "vitest";
import {
  NotLeaderError,
  StoppedError,
  TransferFailedError,
  TransferringError,
  UnknownNodeError,
} from "../../../../host/index.js";
import { MemoryCluster, QUICK, text, until } from "../../../support/memory-cluster.js";

/** Timeouts so long that nobody campaigns by itself within a test, once somebody leads. */
const PATIENT = { ...QUICK, electionTimeout: 20_000, electionJitter: 2000 };

let cluster: MemoryCluster | undefined;

/** A cluster, its leader, and who follows. */
async function led(capacity: Partial<typeof PATIENT> = {}) {
  cluster = new MemoryCluster(3, { capacity: { ...QUICK, ...capacity } });
  await cluster.startAll();
  const { node } = await cluster.leader();
  await node.propose(text("first"));
  const [one = 0, other = 0] = [1, 2, 3].filter((id) => id !== node.status.id);
  return { three: cluster, node, one, other };
}

afterEach(async () => {
  await cluster?.stopAll();
  cluster = undefined;
});

describe("a transfer", () => {
  it("hands over to the node that is named", async () => {
    const { node, other, three } = await led(PATIENT);
    expect(await node.transfer(other)).toBe(other);
    expect(node.isLeader).toBe(false);
    await until(() => three.member(other).node.isLeader);
  });

  it("finds the one most fit by itself, and takes no proposals meanwhile", async () => {
    const { node, one, other } = await led(PATIENT);
    const handingOver = node.transfer();
    expect(node.status.transferTarget).not.toBe(0);
    await expect(node.propose(text("too late"))).rejects.toBeInstanceOf(TransferringError);
    expect([one, other]).toContain(await handingOver);
  });

  it("is for the leader to make, and to a member that can lead", async () => {
    const { node, one, other, three } = await led(PATIENT);
    await expect(three.member(one).node.transfer(other)).rejects.toBeInstanceOf(NotLeaderError);
    await expect(node.transfer(9)).rejects.toBeInstanceOf(UnknownNodeError);
    await three.stopAll();
    await expect(node.transfer(one)).rejects.toBeInstanceOf(StoppedError);
    cluster = new MemoryCluster(1);
    await cluster.startAll();
    await expect((await cluster.leader()).node.transfer()).rejects.toBeInstanceOf(UnknownNodeError);
  });

  it("that comes to nothing is told, and the leader resumes", async () => {
    const { node, other, three } = await led(PATIENT);
    await three.stop(other);
    await expect(node.transfer(other)).rejects.toThrow(TransferFailedError);
    expect(node.isLeader).toBe(true);
    await node.propose(text("goes on"));
  });

  it("that the node does not see the end of is refused when it stops", async () => {
    const { node, other, three } = await led(PATIENT);
    await three.stop(other);
    const waiting = node.transfer(other).catch((error: unknown) => error);
    await node.stop();
    const error = await waiting;
    expect(error).toBeInstanceOf(StoppedError);
    // It was asked to take over, and may yet.
    expect(error).toMatchObject({ definite: false });
  });
});

describe("closing", () => {
  it("hands over first where that was asked for", async () => {
    const { node, one, other, three } = await led(PATIENT);
    await node.close({ handOver: true });
    const followers = [one, other].map((id) => three.member(id).node);
    const next = await until(() => followers.find((each) => each.isLeader));
    await next.propose(text("goes on"));
  });

  it("works where there is nobody to hand over to, and on a follower", async () => {
    const { node, one } = await led(PATIENT);
    await cluster?.member(one).node.close({ handOver: true });
    expect(node.isLeader).toBe(true);
    await cluster?.stopAll();
    cluster = new MemoryCluster(1);
    await cluster.startAll();
    await cluster.leader();
    await cluster.member(1).node.close({ handOver: true });
  });

  /** Far more than a test may take. */
  const transferTimeout = 3_600_000;

  it("does not wait for a successor when all members close at once", async () => {
    cluster = new MemoryCluster(3, { transferTimeout });
    await cluster.startAll();
    await (await cluster.leader()).node.propose(text("first"));
    await Promise.all([...cluster.running.values()].map(({ node }) => node.close({ handOver: true })));
  });

  it("does not wait for a successor that is gone before it was elected", async () => {
    cluster = new MemoryCluster(2, { transferTimeout });
    await cluster.startAll();
    const { node } = await cluster.leader();
    await node.propose(text("first"));
    const { id, term } = node.status;
    // The other one campaigns, and never gets the vote that it needs.
    cluster.network.filter = (from) => from !== id || node.isLeader;
    const closed = node.close({ handOver: true });
    await until(() => node.term > term);
    await cluster.stop(3 - id);
    await closed;
  });
});
