/**
 * Finds out from boards whether this member was removed. Boards have no request for that, but a JOIN without an address changes
 * nothing, and two responses to it are signs of a removal:
 *
 * - A follower refers the sender to its leader. It does that only for a sender that it does not list.
 * - The leader responds, although this member gets no heartbeats, which would come by the same route.
 *
 * A follower may lag and heartbeats may be lost, so a sign counts only when it has lasted.
 */

import { StatusCode } from "../core/abi.js";
import type { Listing } from "../member/removal-monitor.js";
import type { RaftNode } from "../node/raft-node.js";
import type { NodeId } from "../traits/transport.js";
import type { RpcClient } from "../transport/udp/rpc-client.js";
import { RpcKind } from "../transport/udp/rpc-format.js";

/**
 * A sign of removal counts after this many responses in a row, and as many election timeouts. A member would have got
 * 30 heartbeats by then.
 */
const CONFIRMATIONS = 3;

export interface RemovalProbeOptions {
  readonly node: Pick<RaftNode<unknown>, "configuration" | "status">;
  readonly rpc: Pick<RpcClient, "request">;
  readonly electionTimeout: number;
  /** A monotonic clock in ms. */
  readonly now: () => number;
}

export class RemovalProbe {
  readonly #signs = new Map<NodeId, { readonly term: number; readonly since: number; count: number }>();

  constructor(private readonly options: RemovalProbeOptions) {}

  /** Call this when the leader changes. */
  reset(): void {
    this.#signs.clear();
  }

  /**
   * Asks a board whether this member was removed.
   * @returns undefined unless the peer's responses show a removal
   */
  async listingAt(peer: NodeId): Promise<Listing | undefined> {
    const { electionTimeout, node, now } = this.options;
    const term = await this.#termOfSign(peer);
    if (term === undefined) {
      this.#signs.delete(peer);
      return undefined;
    }
    const earlier = this.#signs.get(peer);
    const sign = earlier?.term === term ? earlier : { term, since: now(), count: 0 };
    this.#signs.set(peer, sign);
    const hasLasted = ++sign.count >= CONFIRMATIONS && now() - sign.since >= CONFIRMATIONS * electionTimeout;
    return hasLasted ? { member: false, index: node.configuration().index } : undefined;
  }

  /** @returns the peer's term, if its response is a sign of a removal */
  async #termOfSign(to: NodeId): Promise<number | undefined> {
    const { electionTimeout, node, rpc } = this.options;
    // An empty member has not been added yet.
    if (!node.status.running || node.status.lastIndex === 0) return undefined;
    const outcome = await rpc.request({ to, kind: RpcKind.JOIN, term: 0, timeout: electionTimeout });
    if (outcome.kind !== "responded" || node.status.leader !== 0) return undefined;
    const { leader, status, term } = outcome.response;
    const isSign = leader === to || (leader !== 0 && status === StatusCode.NOT_LEADER);
    return isSign && term >= node.status.term ? term : undefined;
  }
}
