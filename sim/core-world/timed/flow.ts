/**
 * Floors on progress. Entries and snapshots must flow at 80 % or more of the rate that bandwidth, window and round trip
 * allow, for round trips up to half the election timeout. Heartbeats must get through on any link, however slow.
 */

import { EntryFrame } from "../../../host/core/abi.js";
import type { Capacity } from "../../../host/core/plan.js";
import { type Random, shuffled } from "../../base/random.js";
import type { SimNode } from "../sim-node.js";
import { type Experiment, type ExperimentContext, KIB, pick, propose } from "./experiment.js";
import { injectLastingFault } from "./lasting-faults.js";
import { isChunk, type Timeline, Transmitter } from "./timeline.js";

/** The rule that data flows at no less than FLOOR of the allowed rate. */
export const FLOW = "data flows as fast as the line allows";
const FLOOR = 0.8;
/** A documented limit: above this share of the election timeout, a round trip may keep entries at a lower floor. */
const LONG_LINK = { name: "entries on a long link", roundTrip: 0.4, floor: 0.6 };

/** The election timeouts in which flow control may adapt, and then those over which the rate is measured. */
const WARM_UP = 20;
const MEASURED = 24;
/** The rounding error of a round trip in whole ms: one for each direction, and one for the disk. */
const ROUNDING = 3;

/** The network path from the leader to a follower and back. */
interface Path {
  /** In bytes per ms. */
  readonly bandwidth: number;
  /** The round trip of the link alone, without the disk, in ms. */
  readonly roundTrip: number;
  /** The duration of a sync on the follower, in ms. A write may wait for two. */
  readonly sync: number;
}

/** Draws a path whose whole round trip is up to half the election timeout. It carries 64 to 256 KiB in an election timeout. */
function drawPath({ random, timeout }: ExperimentContext, hasDisk: boolean): Path {
  const longest = timeout / 2 - ROUNDING;
  const whole = random.oneIn(4) ? longest : 2 + random.below(longest - 2);
  const sync = hasDisk && random.oneIn(3) ? random.below(whole >> 1) : 0;
  return { bandwidth: ((64 + random.below(193)) * KIB) / timeout, roundTrip: whole - 2 * sync, sync };
}

/** Draws a long path whose bandwidth is no limit. */
function drawWidePath({ random, timeout }: ExperimentContext): Path {
  return { bandwidth: 100 * KIB, roundTrip: timeout / 2 - ROUNDING - random.below(timeout / 4), sync: 0 };
}

/** Draws a window that is the limit on some paths, and not on others. */
function drawWindow(random: Random): Pick<Capacity, "inflightBytes"> & Partial<Capacity> {
  const bytes = pick(random, [16, 64, 256]) * KIB;
  return {
    inflightBytes: bytes,
    inflightMessages: pick(random, [16, 64]),
    maxMessage: bytes / 4,
    uncommittedBytes: 3 * bytes,
    windowBytes: 4 * bytes,
  };
}

/** The rate that bandwidth, window and round trip allow, in bytes per ms. */
function allowedRate({ bandwidth, roundTrip, sync }: Path, window: number): number {
  return Math.min(bandwidth, window / (roundTrip + 2 * sync + ROUNDING));
}

/** One flow of a run. */
interface Flow {
  readonly name: string;
  /** The rate that bandwidth, window and round trip allow, in bytes per ms. */
  readonly allowed: number;
  /** Whether it may meet the limit LONG_LINK. */
  readonly isLong?: boolean;
  /** The bytes that have arrived so far. */
  arrived(): number;
}

function describePath({ bandwidth, roundTrip, sync }: Path): string {
  return `${Math.round(bandwidth)} bytes/ms, round trip ${roundTrip} ms, sync ${sync} ms`;
}

