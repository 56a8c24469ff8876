/**
 * Clusters that are slow as a whole, up to the limits of docs/reference/members.md. The leader must stay, writes must
 * flow, and a failover or a transfer must end.
 */

import { EntryFrame } from "../../../host/core/abi.js";
import type { SimNode } from "../sim-node.js";
import { type Experiment, type ExperimentContext, KIB, pick, propose } from "./experiment.js";
import { checkFlows } from "./flow.js";
import type { Timeline } from "./timeline.js";

/** The longest sync, stall or round trip, as a share of the election timeout. */
const SLOWEST = 0.8;
/** Election timeouts within which a failover must end. Without a host that waits for them, most slow elections fail. */
const FAILOVER_TIMEOUTS = 200;
/** Election timeouts within which each half of a transfer must end: see assembly/raft/transfer.ts. */
const TRANSFER_TIMEOUTS = 8;

/** Ten times in each election timeout, the clients fill the uncommitted entries up to this many bytes. */
const UNCOMMITTED = 32 * KIB;

/** Makes all nodes or links slow. Returns the rate at which commits must then flow, in bytes per ms. */
type Slowdown = (context: ExperimentContext, timeline: Timeline) => number;

function slowCluster(slowDown: Slowdown): Experiment {
  return (context) => {
    const { open, random, timeout } = context;
    const capacity = { inflightBytes: UNCOMMITTED, uncommittedBytes: UNCOMMITTED, windowBytes: 4 * UNCOMMITTED };
    const timeline = open({ nodes: pick(random, [3, 3, 5]), capacity });
    const { world } = timeline;
    const { leader } = timeline.elect();
    for (const node of world.nodes) timeline.steady.add(node);
    const size = pick(random, [256, KIB, 2 * KIB]);
    const load = (node: SimNode) => propose(timeline, node, size - EntryFrame.HEADER, Number.POSITIVE_INFINITY);
    const allowed = slowDown(context, timeline);
    timeline.onTick = () => {
      if (timeline.now % (timeout / 10) !== 0) return;
      for (const node of world.nodes) if (node.leads && timeline.isRunning(node)) load(node);
    };
    const arrived = () => world.committed * size;
    checkFlows(context, timeline, [{ name: `commits of ${size} bytes`, allowed, arrived }]);
    timeline.steady.clear();
    timeline.crash(leader);
    const { last } = leader.disk.written;
    // The new majority may need a follower that the old one has left behind.
    const backlog = (last - Math.min(...world.nodes.map(({ disk }) => disk.written.last))) * size;
    const timeouts = FAILOVER_TIMEOUTS + Math.ceil(backlog / allowed / timeout);
    timeline.until("a new leader commits", timeouts, () => world.committed > last);
  };
}

/** Draws a time from a share of the election timeout up to the slowest, and often just that. */
function drawTime({ random, timeout }: ExperimentContext, from: number): number {
  return Math.round(timeout * (random.oneIn(4) ? SLOWEST : from + ((SLOWEST - from) * random.below(100)) / 100));
}

export const slowDisks = slowCluster((context, timeline) => {
  const { nodes } = timeline.world;
  const shared = context.random.oneIn(2) ? drawTime(context, 0.25) : undefined;
  const syncs = nodes.map(() => shared ?? drawTime(context, 0.25));
  context.note(`syncs of ${syncs.join(", ")} ms`);
  for (const [i, node] of nodes.entries()) timeline.setSyncDuration(node, syncs[i] as number);
  // A write may wait for the clients' turn, and then for the previous sync.
  return UNCOMMITTED / (context.timeout / 10 + 2 * Math.max(...syncs));
});

export const slowProcessors = slowCluster((context, timeline) => {
  const { note, random, timeout } = context;
  const period = drawTime(context, 0.3);
  const slice = timeout / 10;
  const phases = timeline.world.nodes.map(() => random.below(period));
  note(`each node runs for ${slice} of every ${period} ms`);
  // When the stalls begin, a follower may miss two turns of its leader, and ask for pre-votes in vain.
  for (const node of timeline.world.nodes) if (!node.leads) timeline.steady.delete(node);
  timeline.isRunning = ({ id }) => (timeline.now + (phases[id - 1] as number)) % period < slice;
  // A stall looks like a full link, so the credit may stay at its minimum.
  return KIB / period;
});

export const slowLinks = slowCluster((context, timeline) => {
  const { nodes } = timeline.world;
  const roundTrip = drawTime(context, 0.5);
  context.note(`round trips of ${roundTrip} ms`);
  for (const node of nodes) for (const other of nodes.slice(node.id)) timeline.connect(node, other, roundTrip);
  // On a long link, the credit for a burst expires while the clients wait.
  return UNCOMMITTED / (4 * roundTrip);
});

/** The rule that a transfer to a healthy member succeeds, with one election. */
export const TRANSFER = "a transfer ends well";

/** Leadership is transferred under load, while all disks are equally slow. */
export const slowTransfer: Experiment = (context) => {
  const { note, open, random, timeout } = context;
  const timeline = open({ nodes: pick(random, [2, 3, 3, 5]) });
  const { world } = timeline;
  const { followers, leader } = timeline.elect();
  const sync = drawTime(context, 0.1);
  note(`syncs of ${sync} ms`);
  for (const node of world.nodes) timeline.setSyncDuration(node, sync);
  timeline.onTick = () => {
    if (timeline.now % (timeout / 10) === 0)
      for (const node of world.nodes) if (node.leads) propose(timeline, node, 64);
  };
  timeline.pass(3 * timeout + random.below(timeout));
  const target = pick(random, followers);
  const { term } = leader.core.state;
  timeline.holdsElectionTimers = true;
  world.transfer(leader, target.id);
  timeline.until("the transfer ends", TRANSFER_TIMEOUTS, () => leader.core.state.transferTarget === 0);
  if (leader.leads) world.report(TRANSFER, `node ${leader.id} gives up its transfer to node ${target.id}`);
  const { last } = leader.disk.written;
  timeline.until("the target commits", TRANSFER_TIMEOUTS, () => target.leads && world.committed > last);
  if (target.core.state.term !== term + 1) world.report(TRANSFER, `node ${target.id} needed several elections`);
};
