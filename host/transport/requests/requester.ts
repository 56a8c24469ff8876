/** The requesting side of peer requests: the calls in flight, each with its deadline. */

import type { NodeId } from "../../traits/transport.js";
import { type Channel, EMPTY, isFirst, MAX_PAYLOAD_BYTES, type Outgoing } from "./channel.js";
import type { Download } from "./download.js";
import { type Packet, PacketType, PROBE_KIND, RequestKind, ResponseStatus } from "./format.js";

const MAX_CALLS = 4096;
/** The ms of silence that end an application's request without `timeout`. */
const APPLICATION_SILENCE_MS = 5000;
/** The first request id is drawn below this, which leaves as much room above it. */
const MAX_FIRST_ID = 2 ** 52;

export interface RequestOptions {
  /**
   * ms until the whole response must have arrived. Without it, a transfer may take as long as it advances, and the
   * request ends after a silence of 5,000 ms.
   */
  readonly timeout?: number;
  readonly signal?: AbortSignal;
  /**
   * The ms of silence after which a request without `timeout` ends.
   * @internal
   */
  readonly idleTimeout?: number;
  /**
   * The ms of silence after which the peer is asked whether it has the request. A lost one thus ends early, and can be
   * sent again, while a slow one goes on.
   * @internal
   */
  readonly probeInterval?: number;
}

export type PeerRequestFailure = "timeout" | "aborted" | "closed" | "unsupported" | "busy" | "too-large" | "failed";

/** A request got no usable response. Except with the reason "unsupported", its handler may have run. */
export class PeerRequestError extends Error {
  override readonly name = "PeerRequestError";
  constructor(
    readonly reason: PeerRequestFailure,
    message: string,
  ) {
    super(message);
  }
}

/** The peer responds, but a probe has shown that the request or its response was lost. */
export class LostRequestError extends PeerRequestError {}

interface Call {
  readonly request: Outgoing;
  readonly options: RequestOptions;
  readonly resolve: (response: Uint8Array) => void;
  readonly reject: (error: PeerRequestError) => void;
  readonly abort: () => void;
  cancelTimer: (() => void) | undefined;
  stopOffers: (() => void) | undefined;
  hasProbed: boolean;
  download: Download | undefined;
}