/** Lets flow control adapt, and then checks the rate of each flow. */
export function checkFlows(
  { meet, note, timeout }: ExperimentContext,
  timeline: Timeline,
  flows: readonly Flow[],
): void {
  timeline.pass(WARM_UP * timeout);
  const before = flows.map((flow) => flow.arrived());
  timeline.pass(MEASURED * timeout);
  for (const [i, { allowed, arrived, isLong = false, name }] of flows.entries()) {
    const share = (arrived() - (before[i] as number)) / (MEASURED * timeout * allowed);
    const line = `${name}: ${Math.round(100 * share)} % of ${Math.round(allowed)} bytes/ms`;
    note(line);
    if (share < (isLong ? LONG_LINK.floor : FLOOR)) timeline.world.report(FLOW, line);
    if (share < FLOOR) meet(LONG_LINK.name);
  }
}

/**
 * An experiment in which a leader has more commands than it can send. A minority may have lasting faults, and round
 * trips may change under load.
 */
export const entryFlow: Experiment = (context) => {
  const { note, open, random, timeout } = context;
  const capacity = drawWindow(random);
  const timeline = open({ nodes: pick(random, [2, 3, 3, 5]), capacity });
  const { followers, leader } = timeline.elect();
  const healthy = shuffled(followers, random);
  for (const node of healthy.splice(0, random.below((followers.length >> 1) + 1))) {
    // A fault may spare the link from the leader, which would carry gigabytes without a limit.
    timeline.connect(leader, node, 2, (256 * KIB) / timeout);
    note(injectLastingFault(timeline, node, random));
  }
  for (const node of [leader, ...healthy]) timeline.steady.add(node);
  // Only wide links can be filled with long entries.
  const isWide = capacity.inflightBytes <= 64 * KIB && random.oneIn(4);
  const paths = new Map(healthy.map((node) => [node, isWide ? drawWidePath(context) : drawPath(context, true)]));
  const size = Math.min(pick(random, isWide ? [KIB, 8 * KIB] : [256, KIB, 4 * KIB]), capacity.inflightBytes / 8);
  timeline.onTick = () => propose(timeline, leader, size - EntryFrame.HEADER, Number.POSITIVE_INFINITY);
  for (const [node, path] of paths) timeline.connect(leader, node, path.roundTrip, path.bandwidth);
  if (!isWide && random.oneIn(3)) {
    note("the round trips change under load");
    for (const node of healthy) timeline.connect(leader, node, pick(random, [2, timeout / 10]));
    timeline.pass(4 * timeout);
    for (const [node, path] of paths) timeline.connect(leader, node, path.roundTrip);
  }
  for (const [node, path] of paths) timeline.setSyncDuration(node, path.sync);
  // Nobody gets more than the leader commits. In the long run it commits at the rate of the slowest member of its fastest majority.
  // But a slower follower with a head start sets the pace until the others have caught up, so only the slowest rate is certain.
  const rateOf = (path: Path) => allowedRate(path, capacity.inflightBytes);
  const rates = [...paths.values()].map(rateOf).sort((a, b) => b - a);
  const majorityRate = rates[((followers.length + 1) >> 1) - 1] as number;
  const slowestRate = Math.min(...rates);
  const flows = [...paths].map(([node, path]) => ({
    name: `entries of ${size} bytes to node ${node.id} (${describePath(path)})`,
    allowed: rateOf(path) <= majorityRate ? rateOf(path) : slowestRate,
    isLong: path.roundTrip > LONG_LINK.roundTrip * timeout,
    arrived: () => node.disk.durable.last * size,
  }));
  const isLong = flows.some((flow) => flow.isLong);
  const commits = { name: "commits", allowed: slowestRate, isLong, arrived: () => timeline.world.committed * size };
  checkFlows(context, timeline, [...flows, commits]);
};

/** A short outage loses chunks. The transfer may be slower afterwards, but it goes on. */
function loseChunks(
  { note, random, timeout }: ExperimentContext,
  timeline: Timeline,
  leader: SimNode,
  far: SimNode,
): void {
  const { world } = timeline;
  const link = world.network.link(leader.id, far.id);
  note("a chunk is lost");
  timeline.pass(random.below(WARM_UP * timeout));
  timeline.until("a chunk is sent", 2, () => link.messages.some(isChunk));
  timeline.lose(link, link.messages.findIndex(isChunk));
  for (let i = 0; i < MEASURED; i++) {
    const { received } = far.snapshots;
    timeline.until("another chunk arrives", 3, () => far.snapshots.received !== received || far.counts.installs > 0);
  }
}

