/**
 * The network between running nodes in real time: links that can be cut in one or both directions and lose messages,
 * and the nodes' current addresses. It works above the transports, so it is the same for all of them.
 *
 * Fault model. A cut link loses everything that is sent over it, and everything sent earlier that has not been
 * delivered yet. A lossy link loses each message with the same probability. Delay, order and repetition are those of
 * the underlying transport.
 */

import { Header } from "../../host/core/abi.js";
import type { NodeId, Transport, TransportEvents } from "../../host/traits/transport.js";

/** All links between the nodes of a cluster. */
export class Links {
  /** Messages that were delivered, and messages that were lost on purpose. */
  readonly counts = { carried: 0, lost: 0 };
  readonly #cut = new Set<string>();
  readonly #random: () => number;
  #loss = 0;

  /** @param random draws which messages are lost: a number in [0, 1) */
  constructor(random: () => number = Math.random) {
    this.#random = random;
  }

  /** The share of messages that every link loses, from 0 to 1. */
  get loss(): number {
    return this.#loss;
  }
  set loss(share: number) {
    if (!(share >= 0 && share <= 1)) throw new RangeError(`a share of ${share} is lost: give a number from 0 to 1`);
    this.#loss = share;
  }

  /** Cuts the link from one node to another, in this direction. */
  cut(from: NodeId, to: NodeId): void {
    this.#cut.add(key(from, to));
  }

  /** Cuts some nodes off from all others, in both directions; among themselves they still communicate. */
  isolate(some: readonly NodeId[], all: readonly NodeId[]): void {
    for (const one of some) {
      for (const other of all) {
        if (some.includes(other)) continue;
        this.cut(one, other);
        this.cut(other, one);
      }
    }
  }

  /** Makes every link work again; random losses continue. */
  heal(): void {
    this.#cut.clear();
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cut.has(key(from, to));
  }

  /** Whether a message that is sent now gets onto its link. */
  takes(from: NodeId, to: NodeId): boolean {
    const lost = this.isCut(from, to) || (this.#loss > 0 && this.#random() < this.#loss);
    if (lost) this.counts.lost++;
    return !lost;
  }

  /** Whether a message that has arrived is delivered. */
  hands(from: NodeId, to: NodeId): boolean {
    const lost = this.isCut(from, to);
    this.counts[lost ? "lost" : "carried"]++;
    return !lost;
  }
}

function key(from: NodeId, to: NodeId): string {
  return `${from}>${to}`;
}

/**
 * The current addresses of the nodes. Members are listed under names, "node:3", because a port is known only once the
 * system has chosen it, and changes after a restart.
 */
export class Directory {
  readonly #addresses = new Map<NodeId, string>();
  readonly #listeners = new Set<(id: NodeId, address: string) => void>();

  addressOf(id: NodeId): string | undefined {
    return this.#addresses.get(id);
  }

  /** Sets a new address for a node. */
  announce(id: NodeId, address: string): void {
    this.#addresses.set(id, address);
    for (const listener of this.#listeners) listener(id, address);
  }

  /**
   * Calls back with every new address.
   * @returns a function that ends this
   */
  listen(listener: (id: NodeId, address: string) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** A member's address in the log, which is its name in the directory. */
export function nameOf(id: NodeId): string {
  return `node:${id}`;
}

/** A transport that sends messages over links, and finds its peers in a directory. */
export class LinkedTransport implements Transport {
  readonly #id: NodeId;
  readonly #inner: Transport;
  readonly #links: Links;
  readonly #directory: Directory;
  readonly #address: () => string;
  readonly #peers = new Set<NodeId>();
  #unlisten: () => void = () => undefined;
  #silent = false;

  /** @param address the address of the underlying transport, once it has started */
  constructor(id: NodeId, inner: Transport, address: () => string, links: Links, directory: Directory) {
    this.#id = id;
    this.#inner = inner;
    this.#address = address;
    this.#links = links;
    this.#directory = directory;
  }

  async start(events: TransportEvents): Promise<void> {
    this.#unlisten = this.#directory.listen((peer, address) => {
      if (this.#peers.has(peer)) this.#inner.addPeer(peer, address);
    });
    await this.#inner.start({
      message: (bytes) => {
        if (!this.#silent && this.#links.hands(senderOf(bytes), this.#id)) events.message(bytes);
      },
      unreachable: (peer, reason) => {
        if (!this.#silent) events.unreachable(peer, reason);
      },
    });
    this.#directory.announce(this.#id, this.#address());
  }

  addPeer(peer: NodeId): void {
    this.#peers.add(peer);
    const address = this.#directory.addressOf(peer);
    if (address !== undefined) this.#inner.addPeer(peer, address);
  }

  removePeer(peer: NodeId): void {
    this.#peers.delete(peer);
    this.#inner.removePeer(peer);
  }

  send(to: NodeId, bytes: Uint8Array): void {
    if (!this.#silent && this.#links.takes(this.#id, to)) this.#inner.send(to, bytes);
  }

  /** Silences the transport of a crashed node: it neither sends nor receives any more. */
  silence(): void {
    this.#silent = true;
  }

  stop(): Promise<void> {
    this.#unlisten();
    return this.#inner.stop();
  }
}

/** The sender of a message. The core checks the rest; a transport delivers nothing shorter than a header. */
function senderOf(bytes: Uint8Array): NodeId {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(Header.from, true);
}
