/**
 * Forwards a request to another node over HTTP. It distinguishes three outcomes: an answer; no answer, but nothing
 * was sent, so nothing happened; and no answer after something was sent, so the outcome is unknown.
 */

import { request as httpRequest, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { SocketAddress } from "../../transport/address.js";
import { Dialer, DialingAgent } from "../../transport/dialer.js";
import type { SeenAt } from "../../transport/names.js";
import type { CredentialSource } from "../../transport/tls/credentials.js";
import { type Caller, callerHeaders, FORWARDED_HEADER } from "../net/caller.js";
import type { Tracer } from "../tracer.js";

export { FORWARDED_HEADER };

/** How long the forwarding node will wait, in ms. */
export const TIMEOUT_HEADER = "metalraft-timeout";
/** "true" or "false": the `definite` of a refusal. */
export const DEFINITE_HEADER = "metalraft-definite";
/**
 * The client's name for one write, which is then applied once however often it is sent. Other services use this
 * header, too.
 */
export const IDEMPOTENCY_HEADER = "idempotency-key";
/** The prefix of this service's own headers. */
const OWN_HEADERS = "metalraft-";

/**
 * The maximum number of connections to one node; further requests wait for one of them. All are kept for later requests: many writes
 * are answered at once, when the log has been synced, and as many follow.
 */
const MAX_SOCKETS = 256;
/**
 * ms after which an unused connection is closed. The other side closes it later, because a request sent over a
 * connection that is being closed has an unknown outcome.
 */
const IDLE_TIMEOUT_MS = 10_000;
/** The other node must answer before this one gives up, because it knows more about the outcome. */
const ANSWER_MARGIN_MS = 100;

export interface ForwarderOptions {
  /** For nodes that use TLS. */
  readonly credentials?: CredentialSource | undefined;
  /** Follows the requests. */
  readonly tracer?: Tracer | undefined;
  /** Where else to look for the host of a node. */
  readonly seenAt?: SeenAt | undefined;
}

export interface ForwardedRequest {
  readonly method: string;
  /** Path and query as received. */
  readonly target: string;
  readonly body: Uint8Array;
  /** The client's idempotency key, if it gave one. */
  readonly idempotencyKey: string | undefined;
}

const NO_BYTES = new Uint8Array(0);

/** What this node itself wants to know from another one. */
export function question(target: string): ForwardedRequest {
  return { method: "GET", target, body: NO_BYTES, idempotencyKey: undefined };
}

export interface ForwardedResponse {
  readonly status: number;
  /** The headers to forward. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export type Forwarding =
  | { readonly kind: "answer"; readonly response: ForwardedResponse }
  /** Nothing was sent. */
  | { readonly kind: "unreachable"; readonly reason: string }
  /** It was sent, at least in part, and not answered. */
  | { readonly kind: "unknown"; readonly reason: string };

export class Forwarder {
  readonly #dialer: Dialer;
  readonly #agent: DialingAgent;
  readonly #scheme: "http" | "https";
  readonly #tracer: Tracer | undefined;

  /**
   * @param from this node's id
   * @param maxResponseBytes the longest answer that is accepted
   */
  constructor(
    private readonly from: number,
    private readonly maxResponseBytes: number,
    { credentials, seenAt, tracer }: ForwarderOptions = {},
  ) {
    this.#tracer = tracer;
    this.#scheme = credentials === undefined ? "http" : "https";
    this.#dialer = new Dialer(credentials, seenAt);
    this.#agent = new DialingAgent(this.#dialer, {
      keepAlive: true,
      maxSockets: MAX_SOCKETS,
      maxFreeSockets: MAX_SOCKETS,
      timeout: IDLE_TIMEOUT_MS,
    });
  }

  /**
   * Never rejects. `timeout` is in ms.
   * @param caller whose request it is
   * @param watch gets a function that ends the wait for an answer; what it returns is called once that is over
   */
  send(
    to: SocketAddress,
    { method, target, body, idempotencyKey }: ForwardedRequest,
    timeout: number,
    caller: Caller = {},
    watch?: (giveUp: (reason: Error) => void) => () => void,
  ): Promise<Forwarding> {
    return new Promise((resolve) => {
      let sent = false;
      const span = this.#tracer?.forward(this.#scheme, to, method, target);
      const request = httpRequest({
        agent: this.#agent,
        host: to.host,
        port: to.port,
        method,
        path: target,
        headers: {
          // A named property comes first: V8 is slow to extend an object that begins with a spread.
          "content-length": body.length,
          ...callerHeaders(caller),
          [FORWARDED_HEADER]: this.from,
          [TIMEOUT_HEADER]: Math.max(1, Math.floor(timeout - ANSWER_MARGIN_MS)),
          ...(idempotencyKey === undefined ? {} : { [IDEMPOTENCY_HEADER]: idempotencyKey }),
          ...span?.headers,
        },
      });
      let givenUp: Error | undefined;
      const giveUp = (reason: Error) => {
        givenUp = reason;
        if (sent) recall(request.socket);
        request.destroy(reason);
      };
      const timer = setTimeout(() => giveUp(new Error(`no answer within ${Math.ceil(timeout)} ms`)), timeout);
      const unwatch = watch?.(giveUp);
      const settle = (outcome: Forwarding) => {
        clearTimeout(timer);
        unwatch?.();
        span?.end(outcome.kind === "answer" ? outcome.response.status : outcome.reason);
        resolve(outcome);
      };
      const fail = (error: Error) => {
        const reason = `${to.host}:${to.port}: ${(givenUp ?? error).message}`;
        settle({ kind: sent ? "unknown" : "unreachable", reason });
      };
      request.on("socket", (socket) => this.#dialer.whenOpen(socket, () => (sent = true)));
      request.on("error", fail);
      request.on("response", (response) => {
        this.#gather(response).then((gathered) => settle({ kind: "answer", response: gathered }), fail);
      });
      request.end(body);
    });
  }

  /** Closes all connections: call this when no request is under way. */
  close(): void {
    this.#agent.destroy();
    this.#dialer.close();
  }

  /** Without `for await`, which takes long for such short answers. */
  #gather(response: IncomingMessage): Promise<ForwardedResponse> {
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let length = 0;
      response.on("data", (chunk: Buffer) => {
        length += chunk.length;
        chunks.push(chunk);
        if (length > this.maxResponseBytes) {
          response.destroy(new Error(`an answer of more than ${this.maxResponseBytes} bytes`));
        }
      });
      response.on("end", () => {
        if (!response.complete) return;
        const body = Buffer.concat(chunks, length);
        resolve({ status: response.statusCode ?? 0, headers: passedOn(response), body });
      });
      response.on("error", reject);
      response.on("close", () => {
        if (!response.complete) reject(new Error("the answer was cut short"));
      });
    });
  }
}

/**
 * Drops what has not left this machine. On a line that is cut, the system would go on sending it after the connection was closed, and the write
 * would take effect long after its client was told that there was no answer. Sockets of TLS cannot do that.
 */
function recall(socket: Socket | null): void {
  if (socket !== null && !(socket instanceof TLSSocket)) socket.resetAndDestroy();
}

function passedOn({ headers }: IncomingMessage): Record<string, string> {
  const passed: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    const wanted = name.startsWith(OWN_HEADERS) || ["content-type", "etag", "allow", "retry-after"].includes(name);
    if (wanted && typeof value === "string") passed[name] = value;
  }
  return passed;
}
