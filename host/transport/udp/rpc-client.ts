/**
 * Sends requests to boards, and repeats each unchanged until it has its response: a board carries it out once, and gives the
 * same response each time. There is one request at a time on a lane, so a board needs to remember only the newest.
 * Requests without a free lane wait in order.
 */

import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  RPC_LANES,
  type RpcKind,
  type RpcRequest,
  type RpcResponse,
  RpcStatus,
} from "./rpc-format.js";

/** ms after which a request is repeated: enough for a few commits on flash and a Wi-Fi round trip. */
const REPEAT_MS = 150;
/** Requests that may wait for a lane of one board: more than it handles within a request's time. */
const MAX_WAITING = 128;
/** ms that a request to a leader which has been replaced may still take: that node may know the outcome. */
const GRACE_MS = 500;
const MAX_NUMBER = 0xffffffff;

export interface RpcClientOptions {
  readonly id: number;
  readonly cluster: bigint;
  /** Sends a datagram's message, or drops it. */
  readonly send: (to: number, message: Uint8Array) => void;
  /** This run's number: higher than in all earlier runs of this node, as far as the host can tell. */
  readonly incarnation: number;
}

export interface RequestOptions {
  readonly to: number;
  readonly kind: RpcKind;
  readonly term: number;
  readonly payload?: Uint8Array;
  /** ms to wait for a response. */
  readonly timeout: number;
}

/** The outcome of a request, and how often it was sent. */
export type RequestOutcome =
  | { readonly kind: "responded"; readonly response: RpcResponse; readonly sent: number }
  /** Nothing was sent, because too many requests wait. */
  | { readonly kind: "busy" }
  /** No response in time. */
  | { readonly kind: "silent"; readonly sent: number };

interface InFlight {
  readonly options: RequestOptions;
  readonly settle: (outcome: RequestOutcome) => void;
  /** The lane on which the request is sent; -1 while it waits for one. */
  lane: number;
  incarnation: number;
  number: number;
  sent: number;
  timer: NodeJS.Timeout;
  repeat: NodeJS.Timeout | undefined;
}

export class RpcClient {
  readonly #options: RpcClientOptions;
  readonly #requests = new Set<InFlight>();
  #incarnation: number;
  #number = 0;
  #serve: ((request: RpcRequest) => void) | undefined;

  constructor(options: RpcClientOptions) {
    this.#options = options;
    this.#incarnation = options.incarnation;
  }

  /** Sets the function that gets the requests of others. It responds by {@link send}. */
  onRequest(serve: (request: RpcRequest) => void): void {
    this.#serve = serve;
  }

  send(to: number, message: Uint8Array): void {
    this.#options.send(to, message);
  }

  /** Sends a request to a board, and repeats it until the response or the timeout. Never rejects. */
  request(options: RequestOptions): Promise<RequestOutcome> {
    const others = [...this.#requests].filter(({ options: { to } }) => to === options.to).length;
    if (others >= RPC_LANES + MAX_WAITING) return Promise.resolve({ kind: "busy" });
    return new Promise((resolve) => {
      const request: InFlight = {
        options,
        settle: (outcome) => {
          this.#end(request);
          resolve(outcome);
        },
        lane: -1,
        incarnation: 0,
        number: 0,
        sent: 0,
        repeat: undefined,
        timer: setTimeout(() => request.settle({ kind: "silent", sent: request.sent }), options.timeout),
      };
      this.#requests.add(request);
      this.#begin(request);
    });
  }

  /** Takes a message for which {@link isRpc} is true. */
  received(message: Uint8Array): void {
    const response = decodeResponse(message);
    if (response === undefined) {
      const request = decodeRequest(message);
      if (request !== undefined) this.#serve?.(request);
      return;
    }
    for (const request of this.#requests) {
      const isIts =
        request.options.to === response.from && request.lane === response.lane && request.number === response.number;
      if (!isIts || request.options.kind !== response.kind || request.incarnation !== response.incarnation) continue;
      if (response.status === RpcStatus.OLD_INCARNATION) this.#renew(request, response.index);
      else request.settle({ kind: "responded", response, sent: request.sent });
      return;
    }
  }

  /** Call this when another leader is known, so that requests to earlier ones do not wait much longer. */
  leaderChanged(term: number): void {
    for (const request of this.#requests) {
      if (request.options.term === 0 || request.options.term >= term) continue;
      clearTimeout(request.timer);
      request.timer = setTimeout(() => request.settle({ kind: "silent", sent: request.sent }), GRACE_MS);
    }
  }

  /** Ends all pending requests as unanswered. */
  close(): void {
    for (const request of [...this.#requests]) request.settle({ kind: "silent", sent: request.sent });
  }

  /** Uses a free lane of the board; if there is none, the request waits. */
  #begin(request: InFlight): void {
    const taken = new Set(
      [...this.#requests].filter(({ options }) => options.to === request.options.to).map(({ lane }) => lane),
    );
    let lane = 0;
    while (taken.has(lane)) lane += 1;
    if (lane >= RPC_LANES) return;
    request.lane = lane;
    if (this.#number === MAX_NUMBER) {
      this.#incarnation += 1;
      this.#number = 0;
    }
    request.incarnation = this.#incarnation;
    request.number = ++this.#number;
    request.repeat = setInterval(() => this.#send(request), REPEAT_MS);
    this.#send(request);
  }

  #send(request: InFlight): void {
    const { id: from, cluster, send } = this.#options;
    const { kind, payload = new Uint8Array(0), term, to } = request.options;
    const { lane, incarnation, number } = request;
    request.sent += 1;
    send(to, encodeRequest({ kind, cluster, from, to, term, incarnation, lane, number, payload }));
  }

  /** The clock was set back between two runs of this node. The board has not carried out this request yet, so it is
   * sent again with an incarnation above the one that the board reported. Other pending requests keep theirs, because
   * they may have been carried out. */
  #renew(request: InFlight, known: number): void {
    this.#incarnation = Math.max(this.#incarnation, known + 1);
    request.incarnation = this.#incarnation;
    this.#send(request);
  }

  #end(request: InFlight): void {
    clearTimeout(request.timer);
    clearInterval(request.repeat);
    this.#requests.delete(request);
    if (request.lane < 0) return;
    for (const next of this.#requests) {
      if (next.lane >= 0 || next.options.to !== request.options.to) continue;
      this.#begin(next);
      return;
    }
  }
}
