/**
 * The port for clients: one for all protocols. The first bytes of a connection show its protocol, and so which server
 * handles it. A decrypted connection is handled in the same way. Where TLS is required, everything else is refused.
 */

import { createServer, type Server, type Socket } from "node:net";
import { MemoryBudget } from "../../base/memory-budget.js";
import { runAfter } from "../../base/next-tick.js";
import { isInstance } from "../../base/realms.js";
import { HttpError, type HttpErrorName } from "../../http/http-error.js";
import type { HttpRequest, RequestHandler } from "../../http/message.js";
import { errorResponse, sendResponse } from "../../http/response.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";
import { type Protocol, sniff } from "../../transport/sniff.js";
import { Acceptor } from "../../transport/tls/acceptor.js";
import { closeAtExpiry } from "../../transport/tls/trust.js";
import { SYSTEM_RUNTIME } from "../runtime.js";
import { ConnectionLimiter } from "./connection-limiter.js";
import { Http1Server } from "./http1/server.js";
import { type CallHandler, Http2Server } from "./http2/server.js";
import type { RateLimiter } from "./rate-limiter.js";
import { type ClientSecurity, errorOf, isHealthCheck, isTrusted, refusePlain, refuseTls } from "./security.js";
import { DEFAULT_TIMEOUTS, type Timeouts } from "./timeouts.js";

/**
 * The idle time before TCP keep-alive probes start (ten in ten seconds), in ms. Watches are silent for long, and a
 * machine without power closes nothing. A connection survives a network outage of this length.
 */
const SILENT_LINE_MS = 120_000;
/** How long a client that has just connected may stay silent when the port closes, in ms. */
const SILENCE_MS = 200;
/** The maximum number of unfinished TLS handshakes. */
const MAX_HANDSHAKES = 256;

/** The address cannot be used for listening. */
export class ServiceError extends Error {
  override readonly name = "ServiceError";
}

export interface ClientListenerOptions {
  /** Handles all requests but calls of gRPC. */
  readonly onRequest: RequestHandler;
  /** Handles gRPC calls. Without it, they are requests like all others. */
  readonly onCall?: CallHandler | undefined;
  /**
   * Whether to let in a client that speaks HTTP/2 without TLS, as only gRPC clients do. With TLS, probes speak HTTP/2
   * too, and must not take a starting node for dead.
   */
  readonly admits?: (() => true | Promise<boolean>) | undefined;
  /** The TLS settings. Without them, every client is served. */
  readonly security?: ClientSecurity | undefined;
  /** Called when the listening socket fails. */
  readonly onError: (error: unknown) => void;
  readonly limiter?: ConnectionLimiter;
  /** The maximum number of unfinished TLS handshakes; 256 by default. */
  readonly maxHandshakes?: number;
  /** Limits the rate of requests from each address, except gRPC calls and health checks. No limit by default. */
  readonly rates?: RateLimiter | undefined;
  /** Called when the listener refuses a request because of the client's rate or certificate. */
  readonly onRefused?: (reason: HttpErrorName) => void;
  readonly timeouts?: Partial<Timeouts>;
  /** The memory budget that all clients share. */
  readonly budget?: MemoryBudget | undefined;
}

export class ClientListener {
  readonly #options: ClientListenerOptions;
  readonly #limiter: ConnectionLimiter;
  readonly #server: Server;
  readonly #timeouts: Timeouts;
  readonly #http1: Http1Server;
  readonly #http2: Http2Server;
  readonly #acceptor: Acceptor | undefined;
  /** Connections that have not sent anything yet. */
  readonly #silent = new Set<Socket>();
  /** Connections whose TLS handshake is not finished, the oldest first. */
  readonly #handshakes = new Set<Socket>();

  constructor(options: ClientListenerOptions) {
    this.#options = options;
    this.#limiter = options.limiter ?? new ConnectionLimiter();
    this.#timeouts = { ...DEFAULT_TIMEOUTS, ...options.timeouts };
    const { budget = new MemoryBudget(), onError, rates, security } = options;
    const onRefused = (reason: HttpErrorName) => options.onRefused?.(reason);
    const onRequest: RequestHandler = (request, response) => {
      if (request.socket !== undefined) this.#limiter.touch(request.socket);
      const error = tooMany(rates, request) ?? errorOf(security, request) ?? checkExpectation(request);
      if (error === undefined) options.onRequest(request, response);
      else {
        onRefused(error.error);
        sendResponse(request, response, errorResponse(error), true).catch(onError);
      }
    };
    const shared = { budget, runtime: SYSTEM_RUNTIME, timeouts: this.#timeouts, onRequest, onError };
    this.#http1 = new Http1Server({ ...shared, onRefused });
    this.#http2 = new Http2Server({ ...shared, callsOf: (socket) => this.#callsOf(socket) });
    this.#acceptor = security === undefined ? undefined : this.#newAcceptor(security);
    this.#server = createServer(
      { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: SILENT_LINE_MS },
      (socket) => this.#accept(socket),
    );
  }

