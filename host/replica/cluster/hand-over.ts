/** A leader whose standing says so hands over the lead, to the voter with the best standing. */

import { MemberRole } from "../../core/abi.js";
import { isResyncPending, type ProgramContext } from "../context.js";
import { STANDINGS, type StandingName } from "../standing.js";
import type { PeerMonitor } from "./peer-monitor.js";
import type { ProgramStatus } from "./peer-status.js";

/** Call this regularly, and when the leader changes. If a transfer fails, the next call tries again. */
export function handOverIfUnfit(context: ProgramContext, monitor: PeerMonitor): void {
  const { node, peers, standing } = context;
  const { handsOverTo } = standing();
  if (!node.isLeader || handsOverTo === undefined) return;
  const candidates = peers().flatMap((peer) => {
    const status = monitor.statusOf(peer);
    // The peer may not have heard of its resync yet.
    if (status === undefined || isResyncPending(context, peer) || (node.roles(peer) & MemberRole.VOTER) === 0)
      return [];
    return { peer, rank: STANDINGS.indexOf(standingIn(status)), applied: status.appliedIndex ?? 0 };
  });
  const [best] = candidates.sort((one, other) => other.rank - one.rank || other.applied - one.applied);
  if (best !== undefined && best.rank >= STANDINGS.indexOf(handsOverTo))
    node.transfer(best.peer).catch(() => undefined);
}

/** Releases before 0.7.0 report no standing. */
function standingIn({ canSendState, hasWrongState, standing }: ProgramStatus): StandingName {
  if (standing !== undefined) return standing;
  if (hasWrongState === true) return "wrong";
  return canSendState === false ? "stalled" : "sound";
}
