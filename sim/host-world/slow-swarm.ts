/** The settings of runs in which all disks, all processors or all links are slow. See kernel/slowness.ts. */

import { Random } from "../base/random.js";
import { HOST_CAPACITY, type HostSettings } from "./settings.js";

/** The product's default times, scaled down so that the world's clients outwait a slow write. */
const CAPACITY = { ...HOST_CAPACITY, electionTimeout: 300, electionJitter: 300, heartbeat: 30 };
/** The limits of docs/reference/members.md, as shares of the election timeout. */
const LIMITS = { sync: 0.8, period: 0.7, roundTrip: 0.8 } as const;
/** The bytes per ms of a link on which the clients' small commands queue, as large ones do on a real link. */
const THIN_LINK = 40;

/** Draws a slow world of nodes or of group hosts, often at a limit. It has no other faults. */
export function drawSlowSwarm(seed: number): Partial<HostSettings> {
  const random = new Random(new Random(seed).next());
  const timeout = CAPACITY.electionTimeout;
  const drawTime = (limit: number) => Math.round(timeout * limit * random.pick([0.4, 0.6, 0.8, 1, 1]));
  const nodes = random.pick([3, 3, 5]);
  const drawSyncs = () => Array.from({ length: nodes }, () => drawTime(LIMITS.sync));
  const bytesPerMs = random.pick([THIN_LINK, THIN_LINK, 1250]);
  const slow = random.pick<Partial<HostSettings>>([
    { slowness: { syncs: Array(nodes).fill(drawTime(LIMITS.sync)) } },
    { slowness: { syncs: drawSyncs() } },
    { slowness: { syncs: drawSyncs(), isUneven: true } },
    { slowness: { period: drawTime(LIMITS.period) } },
    // A shorter pause may end just as a timer is due, and then no follower can tell it from a silent leader.
    { slowness: { pause: timeout * random.pick([3, 3, 20]) } },
    { slowness: {}, line: { bytesPerMs, roundTrip: drawTime(LIMITS.roundTrip), queueBytes: 1 << 20 } },
  ]);
  const groups = random.oneIn(3) ? { groups: random.pick([1, 3]) } : {};
  const segmentBytes = random.pick([1024, 4096, 65536]);
  return { seed, nodes, steps: 1, faults: new Map(), capacity: CAPACITY, segmentBytes, ...groups, ...slow };
}
