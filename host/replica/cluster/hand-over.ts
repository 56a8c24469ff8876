/**
 * A leader whose standing says so hands over the lead, to the voter with the best standing.
 *
 * The leader's own work moves with the lead, and may be the cause of its standing. So a leader that still appends
 * commands keeps the lead while another member is stalled, and for a while after it has taken over from such a leader.
 */

import { MemberRole } from "../../core/abi.js";
import type { NodeId } from "../../traits/transport.js";
import { isResyncPending, type ProgramContext } from "../context.js";
import { STANDINGS } from "../standing.js";
import type { PeerMonitor, PeerSubscriber } from "./peer-monitor.js";
import type { ProgramStatus } from "./peer-status.js";

/** The ms for which the successor of a stalled or slow leader keeps the lead. */
export const SUCCESSOR_HOLD_MS = 600_000;
/** The election timeouts for which a peer's report of a stall counts. A lost poll must not look like its recovery. */
const STALL_REPORT_TIMEOUTS = 5;

export class HandOver implements PeerSubscriber {
  /** The latest term in which this member has begun a hand-over because it was stalled or behind. */
  handedOverIn: number | undefined;
  /** The latest term in which this member got the lead from a stalled or slow leader. */
  #inheritedTerm = 0;
  #holdsUntil = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
  ) {}

  learn(_: NodeId, status: ProgramStatus): void {
    const { electionTimeout, node } = this.context;
    if (status.standing === "stalled") this.#hold(STALL_REPORT_TIMEOUTS * electionTimeout);
    if (!node.isLeader || status.handedOverIn !== node.term - 1 || this.#inheritedTerm === node.term) return;
    this.#inheritedTerm = node.term;
    this.#hold(SUCCESSOR_HOLD_MS);
  }

  /** Hands over the lead if the standing says so. Call this regularly, and when the leader changes: it also retries. */
  check(): void {
    const { node, runtime, standing } = this.context;
    const { appendsCommands, handsOverTo, leads } = standing();
    if (!node.isLeader || handsOverTo === undefined || (appendsCommands && runtime.now() < this.#holdsUntil)) return;
    const best = this.#bestVoter();
    if (best === undefined || best.rank < STANDINGS.indexOf(handsOverTo)) return;
    if (leads) this.handedOverIn = node.term;
    node.transfer(best.peer).catch(() => undefined);
  }

  #hold(ms: number): void {
    this.#holdsUntil = Math.max(this.#holdsUntil, this.context.runtime.now() + ms);
  }

  #bestVoter(): { readonly peer: NodeId; readonly rank: number } | undefined {
    const { node, peers } = this.context;
    const candidates = peers().flatMap((peer) => {
      const status = this.monitor.statusOf(peer);
      // The peer may not have heard of its resync yet.
      if (status === undefined || isResyncPending(this.context, peer) || (node.roles(peer) & MemberRole.VOTER) === 0)
        return [];
      return { peer, rank: STANDINGS.indexOf(status.standing), applied: status.appliedIndex };
    });
    return candidates.sort((one, other) => other.rank - one.rank || other.applied - one.applied)[0];
  }
}
