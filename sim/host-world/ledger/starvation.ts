/** Members that cannot catch up, because their leader's state may be wrong. */

import type { RunningReplica } from "../../../host/replica/replica.js";
import type { LedgerContext, LedgerHost } from "./host.js";

type Members = Pick<LedgerContext, "members">;

/** Whether a replica needs a snapshot that its leader withholds, until a resync chooses that leader's state. */
export function isStarved({ members }: Members, { leader, node }: RunningReplica): boolean {
  const up = members.find(({ id }) => id === leader)?.up;
  if (up === undefined || node.status.lastIndex >= up.node.status.snapshotIndex) return false;
  return up.node.isCorrupt || up.operations["guards"].withholdsState;
}

/** Like {@link isStarved}, also for a new member, whose start does not end without that snapshot. */
export function isHostStarved(world: Members, { hasJoined, replica, up }: LedgerHost): boolean {
  const running = hasJoined ? up : replica;
  return running !== undefined && isStarved(world, running);
}
