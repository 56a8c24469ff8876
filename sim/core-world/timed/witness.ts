/** Two full members and a witness, under more load than the follower's disk can take. */

import { EntryFrame } from "../../../host/core/abi.js";
import { someCanBeElected } from "../checks/electability.js";
import type { SimNode } from "../sim-node.js";
import { type Experiment, KIB, pick, propose } from "./experiment.js";

/** The rule that the witness does not run ahead of a full member whose disk works. */
export const ELECTABLE = "a full member stays electable";

/** The windows of a board, of a group and of a small server. Half of each may be uncommitted. */
const WINDOWS = [
  { windowEntries: 64, windowBytes: 8 * KIB, maxMessage: 1400 },
  { windowEntries: 64, windowBytes: 16 * KIB, maxMessage: 4 * KIB },
  { windowEntries: 256, windowBytes: 512 * KIB, maxMessage: 16 * KIB },
];
/** Election timeouts in which the follower recovers from a stall, and in which it must then be electable. */
const SETTLING = 20;
const CHECKED = 5;

/** The follower's disk stalls once, and the witness stands in. Later, the follower must be electable at every moment. */
export const overloadBesideWitness: Experiment = ({ note, open, random, timeout }) => {
  const window = pick(random, WINDOWS);
  const uncommittedBytes = window.windowBytes / 2;
  const capacity = { ...window, uncommittedBytes, inflightBytes: window.windowBytes };
  const timeline = open({ nodes: [{}, {}, { isWitness: true }], capacity });
  const { world } = timeline;
  const { followers, leader } = timeline.elect();
  const follower = followers.find((node) => !node.isWitness) as SimNode;
  const size = pick(random, [32, 256, KIB, window.maxMessage / 2]);
  // The leader's disk takes the most that may be uncommitted in a tenth of an election timeout.
  const batch = Math.min(window.windowEntries, Math.floor(uncommittedBytes / size));
  // The follower's takes up to 0.8, the limit of a sync. Beyond an election timeout, it would count as hanging.
  const slower = 4 + random.below(5);
  const stall = pick(random, [0, 1.5, 3]) * timeout;
  note(
    `a window of ${window.windowBytes} bytes, entries of ${size}, a disk ${slower} times slower, a stall of ${stall} ms`,
  );
  const perEntry = timeout / 10 / batch;
  timeline.setSyncDuration(leader, 1, perEntry);
  timeline.onTick = () => {
    if (timeline.now % (timeout / 50) === 0) propose(timeline, leader, size - EntryFrame.HEADER, batch);
  };
  timeline.setSyncDuration(follower, stall);
  timeline.pass(timeout);
  timeline.setSyncDuration(follower, 1, slower * perEntry);
  timeline.pass(SETTLING * timeout);
  const before = world.committed;
  for (let i = 0; i < 10 * CHECKED; i++) {
    timeline.pass(timeout / 10);
    if (someCanBeElected(followers)) continue;
    const lacking = world.committed - follower.core.state.last;
    world.report(ELECTABLE, `the witness is ahead of node ${follower.id}, which lacks ${lacking} committed entries`);
  }
  timeline.until("a command commits", CHECKED, () => world.committed > before);
};
