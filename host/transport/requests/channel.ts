/** The state that the requesting and the responding side share: the way to the peers, and the memory budget. */

import type { NodeId, Transport } from "../../traits/transport.js";
import { Download } from "./download.js";
import { type Endpoint, encodePacket, PACKET_HEADER_BYTES, type Packet } from "./format.js";

/** The longest payload of a request or a response, in bytes. */
export const MAX_PAYLOAD_BYTES = 32 << 20;
/** The limit on all payloads that are being received, handled, or kept for their receivers. */
const MAX_BUFFERED_BYTES = 4 * MAX_PAYLOAD_BYTES;
/** The maximum size of a packet, even over TCP, because Raft's messages have to wait behind it. */
const MAX_PACKET_BYTES = 64 << 10;
/** The size of the fragments of a longer payload. On a slow link, they show progress, and let heartbeats pass. */
const FRAGMENT_BYTES = 16 << 10;
/** The limits on the fragments in flight. They must leave room in a send queue, or in a datagram socket's buffer. */
const MAX_WINDOW_BYTES = 2 << 20;
const DATAGRAM_WINDOW_BYTES = 192 << 10;
const DATAGRAM_WINDOW_FRAGMENTS = 16;
/** Concurrent transfers share at most this much, which is half of a default send queue. */
const SHARED_WINDOW_BYTES = 8 << 20;
/** The smallest window of an urgent transfer. */
const URGENT_WINDOW_BYTES = 192 << 10;
const DEFAULT_ELECTION_TIMEOUT = 1000;
const STALL_TIMEOUTS = 5;

export const EMPTY = new Uint8Array(0);

export interface ChannelOptions extends Endpoint {
  readonly transport: Pick<Transport, "send" | "maxMessageBytes">;
  /** The only source of timers and randomness. */
  readonly runtime: {
    after(ms: number, task: () => void): () => void;
    random(): number;
  };
  /** A monotonic clock in ms. Default `performance.now`. */
  readonly now?: () => number;
  /** The nodes' election timeout, which limits how long a transfer may delay their heartbeats. Default 1,000 ms. */
  readonly electionTimeout?: number;
}

/** An outgoing request or response. */
export interface Outgoing {
  readonly type: number;
  readonly code: number;
  readonly peer: NodeId;
  readonly requestId: number;
  readonly payload: Uint8Array;
  /** The fragment size. It is fixed for a payload, although the transport's limit may change. */
  readonly fragmentBytes: number;
}

export class Channel {
  readonly #options: ChannelOptions;
  #buffered = 0;

  constructor(options: ChannelOptions) {
    this.#options = options;
  }

  get runtime(): ChannelOptions["runtime"] {
    return this.#options.runtime;
  }

  /** The longest payload that travels in one packet. */
  get fragmentBytes(): number {
    const { maxMessageBytes = MAX_PACKET_BYTES } = this.#options.transport;
    return Math.min(maxMessageBytes, MAX_PACKET_BYTES) - PACKET_HEADER_BYTES;
  }

  /** The ms without progress after which either side gives a transfer up. */
  get stallMs(): number {
    return STALL_TIMEOUTS * Math.max(DEFAULT_ELECTION_TIMEOUT, this.#options.electionTimeout ?? 0);
  }

  /** The size of the fragments in which a payload is sent. */
  fragmentBytesOf({ length }: Uint8Array): number {
    const { fragmentBytes } = this;
    return length <= fragmentBytes ? fragmentBytes : Math.min(fragmentBytes, FRAGMENT_BYTES);
  }

  /**
   * Takes bytes from the budget.
   * @returns whether there was room
   */
  reserve(bytes: number): boolean {
    if (this.#buffered + bytes > MAX_BUFFERED_BYTES) return false;
    this.#buffered += bytes;
    return true;
  }

  release(bytes: number): void {
    this.#buffered -= bytes;
  }

  sendFragment({ type, code, peer, requestId, payload, fragmentBytes }: Outgoing, offset: number): void {
    const fragment = payload.subarray(offset, offset + fragmentBytes);
    this.#send({ type, code, peer, requestId, total: payload.length, offset, fragment });
  }

  /** Asks the sender of `first` for another fragment. */
  fetch(type: number, { peer, requestId, total }: Packet, offset: number): void {
    this.#send({ type, code: 0, peer, requestId, total, offset, fragment: EMPTY });
  }

  /**
   * Fetches the rest of the payload that begins with `first`.
   * @param isUrgent whether an application's deadline may depend on it. It then does not slow down for heartbeats
   */
  download(type: number, first: Packet, isUrgent: boolean, ended: (payload: Uint8Array | undefined) => void): Download {
    const { electionTimeout = DEFAULT_ELECTION_TIMEOUT, now = () => performance.now() } = this.#options;
    const hasDatagrams = this.fragmentBytes + PACKET_HEADER_BYTES < MAX_PACKET_BYTES;
    const datagramWindow = Math.min(DATAGRAM_WINDOW_BYTES, DATAGRAM_WINDOW_FRAGMENTS * first.fragment.length);
    return new Download(first, {
      now,
      electionTimeout,
      stallMs: this.stallMs,
      minWindow: isUrgent ? URGENT_WINDOW_BYTES : 0,
      maxWindow: () => (hasDatagrams ? datagramWindow : this.#windowShare(first.total)),
      after: (ms, task) => this.runtime.after(ms, task),
      fetch: (offset) => this.fetch(type, first, offset),
      ended,
    });
  }

  /** The largest window for a payload of this size, by its part of all reserved bytes. */
  #windowShare(bytes: number): number {
    // A send queue is only known to have room for one message of the largest size.
    const { maxMessageBytes = SHARED_WINDOW_BYTES } = this.#options.transport;
    const share = (Math.min(SHARED_WINDOW_BYTES, maxMessageBytes) * bytes) / this.#buffered;
    return Math.min(MAX_WINDOW_BYTES, Math.max(URGENT_WINDOW_BYTES, share));
  }

  #send(packet: Packet): void {
    this.#options.transport.send(packet.peer, encodePacket(this.#options, packet));
  }
}

/** Whether a packet can begin a payload. */
export function isFirst({ fragment, offset, total }: Packet): boolean {
  return offset === 0 && (fragment.length > 0 || total === 0);
}
