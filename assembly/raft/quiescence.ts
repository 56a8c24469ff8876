/**
 * Quiescence. The leader of an idle group announces it in a last heartbeat and stops its timer. Followers that have everything stop
 * theirs. Any input wakes a node. Safety does not depend on the idle time: a node that wakes behaves as if it had just heard from its
 * leader, or had just been in contact with its followers, and restarts its timer.
 */

import { EventKind } from "../abi/event";
import { Node, Quiescence, Role, TimerAction } from "../abi/node";
import { Due } from "../abi/peer";
import { scheduleHeartbeat } from "../effects/due-flags";
import { recordEvent } from "../effects/events";
import { planOf } from "../state/arena";
import { peerAt } from "../state/peers";
import { restartElectionTimer } from "./role";

/** Makes the next flush wake a quiescent node. Inputs without a time use this. */
// @ts-ignore: decorator
@inline
export function wakeAtFlush(n: Node): void {
  if (n.quiescence != Quiescence.AWAKE) n.quiescence = Quiescence.WAKING;
}

/** Ends the quiescence. */
export function wake(n: Node): void {
  n.quiescence = Quiescence.AWAKE;
  n.idleRounds = 0;
  recordEvent(n, EventKind.QUIESCENCE, 0, n.term);
  if (n.role == Role.LEADER) {
    n.contactBase = n.now;
    scheduleHeartbeat(n);
  } else {
    n.lastHeard = n.now;
    restartElectionTimer(n);
  }
}

/** Whether every member has all entries and knows that they are committed, no reply is outstanding, and nothing was appended
 * since the latest heartbeat. */
function isIdle(n: Node): bool {
  if ((n.applied != n.last) | (n.roundLast != n.last) | (n.transferTarget != 0)) return false;
  for (let i: u32 = 0; i < n.members; i++) {
    const peer = peerAt(n, i);
    if (peer.id == planOf(n).id) continue;
    if ((peer.match != n.last) | (peer.commitSent != n.last) | (peer.ackRound != n.round)) return false;
  }
  return true;
}

/** Leader, when a heartbeat is due: whether the group quiesces instead. */
export function quiesceIfIdle(n: Node): bool {
  const rounds = planOf(n).quiesceRounds;
  if (rounds == 0) return false;
  n.idleRounds = isIdle(n) ? n.idleRounds + 1 : 0;
  if (n.idleRounds <= rounds) return false;
  n.dueToAll |= Due.HEARTBEAT;
  quiesce(n);
  return true;
}

/** Stops the timers. */
export function quiesce(n: Node): void {
  n.quiescence = Quiescence.QUIESCENT;
  n.timers = TimerAction.CANCEL_ELECTION | TimerAction.CANCEL_HEARTBEAT;
  recordEvent(n, EventKind.QUIESCENCE, 1, n.term);
}
