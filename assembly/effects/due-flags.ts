/** Messages that are due to all followers. They are only marked here; raft/outbox.ts builds them. */

import { Node, TimerAction } from "../abi/node";
import { Due } from "../abi/peer";

/** The log has grown, or more of it is committed: tell every follower. */
// @ts-ignore: decorator
@inline
export function markAppends(n: Node): void {
  n.dueToAll |= Due.APPEND;
}

/** The next flush sends a heartbeat and sets the timer for the following one. */
export function scheduleHeartbeat(n: Node): void {
  n.round++;
  n.roundLast = n.last;
  n.dueToAll |= Due.HEARTBEAT;
  n.timers = (n.timers & ~TimerAction.CANCEL_HEARTBEAT) | TimerAction.ARM_HEARTBEAT;
}
