/** A replica's transport on the simulated network. Like TCP's, it dials addresses, keeps connections, and compares identities. */

import type { NodeId, Transport, TransportEvents } from "../../../host/traits/transport.js";
import { checkCluster, NO_IDENTITY } from "../../../host/transport/cluster-identity.js";
import { EventLabel } from "../kernel/event-queue.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { World } from "../kernel/world.js";
import type { Oracle } from "./oracle.js";

export interface DialContext extends Pick<World, "network" | "probe" | "queue" | "violate"> {
  /** The latest transport that has listened at each address. */
  readonly listeners: Map<string, DiallingTransport>;
}

export class DiallingTransport implements Transport {
  readonly #addresses = new Map<NodeId, string>();
  readonly #connections = new Map<NodeId, DiallingTransport>();
  #events: TransportEvents | undefined;

  constructor(
    private readonly world: DialContext,
    private readonly incarnation: Incarnation,
    private readonly address: string,
    private readonly record: { readonly identity: bigint },
    private readonly oracle: Oracle,
  ) {}

  async start(events: TransportEvents): Promise<void> {
    if (!this.incarnation.alive) return;
    this.#events = events;
    this.world.listeners.set(this.address, this);
    this.world.network.attach(this.incarnation, events);
  }

  addPeer(peer: NodeId, address: string): void {
    this.#addresses.set(peer, address);
  }

  removePeer(peer: NodeId): void {
    this.#addresses.delete(peer);
    this.#connections.delete(peer);
  }

  connectedPeers(): NodeId[] {
    return [...this.#connections].flatMap(([peer, other]) => (other.isOpen ? [peer] : []));
  }

  send(to: NodeId, bytes: Uint8Array): void {
    const { incarnation, world } = this;
    if (!this.isOpen) return;
    const problem = this.#connect(to);
    if (problem !== undefined) {
      incarnation.at(world.queue.now + 1, EventLabel.HINT, () => this.#events?.unreachable(to, problem));
      return;
    }
    world.network.carry(incarnation, to, bytes);
    const { address, record } = this.#connections.get(to) as DiallingTransport;
    const { identity } = record;
    const isReachable = () => {
      const listener = world.listeners.get(address);
      return listener?.isOpen === true && listener.oracle === this.oracle && listener.record.identity === identity;
    };
    world.network.repeatIfRare(incarnation, to, bytes, isReachable);
  }

  async stop(): Promise<void> {
    this.#events = undefined;
    this.world.network.detach(this.incarnation);
  }

  get isOpen(): boolean {
    return this.incarnation.alive && this.#events !== undefined;
  }

  /** Connects to a peer, and compares identities. Returns the reason if there is no connection. */
  #connect(peer: NodeId): string | undefined {
    const candidates = [this.#connections.get(peer), this.world.listeners.get(this.#addresses.get(peer) ?? "")];
    const other = candidates.find((each) => each?.isOpen);
    this.#connections.delete(peer);
    if (other === undefined) return "no connection";
    const idsOf = ({ identity }: { readonly identity: bigint }) => ({ cluster: 0n, identity });
    const mismatch = checkCluster(idsOf(this.record), idsOf(other.record));
    if (mismatch !== undefined) {
      this.world.probe("former replicas refused");
      return mismatch;
    }
    // An empty member cannot tell two clusters apart.
    if (other.oracle !== this.oracle && [this, other].every(({ record }) => record.identity !== NO_IDENTITY))
      this.world.violate(
        "isolation",
        `members ${this.incarnation.id} and ${peer} connect, although one is of a former cluster`,
      );
    this.#connections.set(peer, other);
    other.#connections.set(this.incarnation.id, this);
    return undefined;
  }
}
