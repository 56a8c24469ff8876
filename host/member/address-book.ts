/**
 * The address at which each peer is dialled. An id says who a member is; an address only says where to try.
 *
 * A peer has an address from the operator's present settings, and one from the stored configuration. The settings come
 * first, until the configuration changes the address. Either may be out of date, so a peer without a connection is tried at both in turn.
 */

import type { MemberInfo } from "../core/configuration.js";
import type { Runtime } from "../node/runtime.js";
import type { NodeId, Transport } from "../traits/transport.js";

/** ms for which an address that has failed is still tried. */
const SWITCH_MS = 1000;

export class AddressBook {
  readonly #given = new Map<NodeId, string>();
  /** Fallback addresses, by peer: from a contact, a peer's configuration, or settings that may be outdated. */
  readonly #suggested = new Map<NodeId, string>();
  readonly #stored = new Map<NodeId, string>();
  readonly #dialled = new Map<NodeId, string>();
  /** For each peer, a function that cancels its pending switch to another address. */
  readonly #switches = new Map<NodeId, () => void>();

  constructor(
    private readonly transport: Transport,
    private readonly runtime: Pick<Runtime, "after">,
    given: readonly MemberInfo[],
  ) {
    for (const { address, id } of given) if (address) this.#given.set(id, address);
  }

  /** Takes a peer's address from the configuration. */
  add(peer: NodeId, address: string): void {
    const before = this.#stored.get(peer);
    if (before === address) return;
    this.#stored.set(peer, address);
    const given = this.#given.get(peer);
    this.#dial(peer, (before === undefined && given) || address || given || this.#suggested.get(peer) || "");
  }

  /** Adds addresses that are tried only when the stored ones fail. */
  addFallbacks(members: readonly MemberInfo[]): void {
    for (const { address, id } of members) if (address) this.#suggested.set(id, address);
  }

  /** Tries an address that does not come from this member's configuration. */
  suggest(peer: NodeId, address: string): void {
    // A connection may last only a moment, if the peer has dialled this address for another member.
    this.addFallbacks([{ id: peer, address }]);
    if (this.#dialled.has(peer) && (address === "" || this.#isConnected(peer) === true)) return;
    this.#dial(peer, address);
  }

  remove(peer: NodeId): void {
    this.#stored.delete(peer);
    this.#dialled.delete(peer);
    this.transport.removePeer(peer);
  }

  unreachable(peer: NodeId): void {
    if (this.#switches.has(peer) || this.#alternative(peer) === undefined) return;
    const cancel = this.runtime.after(SWITCH_MS, () => {
      this.#switches.delete(peer);
      const other = this.#alternative(peer);
      if (other !== undefined) this.#dial(peer, other);
    });
    this.#switches.set(peer, cancel);
  }

  stop(): void {
    for (const cancel of this.#switches.values()) cancel();
  }

  /** The next address of a peer that is known to have no connection. */
  #alternative(peer: NodeId): string | undefined {
    const dialled = this.#dialled.get(peer);
    if (dialled === undefined || this.#isConnected(peer) !== false) return undefined;
    const all = [...new Set([this.#given, this.#suggested, this.#stored].flatMap((source) => source.get(peer) || []))];
    return all.length < 2 ? undefined : all[(all.indexOf(dialled) + 1) % all.length];
  }

  #isConnected(peer: NodeId): boolean | undefined {
    return this.transport.connectedPeers?.()?.includes(peer);
  }

  #dial(peer: NodeId, address: string): void {
    this.#dialled.set(peer, address);
    this.transport.addPeer(peer, address);
  }
}
