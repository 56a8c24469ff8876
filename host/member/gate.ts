/** A transport that passes no Raft messages until it is opened, in either direction. Peer requests always pass. */

import type { NodeId, Transport, TransportEvents } from "../traits/transport.js";
import { isPacket } from "../transport/requests/format.js";

export class GatedTransport implements Transport {
  isOpen = false;
  /** Hears of unreachable peers, as the node does. */
  onUnreachable: ((peer: NodeId) => void) | undefined;
  readonly #inner: Transport;

  constructor(inner: Transport) {
    this.#inner = inner;
  }

  get maxMessageBytes(): number {
    return this.#inner.maxMessageBytes ?? Number.POSITIVE_INFINITY;
  }

  start(events: TransportEvents): Promise<void> {
    return this.#inner.start({
      message: (bytes) => {
        if (this.isOpen || isPacket(bytes)) events.message(bytes);
      },
      unreachable: (peer, reason) => {
        this.onUnreachable?.(peer);
        events.unreachable(peer, reason);
      },
    });
  }

  addPeer(peer: NodeId, address: string): void {
    this.#inner.addPeer(peer, address);
  }

  removePeer(peer: NodeId): void {
    this.#inner.removePeer(peer);
  }

  send(to: NodeId, bytes: Uint8Array): void {
    if (this.isOpen || isPacket(bytes)) this.#inner.send(to, bytes);
  }

  stop(): Promise<void> {
    return this.#inner.stop();
  }
}
