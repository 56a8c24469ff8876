/** The responding side of peer requests: the handlers, and the requests that are being received, handled or answered. */

import { isError } from "../../base/realms.js";
import type { NodeId } from "../../traits/transport.js";
import { type Channel, EMPTY, isFirst, MAX_PAYLOAD_BYTES, type Outgoing } from "./channel.js";
import type { Download } from "./download.js";
import { type Packet, PacketType, PROBE_KIND, ResponseStatus } from "./format.js";

const MAX_CONTEXTS = 4096;

/**
 * A handler of peer requests. It may keep the request, and must not change the response after returning it. An error
 * reaches the requester as text.
 */
export type RequestHandler = (request: Uint8Array, from: NodeId) => Uint8Array | Promise<Uint8Array>;

/** A request from its first fragment until its response is sent. */
interface RequestContext {
  readonly key: string;
  readonly peer: NodeId;
  readonly requestId: number;
  /** The request's share of the memory budget, in bytes. */
  reserved: number;
  download?: Download | undefined;
  /** A response of several fragments, which is kept until it has been fetched. */
  response?: Outgoing;
  cancelExpiry?: () => void;
  stopOffers?: (() => void) | undefined;
}

export class Responder {
  readonly #channel: Channel;
  readonly #handlers = new Map<number, RequestHandler>();
  readonly #contexts = new Map<string, RequestContext>();

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  handle(kind: number, handler: RequestHandler): void {
    if (this.#handlers.has(kind)) throw new Error(`requests of kind ${kind} already have a handler`);
    this.#handlers.set(kind, handler);
  }

  /** Takes a REQUEST, an OFFER_REQUEST or a FETCH_RESPONSE. */
  receive(packet: Packet): void {
    const key = `${packet.peer}/${packet.requestId}`;
    const context = this.#contexts.get(key);
    if (packet.type === PacketType.FETCH_RESPONSE) {
      // A requester may send an empty fetch after a repeated probe.
      if (context?.response === undefined || packet.total === 0) return;
      if (packet.offset < context.response.payload.length) this.#serve(context, context.response, packet.offset);
      else this.#end(context);
    } else if (packet.type === PacketType.OFFER_REQUEST) {
      if (context === undefined) this.#channel.fetch(PacketType.FETCH_REQUEST, packet, 0);
    } else if (packet.code === PROBE_KIND && context?.response !== undefined) {
      this.#channel.sendFragment(this.#response(context, ResponseStatus.UNSUPPORTED, EMPTY), 0);
    } else if (context !== undefined) context.download?.add(packet);
    else if (isFirst(packet)) this.#begin(key, packet);
  }

  close(): void {
    for (const context of this.#contexts.values()) this.#end(context);
  }

  #begin(key: string, first: Packet): void {
    const { code, fragment, peer, requestId, total } = first;
    const context: RequestContext = { key, peer, requestId, reserved: 0 };
    const handler = this.#handlers.get(code);
    if (handler === undefined) this.#finish(context, ResponseStatus.UNSUPPORTED);
    else if (total > MAX_PAYLOAD_BYTES) this.#finish(context, ResponseStatus.TOO_LARGE);
    else if (this.#contexts.size >= MAX_CONTEXTS || !this.#reserve(context, total)) {
      this.#finish(context, ResponseStatus.BUSY);
    } else {
      this.#contexts.set(key, context);
      if (fragment.length === total) void this.#run(context, handler, new Uint8Array(fragment));
      else {
        context.download = this.#channel.download(PacketType.FETCH_REQUEST, first, true, (request) => {
          context.download = undefined;
          if (request === undefined) this.#end(context);
          else void this.#run(context, handler, request);
        });
      }
    }
  }

  async #run(context: RequestContext, handler: RequestHandler, request: Uint8Array): Promise<void> {
    let status: number = ResponseStatus.OK;
    let payload: Uint8Array;
    try {
      payload = await handler(request, context.peer);
    } catch (error) {
      status = ResponseStatus.FAILED;
      const reason = isError(error) ? error.message : String(error);
      payload = new TextEncoder().encode(reason).subarray(0, this.#channel.fragmentBytes);
    }
    if (this.#contexts.get(context.key) !== context) return;
    if (payload.length <= this.#channel.fragmentBytes) this.#finish(context, status, payload);
    else if (payload.length > MAX_PAYLOAD_BYTES) this.#finish(context, ResponseStatus.TOO_LARGE);
    else if (!this.#reserve(context, payload.length)) this.#finish(context, ResponseStatus.BUSY);
    else {
      context.response = this.#response(context, status, payload);
      this.#keep(context);
      context.stopOffers = this.#channel.begin(context.response, PacketType.OFFER_RESPONSE);
    }
  }

  #serve(context: RequestContext, response: Outgoing, offset: number): void {
    if (offset > 0) context.stopOffers?.();
    this.#keep(context);
    this.#channel.sendFragment(response, offset);
  }

  /** Keeps a response until its receiver would have given up. */
  #keep(context: RequestContext): void {
    context.cancelExpiry?.();
    context.cancelExpiry = this.#channel.runtime.after(this.#channel.stallMs, () => this.#end(context));
  }

  /** Sends a response of one packet. */
  #finish(context: RequestContext, status: number, payload: Uint8Array = EMPTY): void {
    this.#end(context);
    this.#channel.sendFragment(this.#response(context, status, payload), 0);
  }

  #response({ peer, requestId }: RequestContext, code: number, payload: Uint8Array): Outgoing {
    const fragmentBytes = this.#channel.fragmentBytesOf(payload);
    return { type: PacketType.RESPONSE, code, peer, requestId, payload, fragmentBytes };
  }

  #reserve(context: RequestContext, bytes: number): boolean {
    if (!this.#channel.reserve(bytes)) return false;
    context.reserved += bytes;
    return true;
  }

  #end(context: RequestContext): void {
    this.#contexts.delete(context.key);
    context.download?.cancel();
    context.cancelExpiry?.();
    context.stopOffers?.();
    this.#channel.release(context.reserved);
  }
}