/** An experiment in which a follower, which the leader may need, gets a snapshot too large to arrive in time. */
export const snapshotFlow: Experiment = (context) => {
  const { open, random, timeout } = context;
  const window = drawWindow(random);
  const path = drawPath(context, false);
  // A window holds one message more than its bytes.
  const highest = allowedRate(path, 1.25 * window.inflightBytes);
  const stateBytes = Math.ceil(highest * (WARM_UP + MEASURED + 1) * timeout);
  const timeline = open({ nodes: 3, capacity: { ...window, windowEntries: 16 }, stateBytes });
  const { world } = timeline;
  const { followers, leader } = timeline.elect();
  const [far, near] = shuffled(followers, random) as [SimNode, SimNode];
  timeline.crash(far);
  timeline.onTick = () => propose(timeline, leader, 8);
  timeline.until("the window has moved on", 2, () => leader.core.state.first > 32);
  timeline.onTick = () => undefined;
  timeline.pass(timeout / 10);
  world.takeSnapshot(leader);
  timeline.connect(leader, far, path.roundTrip, path.bandwidth);
  world.restart(far);
  timeline.pass(timeout);
  if (random.oneIn(2)) timeline.crash(near);
  timeline.steady.add(leader).add(far);
  if (random.oneIn(4)) return loseChunks(context, timeline, leader, far);
  const flow = {
    name: `a snapshot to node ${far.id} (${describePath(path)})`,
    allowed: allowedRate(path, window.inflightBytes),
    arrived: () => far.snapshots.received,
  };
  checkFlows(context, timeline, [flow]);
  timeline.until("the snapshot is installed", WARM_UP + MEASURED, () => far.counts.installs > 0);
};

/** A capacity with windows far larger than what a thin link carries in an election timeout. */
const LARGE = { maxMessage: 64 * KIB, inflightBytes: 256 * KIB, uncommittedBytes: 256 * KIB, windowBytes: 512 * KIB };

/** Election timeouts for which thin links stay full. */
const SATURATED = 60;

/**
 * An experiment with bursts of commands, each after the previous one has arrived, and then more than the links carry.
 * Some followers are behind thin links, which they may share.
 */
export const thinLinks: Experiment = ({ note, open, random, timeout }) => {
  const timeline = open({ nodes: pick(random, [3, 3, 5]), capacity: LARGE });
  const { followers, leader } = timeline.elect();
  // A leader serves its followers by id, so these may be offered an Append that was made for a fast one.
  const thin = followers.slice(random.oneIn(4) ? 0 : 1 + random.below(followers.length - 1));
  const bandwidth = ((12 + random.below(24)) * KIB) / timeout;
  const uplink = random.oneIn(3) ? new Transmitter(bandwidth * thin.length) : undefined;
  for (const node of thin) {
    const roundTrip = 2 + random.below(timeout / 4);
    timeline.connect(leader, node, roundTrip, bandwidth);
    timeline.setLink(leader, node, roundTrip / 2, uplink);
    note(`node ${node.id}: ${describePath({ bandwidth, roundTrip, sync: 0 })}${uplink ? ", on a shared uplink" : ""}`);
  }
  for (const node of timeline.world.nodes) timeline.steady.add(node);
  // A long entry takes up to half an election timeout.
  const long = 8 * Math.ceil((bandwidth * timeout * (1 + random.below(5))) / 80);
  const size = uplink === undefined && random.oneIn(4) ? long : pick(random, [128, 256, KIB]);
  note(`entries of ${size} bytes`);
  for (const burst of [1, 2, 4, 8, 16, 32, 60, 60, 200]) {
    propose(timeline, leader, size - EntryFrame.HEADER, (burst * KIB) / size);
    const timeouts = 4 + Math.ceil((4 * burst * KIB) / (bandwidth * timeout));
    const { last } = leader.core.state;
    timeline.until(`${burst} KiB arrive`, timeouts, () => followers.every(({ core }) => core.state.commit === last));
  }
  timeline.onTick = () => {
    if (timeline.now % (timeout / 10) === 0) propose(timeline, leader, size - EntryFrame.HEADER, (6 * KIB) / size);
  };
  timeline.pass(SATURATED * timeout);
};
