/** The responding side of peer requests: the handlers, and the requests that are being received, handled or answered. */

import type { NodeId } from "../../traits/transport.js";
import { type Channel, EMPTY, isFirst, MAX_PAYLOAD_BYTES, type Outgoing } from "./channel.js";
import { type Download, STALL_MS } from "./download.js";
import { type Packet, PacketType, ResponseStatus } from "./format.js";

const MAX_EXCHANGES = 4096;

/** Returns the response, and must not change it afterwards. The request is the handler's to keep. An error reaches the requester as text. */
export type RequestHandler = (request: Uint8Array, from: NodeId) => Uint8Array | Promise<Uint8Array>;

/** A request from its first fragment until its response is sent. */
interface Exchange {
  readonly key: string;
  readonly peer: NodeId;
  readonly requestId: number;
  /** Its share of the memory budget. */
  reserved: number;
  download?: Download | undefined;
  /** A response of several fragments, which is kept until it has been fetched. */
  response?: Outgoing;
  cancelExpiry?: () => void;
}

export class Responder {
  readonly #channel: Channel;
  readonly #handlers = new Map<number, RequestHandler>();
  readonly #exchanges = new Map<string, Exchange>();

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  handle(kind: number, handler: RequestHandler): void {
    if (this.#handlers.has(kind)) throw new Error(`requests of kind ${kind} already have a handler`);
    this.#handlers.set(kind, handler);
  }

  /** Takes a REQUEST or a FETCH_RESPONSE. */
  receive(packet: Packet): void {
    const key = `${packet.peer}/${packet.requestId}`;
    const exchange = this.#exchanges.get(key);
    if (packet.type === PacketType.FETCH_RESPONSE) {
      if (exchange?.response === undefined) return;
      if (packet.offset < exchange.response.payload.length) this.#serve(exchange, exchange.response, packet.offset);
      else this.#end(exchange);
    } else if (exchange !== undefined) exchange.download?.add(packet);
    else if (isFirst(packet)) this.#begin(key, packet);
  }

  close(): void {
    for (const exchange of this.#exchanges.values()) this.#end(exchange);
  }

  #begin(key: string, first: Packet): void {
    const { code, fragment, peer, requestId, total } = first;
    const exchange: Exchange = { key, peer, requestId, reserved: 0 };
    const handler = this.#handlers.get(code);
    if (handler === undefined) this.#finish(exchange, ResponseStatus.UNSUPPORTED);
    else if (total > MAX_PAYLOAD_BYTES) this.#finish(exchange, ResponseStatus.TOO_LARGE);
    else if (this.#exchanges.size >= MAX_EXCHANGES || !this.#reserve(exchange, total)) {
      this.#finish(exchange, ResponseStatus.BUSY);
    } else {
      this.#exchanges.set(key, exchange);
      if (fragment.length === total) void this.#run(exchange, handler, new Uint8Array(fragment));
      else {
        exchange.download = this.#channel.download(PacketType.FETCH_REQUEST, first, (request) => {
          exchange.download = undefined;
          if (request === undefined) this.#end(exchange);
          else void this.#run(exchange, handler, request);
        });
      }
    }
  }

  async #run(exchange: Exchange, handler: RequestHandler, request: Uint8Array): Promise<void> {
    let status: number = ResponseStatus.OK;
    let payload: Uint8Array;
    try {
      payload = await handler(request, exchange.peer);
    } catch (error) {
      status = ResponseStatus.FAILED;
      const reason = error instanceof Error ? error.message : String(error);
      payload = new TextEncoder().encode(reason).subarray(0, this.#channel.fragmentBytes);
    }
    if (this.#exchanges.get(exchange.key) !== exchange) return;
    if (payload.length <= this.#channel.fragmentBytes) this.#finish(exchange, status, payload);
    else if (payload.length > MAX_PAYLOAD_BYTES) this.#finish(exchange, ResponseStatus.TOO_LARGE);
    else if (!this.#reserve(exchange, payload.length)) this.#finish(exchange, ResponseStatus.BUSY);
    else {
      exchange.response = this.#response(exchange, status, payload);
      this.#serve(exchange, exchange.response, 0);
    }
  }

  #serve(exchange: Exchange, response: Outgoing, offset: number): void {
    exchange.cancelExpiry?.();
    exchange.cancelExpiry = this.#channel.runtime.after(STALL_MS, () => this.#end(exchange));
    this.#channel.sendFragment(response, offset);
  }

  /** Sends a response of one packet. */
  #finish(exchange: Exchange, status: number, payload: Uint8Array = EMPTY): void {
    this.#end(exchange);
    this.#channel.sendFragment(this.#response(exchange, status, payload), 0);
  }

  #response({ peer, requestId }: Exchange, code: number, payload: Uint8Array): Outgoing {
    return { type: PacketType.RESPONSE, code, peer, requestId, payload, fragmentBytes: this.#channel.fragmentBytes };
  }

  #reserve(exchange: Exchange, bytes: number): boolean {
    if (!this.#channel.reserve(bytes)) return false;
    exchange.reserved += bytes;
    return true;
  }

  #end(exchange: Exchange): void {
    this.#exchanges.delete(exchange.key);
    exchange.download?.cancel();
    exchange.cancelExpiry?.();
    this.#channel.release(exchange.reserved);
  }
}
