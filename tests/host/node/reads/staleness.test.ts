/**
 * The staleness that a follower reports while its group is quiescent. One node gets the messages that others would send
 * it.
 */

import { afterEach, beforeEach, expect, it } from "vitest";
import { EventKind, Header, MessageFlag } from "../../../../host/core/abi.js";
import { ManualTimers, MemoryStorage, RaftNode, type Transport, type TransportEvents } from "../../../../host/index.js";
import type { EntryPosition } from "../../../../host/traits/machine.js";
import { encodeAppend, encodeVoteRequest } from "../../../../sim/base/messages.js";
import { Recorder } from "../../../support/memory-cluster.js";

const CLUSTER = 7n;
const LEADER = 2;
const OTHER = 3;
const LONG = 5000;

let node: RaftNode<EntryPosition>;
let timers: ManualTimers;
let transport: TransportEvents;
/** The staleness that the node reports when it is told that it woke, which is in the midst of a flush. */
let saidInTheFlush: number | undefined;

/** Lets the node flush. */
const tick = () => new Promise((resolve) => setImmediate(resolve));

/** The leader of a log without entries is heard from; perhaps it says that the group quiesces. */
function hear(flags = 0): void {
  const message = encodeAppend({ from: LEADER, to: 1, term: 1, cluster: CLUSTER }, {});
  new DataView(message.buffer).setUint32(Header.flags, flags, true);
  transport.message(message);
}

/** Somebody asks for a vote, and is denied it. */
function askForVote(): void {
  const address = { from: OTHER, to: 1, term: 2, cluster: CLUSTER };
  transport.message(encodeVoteRequest(address, { lastIndex: 0, lastTerm: 0, pre: true }));
}

async function rest(): Promise<void> {
  hear(MessageFlag.QUIESCE);
  await tick();
  expect(node.status.quiescent).toBe(true);
}

beforeEach(async () => {
  timers = new ManualTimers({ origin: 1000 });
  saidInTheFlush = undefined;
  node = new RaftNode({
    cluster: CLUSTER,
    id: 1,
    members: [{ id: 1 }, { id: LEADER }, { id: OTHER }],
    machine: new Recorder(),
    storage: new MemoryStorage(),
    timers,
    transport: {
      start: async (events) => {
        transport = events;
      },
      addPeer: () => undefined,
      removePeer: () => undefined,
      send: () => undefined,
      stop: async () => undefined,
    } satisfies Transport,
    observer: {
      mask: 1 << EventKind.QUIESCENCE,
      event: (_kind, rests) => {
        if (rests === 0) saidInTheFlush = node.staleness();
      },
    },
  });
  await node.start();
  await rest();
  // Nobody asks meanwhile.
  timers.advance(LONG);
});

afterEach(() => node.stop());

it("goes on while the node quiesces", () => {
  expect(node.staleness()).toBe(LONG);
});

it.each([
  ["a message", askForVote],
  ["a read", () => void node.read("index").catch(() => undefined)],
  ["a member out of reach, with the next flush", () => transport.unreachable(OTHER, "it is not there")],
])("goes on when the node is woken by %s, until its leader is heard from", async (_, wake) => {
  wake();
  expect(node.staleness()).toBe(LONG);
  await tick();
  expect([node.status.quiescent, saidInTheFlush, node.staleness()]).toEqual([false, LONG, LONG]);
  timers.advance(10);
  askForVote();
  expect(node.staleness()).toBe(LONG + 10);
  hear();
  expect(node.staleness()).toBe(0);
  timers.advance(20);
  expect(node.staleness()).toBe(20);
});

it("is that of the leader's next message, whichever node woke the node before, and unless that came at the same time", async () => {
  void node.read("index").catch(() => undefined);
  hear();
  expect(node.staleness()).toBe(LONG);
  timers.advance(1);
  hear();
  expect(node.staleness()).toBe(0);
});

it("goes on when the node is told to quiesce and woken within one tick", async () => {
  hear();
  timers.advance(1);
  hear(MessageFlag.QUIESCE);
  timers.advance(LONG);
  askForVote();
  expect(node.staleness()).toBe(LONG);
});

it("is overstated when the leader wakes the node, until its next message", async () => {
  hear();
  await tick();
  expect([node.status.quiescent, node.staleness()]).toEqual([false, LONG]);
  timers.advance(1);
  hear();
  expect(node.staleness()).toBe(0);
});

it("is counted from the leader's last word in each quiescent period", async () => {
  // Another word of the leader's while the node is quiescent.
  await rest();
  expect(node.staleness()).toBe(0);
  timers.advance(30);
  // The leader's word comes with the waking, within the same ms.
  askForVote();
  expect(node.staleness()).toBe(30);
  await rest();
  expect(node.staleness()).toBe(0);
  timers.advance(LONG);
  // Awake, and sent to rest by a word that comes later.
  askForVote();
  timers.advance(7);
  expect(node.staleness()).toBe(LONG + 7);
  await rest();
  timers.advance(40);
  askForVote();
  expect(node.staleness()).toBe(40);
});
