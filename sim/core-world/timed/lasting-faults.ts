/** Faults that never end, on a minority of the nodes. The others must go on committing. */

import { type Random, shuffled } from "../../base/random.js";
import type { SimNode } from "../sim-node.js";
import { type Experiment, pick, propose } from "./experiment.js";
import { ELECTION_TIMEOUTS, type Timeline } from "./timeline.js";

type LastingFault = (timeline: Timeline, node: SimNode, random: Random) => void;

/** Blocks those links of a node that a predicate chooses. */
function blockLinks({ world }: Timeline, node: SimNode, isBlocked: (isOutgoing: boolean) => boolean): void {
  for (const link of world.network.links) {
    if ((link.from === node.id || link.to === node.id) && isBlocked(link.from === node.id)) world.block(link);
  }
}

const FAULTS: Readonly<Record<string, LastingFault>> = {
  "is dead": (timeline, node) => timeline.crash(node),
  "cannot send": (timeline, node) => blockLinks(timeline, node, (isOutgoing) => isOutgoing),
  "cannot receive": (timeline, node) => blockLinks(timeline, node, (isOutgoing) => !isOutgoing),
  "has one-way links": (timeline, node, random) => blockLinks(timeline, node, () => random.oneIn(2)),
  "has a slow disk": (timeline, node, random) =>
    timeline.setSyncDuration(node, timeline.timeout / 2 + random.below(4 * timeline.timeout)),
};

/** Gives a node a fault for the rest of the run. Returns a line for the report. */
export function injectLastingFault(timeline: Timeline, node: SimNode, random: Random): string {
  const [name, inject] = pick(random, Object.entries(FAULTS));
  inject(timeline, node, random);
  return `node ${node.id} ${name}`;
}

/** How often a new command must commit, each time after another election timeout. */
const ROUNDS = 12;

/** An experiment with faults that never end. They begin under load, and usually hit the leader too. */
export const lastingFaults: Experiment = ({ note, open, random, timeout }) => {
  const timeline = open({ nodes: pick(random, [3, 3, 4, 5, 5, 7]) });
  const { nodes } = timeline.world;
  for (const node of nodes) {
    for (const other of nodes.slice(node.id)) timeline.connect(node, other, 2 + random.below(timeout / 2 - 4));
  }
  const { followers, leader } = timeline.elect();
  timeline.onTick = () => {
    if (timeline.now % (timeout / 10) !== 0) return;
    for (const node of nodes) if (node.leads) propose(timeline, node, 64);
  };
  const victims = [...(random.oneIn(4) ? [] : [leader]), ...shuffled(followers, random)];
  for (const node of victims.slice(0, (nodes.length - 1) >> 1)) {
    timeline.pass(random.below(2 * timeout));
    note(injectLastingFault(timeline, node, random));
  }
  for (let round = 0; round < ROUNDS; round++) {
    timeline.pass(timeout);
    const last = Math.max(...nodes.map(({ disk }) => disk.written.last));
    timeline.until("a new command commits", ELECTION_TIMEOUTS, () => timeline.world.committed > last);
  }
};
