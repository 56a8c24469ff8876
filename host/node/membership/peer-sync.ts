/**
 * Keeps the transport's peers in step with the configuration in effect. The transport knows a new member before the
 * first message to it is sent. It forgets a removed one only once that change is committed, because until then it may
 * be rolled back.
 */

import { type ConfigurationInfo, decodeConfiguration, type MemberInfo } from "../../core/configuration.js";
import type { CoreNode } from "../../core/node.js";
import type { NodeId, Transport } from "../../traits/transport.js";

export class PeerSync {
  readonly #core: CoreNode;
  readonly #transport: Transport;
  readonly #onConfiguration: ((configuration: ConfigurationInfo) => void) | undefined;
  /** The address used for each peer. */
  readonly #dialed = new Map<NodeId, string>();
  /** Addresses for members that have none in the configuration. */
  readonly #given = new Map<NodeId, string>();
  /** The ids and addresses that a repair has added as peers. */
  readonly #met = new Set<string>();
  /** Index of the configuration that was checked last. */
  #index = -1;
  #changed = false;
  /** Whether peers that the latest configuration lacks are kept until it is committed. */
  #dropsWait = false;

  constructor(
    core: CoreNode,
    transport: Transport,
    given: readonly MemberInfo[],
    onConfiguration: ((configuration: ConfigurationInfo) => void) | undefined,
  ) {
    this.#core = core;
    this.#transport = transport;
    this.#onConfiguration = onConfiguration;
    for (const { address, id } of given) if (address !== undefined) this.#given.set(id, address);
  }

  get peers(): Iterable<NodeId> {
    return this.#dialed.keys();
  }

  /** Adds the peers to reach before any configuration is known. */
  begin(): void {
    if (this.#core.members === 0) for (const [id, address] of this.#given) this.#dial(id, address);
    this.refresh();
  }

  /** Adds peers for a repair, while no configuration is in effect. The first configuration corrects them. */
  meet(members: readonly MemberInfo[]): void {
    for (const { address, id } of members) {
      // Peers may know an older address, and must not replace each other's in every round.
      if (this.#met.has(`${id} ${address}`)) continue;
      this.#met.add(`${id} ${address}`);
      this.#dial(id, address || (this.#given.get(id) ?? ""));
    }
  }

  /** Notes that the core reported another configuration, which may have the index of the one that it replaced. */
  configurationChanged(): void {
    this.#changed = true;
  }

  /** Checks whether another configuration is in effect. Called around each flush. */
  refresh(): void {
    const { configurationIndex } = this.#core;
    if (configurationIndex !== this.#index || this.#changed) this.#adopt(configurationIndex);
    if (this.#dropsWait && this.#core.commit >= this.#index) this.#drop();
  }

  #adopt(index: number): void {
    this.#index = index;
    this.#changed = false;
    // The first configuration of a joining node may be removed again; after that, nothing would say which peers to
    // forget.
    this.#dropsWait = this.#core.members > 0;
    if (!this.#dropsWait) return;
    const configuration = decodeConfiguration(this.#core.configuration);
    // Some transports need no address. One that does reports a member without.
    for (const { address, id } of configuration.members) this.#dial(id, address || (this.#given.get(id) ?? ""));
    queueMicrotask(() => this.#onConfiguration?.(configuration));
  }

  #dial(id: NodeId, address: string): void {
    if (id === this.#core.plan.id || this.#dialed.get(id) === address) return;
    this.#dialed.set(id, address);
    this.#transport.addPeer(id, address);
  }

  #drop(): void {
    this.#dropsWait = false;
    const members = new Set(decodeConfiguration(this.#core.configuration).members.map(({ id }) => id));
    for (const id of [...this.#dialed.keys()]) {
      if (members.has(id)) continue;
      this.#dialed.delete(id);
      this.#transport.removePeer(id);
    }
  }
}
