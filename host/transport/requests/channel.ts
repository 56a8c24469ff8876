/** The state that the requesting and the responding side share: the way to the peers, and the memory budget. */

import { repeat } from "../../base/runtime.js";
import type { NodeId, Transport } from "../../traits/transport.js";
import { Download } from "./download.js";
import { type Endpoint, encodePacket, PACKET_HEADER_BYTES, type Packet } from "./format.js";
import { BASE_BYTES, Window } from "./window.js";

/** The longest payload of a request or a response, in bytes. */
export const MAX_PAYLOAD_BYTES = 32 << 20;
/** The limit on all payloads that are being received, handled, or kept for their receivers. */
const MAX_BUFFERED_BYTES = 4 * MAX_PAYLOAD_BYTES;
/** The maximum size of a packet, even over TCP, because Raft's messages have to wait behind it. */
const MAX_PACKET_BYTES = 64 << 10;
/** The size of the fragments of a longer payload. On a slow link, they show progress, and let heartbeats pass. */
const FRAGMENT_BYTES = 16 << 10;
/** The limits on one download's fragments in flight. Datagrams must fit into a socket's buffer. */
const MAX_DOWNLOAD_BYTES = 2 << 20;
const MAX_DOWNLOAD_DATAGRAMS = 16;
/** The share of a send queue that fragments may fill. The rest is for Raft's messages. */
const QUEUE_SHARE = 3 / 4;
/** The ms between offers of a payload that is not being fetched. */
const OFFER_MS = 500;
const DEFAULT_ELECTION_TIMEOUT = 1000;
const STALL_TIMEOUTS = 5;

export const EMPTY = new Uint8Array(0);

/** The windows by peer. Groups on one transport share its queues, and so its windows. */
const WINDOWS = new WeakMap<object, Map<NodeId, Window>>();

export interface ChannelOptions extends Endpoint {
  readonly transport: Pick<Transport, "send" | "maxMessageBytes" | "queueLimits">;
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

  /**
   * Sends a payload's first fragment. If it has more, offers of this type follow, in case the first is lost.
   * @returns a function that stops the offers
   */
  begin(outgoing: Outgoing, offerType: number): (() => void) | undefined {
    const { fragmentBytes, payload } = outgoing;
    this.sendFragment(outgoing, 0);
    if (payload.length <= fragmentBytes) return undefined;
    return repeat(this.runtime, OFFER_MS, () => this.sendFragment({ ...outgoing, type: offerType }, payload.length));
  }

  /** Asks the sender of `first` for another fragment. */
  fetch(type: number, { peer, requestId, total }: Packet, offset: number): void {
    this.#send({ type, code: 0, peer, requestId, total, offset, fragment: EMPTY });
  }

  /**
   * Fetches the rest of the payload that begins with `first`.
   * @param isUrgent whether it is a request, or an application's deadline depends on it
   */
  download(type: number, first: Packet, isUrgent: boolean, ended: (payload: Uint8Array | undefined) => void): Download {
    const { electionTimeout = DEFAULT_ELECTION_TIMEOUT, now = () => performance.now() } = this.#options;
    const hasDatagrams = this.fragmentBytes + PACKET_HEADER_BYTES < MAX_PACKET_BYTES;
    const datagramBytes = Math.min(BASE_BYTES, MAX_DOWNLOAD_DATAGRAMS * first.fragment.length);
    return new Download(first, {
      runtime: this.runtime,
      now,
      electionTimeout,
      stallMs: this.stallMs,
      window: this.#windowOf(first.peer, now(), hasDatagrams),
      isUrgent,
      maxBytes: hasDatagrams ? datagramBytes : MAX_DOWNLOAD_BYTES,
      fetch: (offset) => this.fetch(type, first, offset),
      ended,
    });
  }

  /** A window is forgotten after a pause, because the link may have changed. */
  #windowOf(peer: NodeId, now: number, hasDatagrams: boolean): Window {
    const { maxMessageBytes = Number.POSITIVE_INFINITY, queueLimits } = this.#options.transport;
    const windows = WINDOWS.get(queueLimits ?? this) ?? new Map<NodeId, Window>();
    WINDOWS.set(queueLimits ?? this, windows);
    for (const [each, window] of windows) if (window.isUnusedSince(now - this.stallMs)) windows.delete(each);
    // The peer is assumed to have the same queue. An unknown one has room for a message of the largest size.
    const assumed = hasDatagrams ? Number.POSITIVE_INFINITY : Math.max(BASE_BYTES, maxMessageBytes);
    const { maxQueueBytes, maxQueueMessages = Number.POSITIVE_INFINITY } = queueLimits ?? {};
    const maxBytes = maxQueueBytes === undefined ? assumed : QUEUE_SHARE * maxQueueBytes;
    const window = windows.get(peer) ?? new Window(maxBytes, QUEUE_SHARE * maxQueueMessages);
    windows.set(peer, window);
    return window;
  }

  #send(packet: Packet): void {
    this.#options.transport.send(packet.peer, encodePacket(this.#options, packet));
  }
}

/** Whether a packet can begin a payload. */
export function isFirst({ fragment, offset, total }: Packet): boolean {
  return offset === 0 && (fragment.length > 0 || total === 0);
}
