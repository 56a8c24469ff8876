/** Followers that restart while their leader stays: one with an older log, and one that only seems to have lost entries. */

import { Append, Header, MessageKind, PlanLimit, ReadKind } from "../../../host/core/abi.js";
import { encodeEntries } from "../../base/messages.js";
import { shuffled } from "../../base/random.js";
import { type Envelope, kindOf } from "../network.js";
import type { SimNode } from "../sim-node.js";
import { type Experiment, pick, propose } from "./experiment.js";
import { ELECTION_TIMEOUTS, type Timeline } from "./timeline.js";

/** Reads that may wait on a leader that is cut off. */
const MAX_WAITING_READS = 128;

function untilAllHaveEverything(timeline: Timeline): void {
  const { world } = timeline;
  const hasAll = ({ core: { state } }: SimNode) => state.last === world.committed && state.applied === state.last;
  timeline.until("every node has the whole log", ELECTION_TIMEOUTS, () => world.nodes.every(hasAll));
}

/**
 * A follower returns with an older copy of its log. It loses only entries that all others have, because Raft cannot survive more.
 * Its rejection is late, and the leader may be cut off with a minority meanwhile, while clients read by its lease.
 */
export const olderLog: Experiment = ({ note, open, random, timeout }) => {
  // With little jitter, the next leader is elected soon after the lease should have ended.
  const capacity = { leaseDrift: pick(random, [10, 50, 200]), electionJitter: timeout / 4 };
  const timeline = open({ nodes: pick(random, [3, 3, 5]), capacity });
  const { world } = timeline;
  const { followers, leader } = timeline.elect();
  const [returning, ...others] = shuffled(followers, random) as [SimNode, ...SimNode[]];
  propose(timeline, leader, 32, 1 + random.below(40));
  untilAllHaveEverything(timeline);
  timeline.pass(timeout / 2);
  timeline.crash(returning);
  timeline.rollBack(returning, 1 + random.below(world.committed));
  world.restart(returning);
  const delay = random.oneIn(4) ? 1 + random.below(timeout) : timeout - timeout / 10 - random.below(timeout / 4);
  note(
    `node ${returning.id} keeps ${returning.disk.durable.last} of ${world.committed} entries, and answers after ${delay} ms`,
  );
  timeline.setLink(returning, leader, delay);
  const link = world.network.link(returning.id, leader.id);
  timeline.until("the follower answers", 1, () => link.messages.length > 0);
  const minority = [leader, ...others.slice(0, (followers.length >> 1) - 1)].map(({ id }) => id);
  const cut = world.network.links.filter(({ from, to }) => minority.includes(from) !== minority.includes(to));
  if (!random.oneIn(4)) for (const one of cut) world.block(one);
  timeline.onTick = () => {
    if (timeline.now % (timeout / 50) !== 0) return;
    for (const node of world.nodes) {
      if (node.leads && node.pendingReads.count < MAX_WAITING_READS) world.read(node, ReadKind.LEASE);
    }
  };
  timeline.pass(3 * timeout);
  timeline.setLink(returning, leader, 1);
  for (const one of cut) if (one.blocked) world.unblock(one);
  untilAllHaveEverything(timeline);
};

function copyOf({ bytes, length }: Envelope): Uint8Array {
  return bytes.slice(0, length);
}

/**
 * A follower catches up with a log of more terms than it can remember, and restarts. Then a copy of an early Append
 * arrives together with a heartbeat. The follower cannot verify the copy and rejects it, but it has lost nothing.
 */
export const longLog: Experiment = ({ open, random, timeout }) => {
  const term = 2 * PlanLimit.TERMS + random.below(PlanLimit.TERMS);
  const entries = encodeEntries(Array.from({ length: 2 * term }, (_, i) => ({ term: 1 + (i >> 1), payload: "x" })));
  const timeline = open({
    nodes: [{ term, entries }, { term, entries }, {}],
    capacity: { windowEntries: 16, maxMessage: 256 },
  });
  const { world } = timeline;
  const follower = world.node(3);
  const appends = () =>
    world.network.links.flatMap(({ messages, to }) =>
      to === follower.id ? messages.filter((message) => kindOf(message) === MessageKind.APPEND) : [],
    );
  const isEarly = ({ words }: Envelope) => {
    const prevIndex = words[(Header.size + Append.prevIndex) >> 2] as number;
    return prevIndex > 0 && prevIndex < PlanLimit.TERMS;
  };
  timeline.until("the follower catches up", ELECTION_TIMEOUTS, () => appends().some(isEarly));
  const early = copyOf(appends().find(isEarly) as Envelope);
  untilAllHaveEverything(timeline);
  timeline.pass(timeout / 2);
  timeline.until("a heartbeat is sent", 1, () => appends().length > 0);
  timeline.crash(follower);
  world.restart(follower);
  world.inject(early);
  world.inject(copyOf(appends()[0] as Envelope));
  world.flush(follower);
  timeline.pass(timeout);
  untilAllHaveEverything(timeline);
};
