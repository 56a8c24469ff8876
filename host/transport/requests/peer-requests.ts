/**
 * Peer requests: requests and responses between members, next to Raft's messages on any transport, and so under its TLS or its key.
 *
 * They have the guarantees of the transport. A request or its response may be lost, which ends in a timeout; the caller decides whether
 * to try again. A request may arrive twice, so handlers must be idempotent. A payload arrives in its full length or not
 * at all, but see download.ts for long responses. A peer of a release without peer requests ignores them.
 *
 * They need no running core: the transport must be started, know the peer, and pass its messages to {@link PeerRequests.receive}.
 */

import { warnOfUnknownOptions } from "../../base/warning.js";
import type { NodeId } from "../../traits/transport.js";
import { Channel, type ChannelOptions } from "./channel.js";
import { decodePacket, type Endpoint, isPacket, PacketType } from "./format.js";
import { Requester, type RequestOptions } from "./requester.js";
import { type RequestHandler, Responder } from "./responder.js";

export { MAX_PAYLOAD_BYTES } from "./channel.js";
export { RequestKind } from "./format.js";
export { PeerRequestError, type PeerRequestFailure, type RequestOptions } from "./requester.js";
export type { RequestHandler } from "./responder.js";

const FOR_RESPONDER: readonly number[] = [PacketType.REQUEST, PacketType.OFFER_REQUEST, PacketType.FETCH_RESPONSE];
const FOR_REQUESTER: readonly number[] = [PacketType.RESPONSE, PacketType.OFFER_RESPONSE, PacketType.FETCH_REQUEST];

/**
 * @example
 * node.requests.handle(RequestKind.APPLICATION, (request) => request.toReversed());
 * const response = await node.requests.request(2, RequestKind.APPLICATION, Uint8Array.of(1, 2, 3));
 */
export class PeerRequests {
  readonly #own: Endpoint;
  readonly #channel: Channel;
  readonly #requester: Requester;
  readonly #responder: Responder;
  #isClosed = false;

  constructor(options: ChannelOptions) {
    this.#own = options;
    this.#channel = new Channel(options);
    this.#requester = new Requester(this.#channel);
    this.#responder = new Responder(this.#channel);
  }

  /** The longest payload that travels in one packet, in bytes. A longer one costs further round trips. */
  get fragmentBytes(): number {
    return this.#channel.fragmentBytes;
  }

  /**
   * Sends a request, once. The payload must not change until the promise settles.
   * @param kind a {@link RequestKind}
   * @throws {PeerRequestError}
   */
  request(peer: NodeId, kind: number, payload: Uint8Array, options: RequestOptions = {}): Promise<Uint8Array> {
    warnOfUnknownOptions("request", options, ["timeout", "signal", "idleTimeout", "probeInterval"]);
    return this.#requester.request(peer, kind, payload, options);
  }

  /** Sets the handler of a kind. Any node that the transport accepts may ask, member or not. */
  handle(kind: number, handler: RequestHandler): void {
    this.#responder.handle(kind, handler);
  }

  /**
   * Takes a message of the transport.
   * @returns false if it is not part of a peer request, but for the core
   */
  receive(message: Uint8Array): boolean {
    if (!isPacket(message)) return false;
    const packet = this.#isClosed ? undefined : decodePacket(this.#own, message);
    if (packet === undefined) return true;
    if (FOR_RESPONDER.includes(packet.type)) this.#responder.receive(packet);
    else if (FOR_REQUESTER.includes(packet.type)) this.#requester.receive(packet);
    return true;
  }

  /** Rejects the requests in flight, and ends all timers. */
  close(): void {
    this.#isClosed = true;
    this.#requester.close();
    this.#responder.close();
  }
}
