/** The client with which a server calls the HTTP API of other members: its interface, and its form over sockets. */

import { request as httpRequest, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { runAfter } from "../../base/next-tick.js";
import type { MemberOutcome, MemberResponse } from "../../port/cluster/forwarding.js";
import type { SocketAddress } from "../../transport/address.js";
import { Dialer, DialingAgent } from "../../transport/dialer.js";
import type { SeenAt } from "../../transport/names.js";
import type { CredentialSource } from "../../transport/tls/credentials.js";

/**
 * The maximum number of connections to one node; further requests wait for one of them. All are kept for later
 * requests: many writes are answered at once, when the log has been synced, and as many follow.
 */
const MAX_SOCKETS = 256;
/**
 * ms after which an unused connection is closed. The other side closes it later, because a request sent over a
 * connection that is being closed has an unknown outcome.
 */
const IDLE_TIMEOUT_MS = 10_000;

export interface MemberRequest {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  /** The headers, with lower-case names. */
  readonly headers: Readonly<Record<string, string | number>>;
  readonly body: Uint8Array;
  /** The time limit of the request, in ms. */
  readonly timeout: number;
  readonly maxResponseBytes: number;
  /** Receives a function that gives up early. The function that it returns is called when the request has ended. */
  readonly onStart?: ((giveUp: (reason: Error) => void) => () => void) | undefined;
}

export interface MemberClient {
  /** Sends one request, once. Never rejects. The address proves nothing about the server that responds. */
  request(to: SocketAddress, request: MemberRequest): Promise<MemberOutcome>;
  /** Closes all connections. Call it when no request is in flight. */
  close(): void;
}

export class HttpMemberClient implements MemberClient {
  readonly #dialer: Dialer;
  readonly #agent: DialingAgent;

  /**
   * @param credentials for nodes that use TLS
   * @param seenAt further addresses for a member's host name
   */
  constructor(credentials?: CredentialSource, seenAt?: SeenAt) {
    this.#dialer = new Dialer(credentials, seenAt);
    this.#agent = new DialingAgent(this.#dialer, {
      keepAlive: true,
      maxSockets: MAX_SOCKETS,
      maxFreeSockets: MAX_SOCKETS,
      timeout: IDLE_TIMEOUT_MS,
    });
  }

  request(to: SocketAddress, given: MemberRequest): Promise<MemberOutcome> {
    const { body, headers, maxResponseBytes, method, onStart, target, timeout } = given;
    const problem = this.#dialer.checkHttp();
    if (problem !== undefined) return Promise.resolve({ kind: "unreachable", reason: problem });
    return new Promise((resolve) => {
      let sent = false;
      const request = httpRequest({
        agent: this.#agent,
        host: to.host,
        port: to.port,
        method,
        path: target,
        headers: { "content-length": body.length, ...headers },
      });
      let givenUp: Error | undefined;
      const giveUp = (reason: Error) => {
        givenUp = reason;
        if (sent) recall(request.socket);
        request.destroy(reason);
      };
      const limit = Math.max(0, Math.ceil(timeout));
      const cancelTimer = runAfter(limit, () => giveUp(new Error(`no answer within ${limit} ms`)));
      const onEnd = onStart?.(giveUp);
      const settle = (outcome: MemberOutcome) => {
        cancelTimer();
        onEnd?.();
        resolve(outcome);
      };
      const fail = (error: Error) => {
        const cause = givenUp ?? error;
        const reason = `${to.host}:${to.port}: ${cause.message}`;
        settle({ kind: sent ? "unknown" : "unreachable", reason, cause });
      };
      request.on("socket", (socket) => this.#dialer.whenOpen(socket, () => (sent = true)));
      request.on("error", fail);
      request.on("response", (response) => {
        readResponse(response, maxResponseBytes).then((read) => settle({ kind: "answer", response: read }), fail);
      });
      request.end(body);
    });
  }

  close(): void {
    this.#agent.destroy();
    this.#dialer.close();
  }
}

function readResponse(response: IncomingMessage, maxBytes: number): Promise<MemberResponse> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    response.on("data", (chunk: Buffer) => {
      length += chunk.length;
      chunks.push(chunk);
      if (length > maxBytes) response.destroy(new Error(`an answer of more than ${maxBytes} bytes`));
    });
    response.on("end", () => {
      if (!response.complete) return;
      const headers: Record<string, string> = {};
      for (const [name, value] of Object.entries(response.headers)) {
        if (typeof value === "string") headers[name] = value;
      }
      resolve({ status: response.statusCode ?? 0, headers, body: Buffer.concat(chunks, length) });
    });
    response.on("error", reject);
    response.on("close", () => {
      if (!response.complete) reject(new Error("the answer was cut short"));
    });
  });
}

/**
 * Resets a connection, which drops its unsent bytes. On a cut link, the system would go on sending them after a normal
 * close, and the write would take effect long after its client got an error. TLS sockets cannot be reset.
 */
function recall(socket: Socket | null): void {
  if (socket !== null && !(socket instanceof TLSSocket)) socket.resetAndDestroy();
}