  /**
   * Begins to listen.
   * @throws {ServiceError} that says what to do when the port is taken.
   */
  listen({ host, port }: SocketAddress): Promise<void> {
    return new Promise((resolve, reject) => {
      const failed = (error: Error) => reject(listenError(formatAddress(host, port), error));
      this.#server.once("error", failed);
      this.#server.listen({ host, port }, () => {
        this.#server.off("error", failed).on("error", this.#options.onError);
        resolve();
      });
    });
  }

  /** Lets the process exit although the port and its connections are open. */
  unref(): void {
    this.#server.unref();
    this.#limiter.unref();
  }

  /** The port listened on. */
  get port(): number {
    const address = this.#server.address();
    if (address === null || typeof address === "string")
      throw new Error("the port is known once listen() has resolved");
    return address.port;
  }

  /**
   * Accepts no further connections, and resolves when the existing ones have ended; after `timeoutMs` ms it ends them.
   */
  async close(timeoutMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#http1.close();
    this.#http2.close();
    const endSilent = () => {
      for (const socket of this.#silent) socket.destroy();
    };
    const cancels = [runAfter(SILENCE_MS, endSilent), runAfter(timeoutMs, () => this.#limiter.clear())];
    await closed;
    for (const cancel of cancels) cancel();
  }

  #accept(socket: Socket): void {
    // A client may reset the connection at any time. A "close" event follows.
    socket.on("error", () => undefined);
    if (!this.#limiter.take(socket)) {
      socket.destroy();
      return;
    }
    this.#silent.add(socket);
    socket.once("close", () => this.#silent.delete(socket));
    sniff(socket, this.#timeouts.headers, (protocol) => {
      const admitsPlain = this.#options.security?.isRequired !== true;
      const isPlainHttp2 = protocol === "http/2" && admitsPlain;
      const admitted = isPlainHttp2 ? this.#options.admits?.() : undefined;
      if (isInstance(admitted, Promise)) {
        this.#serveLater(socket, admitted);
        return;
      }
      this.#silent.delete(socket);
      if (protocol === "tls" && this.#acceptor !== undefined) this.#shakeHands(this.#acceptor, socket);
      else if (admitsPlain) this.#serve(socket, protocol);
      else refusePlain(socket);
    });
  }

  #serveLater(socket: Socket, admitted: Promise<boolean>): void {
    const decided = (isAdmitted: boolean) => {
      if (socket.destroyed) return;
      this.#silent.delete(socket);
      if (isAdmitted) this.#serve(socket, "http/2");
      else socket.destroy();
    };
    admitted.then(decided).catch(this.#options.onError);
  }

  /** Starts a TLS handshake. Handshakes are costly, so the oldest unfinished one is dropped at the limit. */
  #shakeHands(acceptor: Acceptor, socket: Socket): void {
    const [oldest] = this.#handshakes;
    if (this.#handshakes.size >= (this.#options.maxHandshakes ?? MAX_HANDSHAKES)) oldest?.destroy();
    this.#handshakes.add(socket);
    socket.once("close", () => this.#handshakes.delete(socket));
    acceptor.accept(socket);
  }

  #newAcceptor(security: ClientSecurity): Acceptor {
    return new Acceptor({
      credentials: security.credentials,
      minVersion: "TLSv1.2",
      // Clients that offer both get more responses a second with HTTP/2: one connection carries all (R23).
      protocols: ["h2", "http/1.1"],
      timeoutMs: this.#timeouts.headers,
      onSecure: (secure, accepted, expiry) => {
        this.#handshakes.delete(accepted);
        secure.disableRenegotiation();
        this.#limiter.replace(accepted, secure);
        this.#serve(secure, secure.alpnProtocol === "h2" ? "http/2" : "http/1.1");
        if (expiry !== undefined) closeAtExpiry(secure, expiry);
      },
      // An alert has told the client why.
      onFailure: () => undefined,
    });
  }

  #serve(socket: Socket, protocol: Protocol): void {
    if (protocol === "tls") refuseTls(socket);
    else this.#limiter.attach(socket, (protocol === "http/2" ? this.#http2 : this.#http1).accept(socket));
  }

  /** The gRPC handler for a connection. An untrusted client gets none, so its calls are refused like its requests. */
  #callsOf(socket: Socket): CallHandler | undefined {
    const { onCall, security } = this.#options;
    if (onCall === undefined || !isTrusted(security, socket)) return undefined;
    if (this.#limiter.admitGrpc(socket)) return onCall;
    socket.destroy();
    return () => undefined;
  }
}

/** The error for a request over the rate limit. Health checks are exempt, or a balancer would drop a busy node. */
function tooMany(rates: RateLimiter | undefined, request: HttpRequest): HttpError | undefined {
  if (rates === undefined || rates.admits(request.socket, request.headers) || isHealthCheck(request)) return undefined;
  const message = `more than ${rates.rate} requests a second come from your address: try again in a moment`;
  return new HttpError(429, "busy", message, true, { "retry-after": "1" });
}

/** @returns the error for an `Expect` other than "100-continue" */
function checkExpectation({ headers: { expect } }: HttpRequest): HttpError | undefined {
  if (expect === undefined || /(?:^|\W)100-continue(?:$|\W)/i.test(expect)) return undefined;
  return new HttpError(417, "bad request", `nothing here does what "Expect: ${expect}" asks for: leave it out`, true);
}

/** Says what to do about an address that cannot be listened on. */
export function listenError(address: string, cause: Error): ServiceError {
  const code = "code" in cause ? cause.code : undefined;
  const hint =
    code === "EADDRINUSE"
      ? "the port is taken: stop what uses it, or choose another"
      : code === "EADDRNOTAVAIL"
        ? "this machine has no such address: choose one it has, or 0.0.0.0 for all"
        : code === "EACCES"
          ? "this user may not: choose a port above 1023"
          : cause.message;
  return new ServiceError(`cannot serve HTTP on ${address}: ${hint}`, { cause });
}
