/**
 * The peers of a TCP transport, each with its link: those that were added, and those that connected to this node
 * without being added.
 */

import type { Socket } from "node:net";
import type { NodeId } from "../../traits/transport.js";
import { formatAddress, type SocketAddress } from "../address.js";
import type { NoticeThrottle } from "../notice.js";
import { Connection, type ConnectionGreeter, type ConnectionOwner, type Ending } from "./connection.js";
import type { TcpContext } from "./context.js";
import type { Hello } from "./hello.js";
import { Link } from "./link.js";

/** Manages accepted connections until their peer has sent its hello. */
export class Links implements ConnectionGreeter {
  readonly #context: TcpContext;
  readonly #gate: NoticeThrottle;
  readonly #links = new Map<NodeId, Link>();
  #dials = false;

  /** @param gate for notices about accepted connections whose peer is not known yet */
  constructor(context: TcpContext, gate: NoticeThrottle) {
    this.#context = context;
    this.#gate = gate;
  }

  /** The peers with an open connection. */
  get connected(): NodeId[] {
    return [...this.#links.values()].filter((link) => link.isConnected).map(({ peer }) => peer);
  }

  roundTripTo(peer: NodeId): number | undefined {
    return this.#links.get(peer)?.roundTrip;
  }

  /** The IP address from which a peer is connected that was added with this host. */
  seenAt(host: string): string | undefined {
    for (const link of this.#links.values()) {
      const ip = link.seenAt(host);
      if (ip !== undefined) return ip;
    }
    return undefined;
  }

  /** From now on this node connects to its peers, including those added earlier. */
  start(): void {
    this.#dials = true;
    for (const link of this.#links.values()) link.dial();
  }

  /** Sets the address of a peer. */
  add(peer: NodeId, address: SocketAddress): void {
    const link = this.#linkOf(peer);
    link.redirect(address);
    if (this.#dials) link.dial();
  }

  remove(peer: NodeId): void {
    this.#links.get(peer)?.forget();
  }

  send(to: NodeId, bytes: Uint8Array, mayWait?: boolean): void {
    this.#links.get(to)?.send(bytes, mayWait);
  }

  /** Takes a connection that a peer has opened to this node. */
  accept(socket: Socket): void {
    // Asked now, because a closed socket no longer knows.
    const origin = formatAddress(socket.remoteAddress ?? "unknown", socket.remotePort ?? 0);
    new Connection(socket, origin, false, this.#context, this);
  }

  /** Ends the links to all peers. The transport closes the sockets whose peer is unknown. */
  close(): void {
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }

  greeted({ sender }: Hello): ConnectionOwner {
    return this.#linkOf(sender);
  }

  ended(connection: Connection, ending: Ending | undefined): void {
    if (ending !== undefined) this.#gate.tell(ending.kind, `connection from ${connection.remote}: ${ending.reason}`);
  }

  #linkOf(peer: NodeId): Link {
    const known = this.#links.get(peer);
    if (known !== undefined) return known;
    const link = new Link(peer, this.#context, () => this.#links.delete(peer));
    this.#links.set(peer, link);
    return link;
  }
}
