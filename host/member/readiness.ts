/** The readiness of a member for clients, which `/readyz` reports. */

import { MemberRole } from "../core/abi.js";
import type { RaftNode } from "../node/raft-node.js";

/** How many committed entries a ready node may still have to apply: this takes it a moment. */
const MAX_READY_LAG = 1024;

export const STATE_DIFFERS = "this node's state differs from that of the other members";
export const CATCHING_UP = "this node is still catching up with the leader";
export const NO_VOTER_YET = "this node is no voter yet";

/**
 * Checks readiness: the disk accepts writes, and the node knows a leader, has caught up with it since its start, and
 * has applied nearly everything that it knows to be committed. A future voter is one by then: a rolling replacement
 * waits until each node is ready, and the cluster has to bear the loss of the next.
 * @returns why the node is not ready; undefined if it is
 */
export function checkReadiness(
  node: Pick<RaftNode<unknown>, "health" | "isCorrupt" | "roles" | "status">,
  hasCaughtUp: boolean,
  maxLag = MAX_READY_LAG,
): string | undefined {
  const { applied, commit, diskHangs, leader, running } = node.status;
  if (diskHangs) return "the disk hangs: nothing that is written becomes durable";
  if (node.isCorrupt) return STATE_DIFFERS;
  if (node.health.isDamaged && !running) return "this node waits for the repair of its disk";
  if (leader === 0) return "no leader is known";
  if (!hasCaughtUp) return CATCHING_UP;
  if ((node.roles() & MemberRole.PROMOTE) !== 0) return NO_VOTER_YET;
  const lag = commit - applied;
  return lag > maxLag ? `${lag} committed entries are still to be applied` : undefined;
}