export class Requester {
  readonly #channel: Channel;
  readonly #calls = new Map<number, Call>();
  /** The next request id. The first is random, so that a late response to an earlier process matches no call. */
  #nextId: number | undefined;
  #isClosed = false;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  request(peer: NodeId, kind: number, payload: Uint8Array, options: RequestOptions): Promise<Uint8Array> {
    const { signal } = options;
    const error = this.#error(payload, signal);
    if (error !== undefined) return Promise.reject(error);
    const { runtime } = this.#channel;
    const fragmentBytes = this.#channel.fragmentBytesOf(payload);
    const requestId = this.#nextId ?? Math.floor(runtime.random() * MAX_FIRST_ID);
    this.#nextId = requestId + 1;
    const request = { type: PacketType.REQUEST, code: kind, peer, requestId, payload, fragmentBytes };
    return new Promise((resolve, reject) => {
      const abort = () => this.#fail(call, "aborted", "the request was aborted");
      const call: Call = {
        request,
        options,
        resolve,
        reject,
        abort,
        cancelTimer: undefined,
        stopOffers: undefined,
        hasProbed: false,
        download: undefined,
      };
      this.#wait(call, 0);
      signal?.addEventListener("abort", abort);
      this.#calls.set(requestId, call);
      call.stopOffers = this.#channel.begin(request, PacketType.OFFER_REQUEST);
    });
  }

  /** Takes a RESPONSE, an OFFER_RESPONSE or a FETCH_REQUEST. */
  receive(packet: Packet): void {
    const call = this.#calls.get(packet.requestId);
    if (call?.request.peer !== packet.peer) return;
    // Offers and their fetches are no progress, or a link that loses all large packets would keep the call for ever.
    if (packet.type === PacketType.OFFER_RESPONSE) {
      if (call.download === undefined) this.#channel.fetch(PacketType.FETCH_RESPONSE, packet, 0);
      return;
    }
    if (packet.type === PacketType.FETCH_REQUEST) {
      if (packet.offset < call.request.payload.length) this.#channel.sendFragment(call.request, packet.offset);
      if (packet.offset === 0) return;
      call.stopOffers?.();
    } else if (call.download !== undefined) call.download.add(packet);
    else if (packet.code !== ResponseStatus.OK) this.#refused(call, packet);
    else if (isFirst(packet)) this.#beginResponse(call, packet);
    if (call.options.timeout === undefined && this.#calls.has(packet.requestId)) this.#wait(call, 0);
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls.values()) this.#fail(call, "closed", "the node has stopped");
  }

  /** Sets a call's timer to its next probe, or to its deadline, of which `elapsed` ms have passed. */
  #wait(call: Call, elapsed: number): void {
    const { options, request } = call;
    const silence = request.code >= RequestKind.APPLICATION ? APPLICATION_SILENCE_MS : this.#channel.stallMs;
    const limit = options.timeout ?? options.idleTimeout ?? silence;
    const next = Math.min(limit, elapsed + (options.probeInterval ?? limit));
    call.cancelTimer?.();
    call.cancelTimer = this.#channel.runtime.after(next - elapsed, () => {
      if (next < limit) {
        // A download has probes of its own.
        if (call.download === undefined) this.#probe(call);
        call.hasProbed = true;
        this.#wait(call, next);
      } else this.#fail(call, "timeout", `node ${request.peer} did not respond within ${limit} ms`);
    });
  }

  #probe({ request }: Call): void {
    const probe = { ...request, code: PROBE_KIND, payload: EMPTY };
    this.#channel.sendFragment(probe, 0);
  }

  #error(payload: Uint8Array, signal: AbortSignal | undefined): PeerRequestError | undefined {
    if (this.#isClosed) return new PeerRequestError("closed", "the node has stopped");
    if (signal?.aborted === true) return new PeerRequestError("aborted", "the request was aborted");
    if (this.#calls.size >= MAX_CALLS) return new PeerRequestError("busy", `${MAX_CALLS} requests are in flight`);
    if (payload.length <= MAX_PAYLOAD_BYTES) return undefined;
    const message = `the request has ${payload.length} bytes, and the limit is ${MAX_PAYLOAD_BYTES}: split it`;
    return new PeerRequestError("too-large", message);
  }

  #beginResponse(call: Call, first: Packet): void {
    const { fragment, peer, total } = first;
    if (fragment.length === total) {
      this.#end(call);
      call.resolve(new Uint8Array(fragment));
    } else if (total > MAX_PAYLOAD_BYTES) this.#fail(call, "too-large", `node ${peer} responded with ${total} bytes`);
    else if (!this.#channel.reserve(total)) this.#fail(call, "busy", `no room for a response of ${total} bytes`);
    else {
      const isUrgent = call.request.code >= RequestKind.APPLICATION && call.options.timeout !== undefined;
      call.download = this.#channel.download(PacketType.FETCH_RESPONSE, first, isUrgent, (response) => {
        if (response === undefined) return this.#fail(call, "timeout", `node ${peer} stopped sending its response`);
        this.#channel.fetch(PacketType.FETCH_RESPONSE, first, total);
        this.#end(call);
        call.resolve(response);
      });
    }
  }

  #refused(call: Call, { code, fragment, peer }: Packet): void {
    const what = `a request of kind ${call.request.code}`;
    if (code === ResponseStatus.UNSUPPORTED && call.hasProbed) {
      this.#end(call);
      call.reject(new LostRequestError("timeout", `${what} to node ${peer}, or its response, was lost`));
    } else if (code === ResponseStatus.UNSUPPORTED)
      this.#fail(call, "unsupported", `node ${peer} cannot handle ${what}`);
    else if (code === ResponseStatus.BUSY) this.#fail(call, "busy", `node ${peer} has no room for ${what}`);
    else if (code === ResponseStatus.TOO_LARGE)
      this.#fail(call, "too-large", `${what}, or its response, is too large for node ${peer}`);
    else this.#fail(call, "failed", `node ${peer}: ${new TextDecoder().decode(fragment)}`);
  }

  #fail(call: Call, reason: PeerRequestFailure, message: string): void {
    this.#end(call);
    call.reject(new PeerRequestError(reason, message));
  }

  #end({ abort, cancelTimer, download, options, request, stopOffers }: Call): void {
    this.#calls.delete(request.requestId);
    stopOffers?.();
    cancelTimer?.();
    options.signal?.removeEventListener("abort", abort);
    download?.cancel();
    this.#channel.release(download?.bytes ?? 0);
  }
}
