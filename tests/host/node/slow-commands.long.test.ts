/** Commands that take the state machine several ticks: the node goes on, and nothing overtakes them. */

import { afterEach, expect, it } from "vitest";
import { TimeSlicer } from "../../../host/base/time-slicer.js";
import { NodeFailedError, OutcomeUnknownError } from "../../../host/index.js";
import { Applier } from "../../../host/node/applier.js";
import { MemoryCluster, type Part, QUICK, text, until } from "../../support/memory-cluster.js";

const LEASES = { ...QUICK, electionTimeout: 500, electionJitter: 10, leaseDrift: 100 };
/** A small window and no entries kept after a snapshot: a follower that was away needs the snapshot. */
const SMALL = { ...QUICK, windowEntries: 64, windowBytes: 16384, maxMessage: 2048, inflightBytes: 4096 };

let cluster: MemoryCluster | undefined;

async function started(options: MemoryCluster["options"] = {}): Promise<MemoryCluster> {
  cluster = new MemoryCluster(3, { capacity: LEASES, ...options });
  await cluster.startAll();
  const { node } = await cluster.leader();
  await node.propose(text("first"));
  return cluster;
}

/** Resolves when the machine of a part is in the middle of a command. */
async function begin({ machine, node }: Part, leader: Part): Promise<void> {
  machine.waits = true;
  leader.node.propose(text("slow")).catch(() => undefined);
  await until(() => machine.isBusy);
  expect(node.status.applied).toBeLessThan(node.status.commit);
}

/** Whether a promise has been settled by now, with time for a few rounds. */
async function isSettled(promise: Promise<unknown>): Promise<boolean> {
  let settled = false;
  promise.then(
    () => {
      settled = true;
    },
    () => undefined,
  );
  await new Promise((resolve) => setTimeout(resolve, 50));
  return settled;
}

afterEach(async () => {
  await cluster?.stopAll();
  cluster = undefined;
});

it("commands, reads and snapshots wait for a slow one, and the leader stays", async () => {
  const three = await started();
  const leader = await three.leader();
  const { machine, node } = leader;
  await until(() => node.tryRead("lease"));
  const { term } = node.status;
  await begin(leader, leader);
  expect(node.tryRead("lease")).toBe(false);
  const waiting = [node.propose(text("next")), node.read("lease"), node.read("index"), node.snapshot()];
  for (const one of waiting) expect(await isSettled(one)).toBe(false);
  expect(machine.applied).toEqual(["first"]);
  machine.waits = false;
  await Promise.all(waiting);
  expect(machine.applied).toEqual(["first", "slow", "next"]);
  expect(node.status).toMatchObject({ term, role: "LEADER" });
  expect(node.status.applied).toBe(node.status.commit);
});

it("a read on a follower that is slower than the leader sees what the leader has answered", async () => {
  const three = await started();
  const leader = await three.leader();
  const follower = await three.follower();
  await begin(follower, leader);
  await leader.node.propose(text("next"));
  const read = follower.node.read("index");
  expect(await isSettled(read)).toBe(false);
  follower.machine.waits = false;
  await read;
  expect(follower.machine.applied).toEqual(["first", "slow", "next"]);
});

it("a snapshot from the leader replaces what a follower has left to do", async () => {
  const three = await started({ capacity: { ...SMALL, uncommittedBytes: 8192, keepEntries: 0 } });
  const leader = await three.leader();
  const follower = await three.follower();
  await begin(follower, leader);
  await leader.node.propose(text("waits"));
  await until(() => follower.node.status.commit === leader.node.status.commit);
  const away = follower.node.status.id;
  three.network.filter = (_, to) => to !== away;
  for (let i = 0; i < 200; i++) await leader.node.propose(text(`later ${i}`));
  await leader.node.snapshot();
  await leader.node.propose(text("more"));
  await leader.node.snapshot();
  three.network.filter = undefined;
  await until(() => follower.machine.restored > 0);
  follower.machine.waits = false;
  await leader.node.propose(text("last"));
  await until(() => follower.machine.applied.at(-1) === "last");
  expect(follower.machine.applied).toEqual(leader.machine.applied);
});

it("the outcome of a command is unknown when the node stops before it is complete", async () => {
  const three = await started();
  const leader = await three.leader();
  leader.machine.waits = true;
  const slow = leader.node.propose(text("slow")).catch((error: unknown) => error);
  await until(() => leader.machine.isBusy);
  await leader.node.stop();
  expect(await slow).toBeInstanceOf(OutcomeUnknownError);
});

it("an exception in a later tick stops the node, and says why", async () => {
  const three = await started();
  const { node } = await three.leader();
  const slow = node.propose(text("slow explosion")).catch((error: unknown) => error);
  await until(() => three.failures.length === 3);
  expect(await slow).toBeInstanceOf(OutcomeUnknownError);
  expect(three.failures[0]).toBeInstanceOf(NodeFailedError);
  expect(three.failures[0]?.message).toContain("this command explodes late");
});

it("a machine that falls far behind catches up at once: what waits takes memory", () => {
  const applied: number[] = [];
  let steps = 0;
  const applier = new Applier<number>({
    nextTick: () => new Promise(setImmediate),
    machine: {
      apply: (command, { index }) => {
        if (index === 1) steps = 1000;
        return command.length;
      },
      get isBusy() {
        return steps > 0;
      },
      proceed: () => (--steps > 0 ? undefined : 0),
    },
    slicer: new TimeSlicer(() => undefined),
    running: () => true,
    onApplied: ({ index }) => applied.push(index),
    onCaughtUp: () => undefined,
    onFailure: () => undefined,
  });
  const megabyte = new Uint8Array(1 << 20);
  for (let index = 1; index <= 65; index++) applier.apply(megabyte, { index, term: 1 });
  expect(applied).toEqual([]);
  expect(applier.reached(65)).toBe(0);
  applier.apply(megabyte, { index: 66, term: 1 });
  expect(applied).toEqual([1, 2]);
  expect(applier.reached(66)).toBe(2);
});
