/**
 * Members that have moved pass on each other's addresses while no leader can record them. A member that joined knows only its contact, and that
 * one may be too far behind to be elected.
 */

import type { NodeId } from "../traits/transport.js";
import { RequestKind } from "../transport/requests/peer-requests.js";
import { ask, type ClusterContext, serve } from "./context.js";

/** The response to an ADDRESSES request: the addresses that the responder has heard from other members. */
type Addresses = readonly (readonly [member: NodeId, address: string])[];

export class AddressExchange {
  /** The address that each peer has given for itself. */
  readonly #heard = new Map<NodeId, string>();

  constructor(private readonly context: ClusterContext) {
    serve<string, Addresses>(context, RequestKind.ADDRESSES, async (address, from) => {
      this.#heard.set(from, address);
      // A peer without a connection may have moved again.
      return [...this.#heard].filter(([peer]) => peer !== from && this.#connected.includes(peer));
    });
  }

  /** Tells this member's address to the connected peers, and tries the addresses that they have heard. */
  round(own: string): void {
    for (const peer of this.#connected) void this.#exchange(peer, own);
  }

  get #connected(): readonly NodeId[] {
    return this.context.transport.connectedPeers() ?? [];
  }

  async #exchange(peer: NodeId, own: string): Promise<void> {
    const { node, signal, transport } = this.context;
    for (const [member, address] of (await ask<Addresses>(this.context, peer, RequestKind.ADDRESSES, own)) ?? [])
      if (!signal.aborted && node.roles(member) !== 0) transport.addresses.suggest(member, address);
  }
}
