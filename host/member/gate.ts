/** A member's transport. The member's phase (lifecycle.ts) decides whether Raft messages pass. Peer requests always pass. */

import { Header, MessageKind, VoteRequest } from "../core/abi.js";
import type { MemberInfo } from "../core/configuration.js";
import type { Runtime } from "../node/runtime.js";
import type { NodeId, Transport, TransportEvents } from "../traits/transport.js";
import { isPacket } from "../transport/requests/format.js";
import { AddressBook } from "./address-book.js";

export type GateMode = "closed" | "inward" | "open";

export interface GateListener {
  mode(): GateMode;
  unreachable(peer: NodeId, reason: string | undefined): void;
  /** Called when the configuration has a new peer. */
  added(): void;
  /** Called when the closed gate has dropped a Raft message of this peer. */
  dropped(peer: NodeId): void;
  /** The index that a candidate's log must reach. The gate drops vote requests of shorter logs, in either direction. */
  minLeaderIndex(): number;
}

export class GatedTransport implements Transport {
  /** While true, no Raft message comes in, even through an open gate, until the configuration has a peer. */
  isAlone = false;
  listener: GateListener | undefined;
  readonly addresses: AddressBook;
  readonly #inner: Transport;
  #hasSentRaft = false;

  /** `given` has the members with the addresses of the operator's present settings. */
  constructor(inner: Transport, runtime: Pick<Runtime, "after">, given: readonly MemberInfo[]) {
    this.#inner = inner;
    this.addresses = new AddressBook(inner, runtime, given);
  }

  get isOpen(): boolean {
    return this.listener?.mode() === "open";
  }

  get hasSentRaft(): boolean {
    return this.#hasSentRaft;
  }

  get maxMessageBytes(): number {
    return this.#inner.maxMessageBytes ?? Number.POSITIVE_INFINITY;
  }

  get queueLimits(): Transport["queueLimits"] {
    return this.#inner.queueLimits;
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
        if (isPacket(bytes)) return events.message(bytes);
        if (this.isAlone || this.#isFromUnfitCandidate(bytes)) return;
        if ((this.listener?.mode() ?? "closed") !== "closed") events.message(bytes);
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
    this.isAlone = false;
    this.addresses.add(peer, address);
    this.listener?.added();
  }

  removePeer(peer: NodeId): void {
    this.addresses.remove(peer);
  }

  send(to: NodeId, bytes: Uint8Array, mayWait?: boolean): void {
    if (!isPacket(bytes)) {
      if (!this.isOpen || this.#isFromUnfitCandidate(bytes)) return;
      this.#hasSentRaft = true;
    }
    this.#inner.send(to, bytes, mayWait);
  }

  stop(): Promise<void> {
    this.addresses.stop();
    return this.#inner.stop();
  }

  #isFromUnfitCandidate(bytes: Uint8Array): boolean {
    if (bytes[Header.kind] !== MessageKind.VOTE_REQUEST || bytes.length < Header.size + VoteRequest.size) return false;
    const lastIndex = new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(
      Header.size + VoteRequest.lastIndex,
      true,
    );
    return lastIndex < (this.listener?.minLeaderIndex() ?? 0);
  }
}
