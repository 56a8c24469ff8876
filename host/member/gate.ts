/** A member's transport. It passes no Raft messages until it is opened, in either direction. Peer requests always pass. */

import { Header, MessageKind } from "../core/abi.js";
import type { MemberInfo } from "../core/configuration.js";
import type { Runtime } from "../node/runtime.js";
import type { NodeId, Transport, TransportEvents } from "../traits/transport.js";
import { isPacket } from "../transport/requests/format.js";
import { AddressBook } from "./address-book.js";

export interface GateListener {
  unreachable(peer: NodeId, reason: string | undefined): void;
  /** The configuration has a new peer. */
  added(): void;
  /** The closed gate has dropped a Raft message of this peer. */
  dropped(peer: NodeId): void;
  /** Whether the open gate passes this member's requests for votes. */
  mayCampaign(): boolean;
}

export class GatedTransport implements Transport {
  isOpen = false;
  listener: GateListener | undefined;
  readonly addresses: AddressBook;
  readonly #inner: Transport;

  /** @param given the members with the addresses of the operator's present settings */
  constructor(inner: Transport, runtime: Pick<Runtime, "after">, given: readonly MemberInfo[]) {
    this.#inner = inner;
    this.addresses = new AddressBook(inner, runtime, given);
  }

  get maxMessageBytes(): number {
    return this.#inner.maxMessageBytes ?? Number.POSITIVE_INFINITY;
  }

  get commandHold(): Promise<void> | undefined {
    return this.#inner.commandHold;
  }

  connectedPeers(): readonly NodeId[] | undefined {
    return this.#inner.connectedPeers?.();
  }

  start(events: TransportEvents): Promise<void> {
    return this.#inner.start({
      message: (bytes) => {
        if (this.isOpen || isPacket(bytes)) events.message(bytes);
        else if (bytes.length >= Header.size)
          this.listener?.dropped(new DataView(bytes.buffer, bytes.byteOffset).getUint32(Header.from, true));
      },
      unreachable: (peer, reason) => {
        this.addresses.unreachable(peer);
        this.listener?.unreachable(peer, reason);
        events.unreachable(peer, reason);
      },
    });
  }

  addPeer(peer: NodeId, address: string): void {
    this.addresses.add(peer, address);
    this.listener?.added();
  }

  removePeer(peer: NodeId): void {
    this.addresses.remove(peer);
  }

  send(to: NodeId, bytes: Uint8Array, mayWait?: boolean): void {
    if (bytes[Header.kind] === MessageKind.VOTE_REQUEST && this.listener?.mayCampaign() === false) return;
    if (this.isOpen || isPacket(bytes)) this.#inner.send(to, bytes, mayWait);
  }

  stop(): Promise<void> {
    this.addresses.stop();
    return this.#inner.stop();
  }
}
