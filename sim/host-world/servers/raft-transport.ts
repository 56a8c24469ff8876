/** A server's Raft transport on the simulated network. Like TCP's, it dials host names, checks who responds, and reports a failed attempt. */

import { parseMemberAddress } from "../../../host/port/cluster/member-address.js";
import type { PeerNetworkOptions } from "../../../host/server/environment/environment.js";
import type { NodeId, Transport, TransportEvents } from "../../../host/traits/transport.js";
import { parseAddress } from "../../../host/transport/address.js";
import { type ClusterIds, checkCluster } from "../../../host/transport/cluster-identity.js";
import { EventLabel } from "../kernel/event-queue.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { Addressee, Endpoint, RaftEndpoint, Resolver, ServerContext } from "./context.js";

interface Connection {
  readonly host: Addressee;
  readonly endpoint: Endpoint;
  /** The cluster's ids that this end had when it connected. */
  readonly ownHello: ClusterIds;
  readonly peerHello: ClusterIds;
}

export class SimRaftTransport implements Transport, RaftEndpoint {
  readonly id: NodeId;
  readonly #names = new Map<NodeId, string>();
  readonly #connections = new Map<NodeId, Connection>();
  #events: TransportEvents | undefined;

  constructor(
    private readonly world: ServerContext,
    private readonly host: Addressee,
    private readonly incarnation: Incarnation,
    private readonly resolve: Resolver,
    private readonly options: PeerNetworkOptions,
  ) {
    this.id = options.id;
  }

  /** The peers with an open connection. */
  connectedPeers(): NodeId[] {
    return [...this.#connections].flatMap(([peer, { endpoint, host }]) => (host.endpoint === endpoint ? [peer] : []));
  }

  ids(): ClusterIds {
    return { cluster: this.options.cluster, identity: this.options.identity() };
  }

  accept(peer: NodeId, host: Addressee): void {
    if (host.endpoint !== undefined) this.#connections.set(peer, this.#open(host, host.endpoint));
  }

  async start(events: TransportEvents): Promise<void> {
    this.#events = events;
    this.world.network.attach(this.incarnation, {
      message: (bytes) => events.message(bytes),
      unreachable: (hostId, reason) => {
        for (const [peer, { host }] of this.#connections) if (host.id === hostId) events.unreachable(peer, reason);
      },
    });
  }

  addPeer(peer: NodeId, address: string): void {
    this.#names.set(peer, parseAddress(parseMemberAddress(this.options.addressOf(peer, address)).raft).host);
  }

  removePeer(peer: NodeId): void {
    this.#names.delete(peer);
    this.#connections.delete(peer);
  }

  send(to: NodeId, bytes: Uint8Array): void {
    if (!this.incarnation.alive || this.#events === undefined) return;
    const connection = this.#connectionTo(to);
    if (connection !== undefined) this.world.network.carry(this.incarnation, connection.host.id, bytes);
  }

  async stop(): Promise<void> {
    this.#events = undefined;
    this.world.network.detach(this.incarnation);
  }

  #connectionTo(peer: NodeId): Connection | undefined {
    const open = this.#connections.get(peer);
    if (open !== undefined && this.#lasts(open)) return open;
    if (this.#connections.delete(peer)) this.#report(peer, "the connection was closed");
    const name = this.#names.get(peer);
    if (name === undefined) return undefined;
    const host = this.resolve(name);
    if (host !== undefined && this.world.network.isCut(this.host.id, host.id)) return undefined;
    if (host?.endpoint === undefined) {
      this.#report(peer, "nobody listens there");
      return undefined;
    }
    const dialed = this.#open(host, host.endpoint);
    if (!this.#accepts(peer, dialed)) return undefined;
    this.#connections.set(peer, dialed);
    dialed.endpoint.raft.accept(this.id, this.host);
    return dialed;
  }

  #open(host: Addressee, endpoint: Endpoint): Connection {
    return { host, endpoint, ownHello: this.ids(), peerHello: endpoint.raft.ids() };
  }

  /** Whether a connection stays open. As with TCP, each end compares its present identity with the other's hello. */
  #lasts({ endpoint, host, ownHello, peerHello }: Connection): boolean {
    if (host.endpoint !== endpoint) return false;
    return (checkCluster(this.ids(), peerHello) ?? checkCluster(endpoint.raft.ids(), ownHello)) === undefined;
  }

  /** Whether the expected peer of the same cluster is at the other end, as TCP's hello checks it. */
  #accepts(peer: NodeId, { endpoint: { raft } }: Connection): boolean {
    const mismatch = checkCluster(this.ids(), raft.ids());
    if (mismatch === undefined && raft.id === peer) return true;
    if (mismatch !== undefined) this.world.probe("connections to another cluster refused");
    this.#report(peer, mismatch ?? `node ${raft.id} answers there`);
    return false;
  }

  #report(peer: NodeId, reason: string): void {
    this.incarnation.at(this.world.queue.now, EventLabel.HINT, () => this.#events?.unreachable(peer, reason));
  }
}
