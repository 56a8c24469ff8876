/**
 * The port for clients: one for all protocols. The first bytes of a connection show its protocol, and so which server
 * handles it. With credentials, everything but TLS is refused, and the decrypted connection is then handled in the
 * same way.
 */

import { createServer, type Server } from "node:http";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { bracketProblem, formatAddress, type SocketAddress } from "../../transport/address.js";
import { Acceptor } from "../../transport/tls/acceptor.js";
import { ConnectionLimiter } from "./connection-limiter.js";
import { HttpError, type HttpErrorName } from "./http/http-error.js";
import type {
  AnyRequest,
  AnyResponse,
  HttpRequest,
  HttpResponse,
  WholeRequest,
  WholeResponse,
} from "./http/message.js";
import { headProblem } from "./http/request-head.js";
import { refusalAnswer, sendAnswer } from "./http/response.js";
import { BrokenRequests } from "./http1/broken-requests.js";
import { ShortWay } from "./http1/short-way.js";
import { type CallHandler, Http2Server } from "./http2/server.js";
import type { RateLimiter } from "./rate-limiter.js";
import { type ClientSecurity, isHealthCheck, isTrusted, refusalOf, refusePlain, refuseTls } from "./security.js";
import { type Protocol, recognize } from "./sniff.js";

/** ms after which an unused connection is closed. Another node's forwarder closes it earlier. */
const KEEP_ALIVE_MS = 30_000;
/**
 * ms without a word after which the system asks whether the client's machine is still there, ten times in ten seconds. Watches are silent
 * for long, and a machine without power closes nothing. The line may be interrupted for as long.
 */
const SILENT_LINE_MS = 120_000;
/** The time limit for the first bytes, and again for the header of a request, in ms. */
const HEADERS_TIMEOUT_MS = 10_000;
/** The time limit for receiving a whole request, in ms. */
const RECEIVE_TIMEOUT_MS = 30_000;
/** How long a client that has just connected may stay silent when the port closes, in ms. */
const SILENCE_MS = 200;
/** ms between two looks for connections that have become idle since then. */
const IDLE_LOOK_MS = 50;
/** How many times it checks for late requests, within the time limit for a header. */
const CHECKS = 10;
/** The maximum number of unfinished TLS handshakes. */
const MAX_HANDSHAKES = 256;

/** The address cannot be used for listening. */
export class ServiceError extends Error {
  override readonly name = "ServiceError";
}

export interface ClientListenerOptions {
  /** Handles all requests but calls of gRPC. */
  readonly onRequest: (request: HttpRequest, response: HttpResponse) => void;
  /** Handles those about single keys that arrive whole, at less cost. Without it, `onRequest` does. */
  readonly onWholeRequest?: (request: WholeRequest, response: WholeResponse) => void;
  /** Who takes the calls of gRPC that come over a connection. Without it, they are requests like all others. */
  readonly callsOf?: ((socket: Socket) => CallHandler) | undefined;
  /**
   * Whether a client is let in that speaks HTTP/2 without TLS, which are those of gRPC. With TLS, probes speak it, too, and must not take a
   * node for dead that is starting.
   */
  readonly admits?: (() => true | Promise<boolean>) | undefined;
  /** Omit it for no TLS; then every client is served. */
  readonly security?: ClientSecurity | undefined;
  /** The listening socket failed. */
  readonly onError: (error: unknown) => void;
  readonly places?: ConnectionLimiter;
  /** The maximum number of unfinished TLS handshakes; 256 by default. */
  readonly maxHandshakes?: number;
  /** Limits the requests that one address may make, without calls of gRPC and health checks; no limit by default. */
  readonly rates?: RateLimiter | undefined;
  /** A request was refused here: because of the client's rate, or its certificate. */
  readonly onRefused?: (reason: HttpErrorName) => void;
  /** The time limit for the header of a request, in ms; 10,000 by default. */
  readonly headersTimeout?: number;
}

export class ClientListener {
  readonly #options: ClientListenerOptions;
  readonly #places: ConnectionLimiter;
  readonly #server: Server;
  readonly #shortWay: ShortWay;
  /** What is done with a connection over HTTP/1.1. */
  readonly #serveHttp1: (socket: Socket) => void;
  readonly #http2: Http2Server;
  readonly #acceptor: Acceptor | undefined;
  /** Connections that have not sent anything yet. */
  readonly #silent = new Set<Socket>();
  /** Connections whose TLS handshake is not finished, the oldest first. */
  readonly #handshakes = new Set<Socket>();

  constructor(options: ClientListenerOptions) {
    this.#options = options;
    this.#places = options.places ?? new ConnectionLimiter();
    const { headersTimeout = HEADERS_TIMEOUT_MS } = options;
    this.#server = createServer({
      keepAliveTimeout: KEEP_ALIVE_MS,
      headersTimeout,
      requestTimeout: RECEIVE_TIMEOUT_MS,
      connectionsCheckingInterval: headersTimeout / CHECKS,
      // It would be refused without a word.
      requireHostHeader: false,
      keepAlive: true,
      keepAliveInitialDelay: SILENT_LINE_MS,
    });
    const onRefused = (reason: HttpErrorName) => options.onRefused?.(reason);
    new BrokenRequests({ onRefused, onError: options.onError }).watch(this.#server);
    const admits = (request: AnyRequest, response: AnyResponse) => {
      this.#places.asks(request.socket, response);
      const refusal = tooMany(options.rates, request) ?? refusalOf(options.security, request) ?? headProblem(request);
      if (refusal === undefined) return true;
      onRefused(refusal.error);
      sendAnswer(request, response, refusalAnswer(refusal), true).catch(options.onError);
      return false;
    };
    const serve = (request: HttpRequest, response: HttpResponse) => {
      if (admits(request, response)) options.onRequest(request, response);
    };
    // A client that waits for "100 Continue" gets it once it is known that its body is needed.
    this.#server.on("request", serve).on("checkContinue", serve).on("checkExpectation", serve);
    // The server would begin with a connection as soon as it hears of it. That is delayed until the protocol is
    // known.
    const begin = this.#server.listeners("connection");
    const handOver = (socket: Socket) => {
      for (const listener of begin) Reflect.apply(listener, this.#server, [socket]);
      socket.resume();
    };
    const { onWholeRequest } = options;
    const onRequest = (request: WholeRequest, response: WholeResponse) => {
      if (admits(request, response)) onWholeRequest?.(request, response);
    };
    const shortWay = new ShortWay({ onRequest, handOver, keepAlive: KEEP_ALIVE_MS });
    this.#shortWay = shortWay;
    this.#serveHttp1 = onWholeRequest === undefined ? handOver : (socket) => shortWay.serve(socket);
    this.#http2 = new Http2Server({
      onRequest: serve,
      onWholeRequest: onWholeRequest === undefined ? undefined : onRequest,
      callsOf: (socket) => this.#callsOf(socket),
      isStranger: (socket) => !isTrusted(options.security, socket),
      keepAlive: KEEP_ALIVE_MS,
      receiveTimeout: RECEIVE_TIMEOUT_MS,
      onError: options.onError,
    });
    // Bun's server reads its connections whoever else does. If they were read here too, each write would be done twice.
    if ("bun" in process.versions) {
      if (options.security !== undefined)
        throw new ServiceError("TLS for clients needs Node.js: Bun serves plain HTTP/1.1");
      return;
    }
    this.#acceptor = options.security === undefined ? undefined : this.#newAcceptor(options.security);
    this.#server.removeAllListeners("connection").on("connection", (socket: Socket) => this.#accept(socket));
  }

  /** Begins to listen. @throws {ServiceError} that says what to do when the port is taken. */
  listen({ host, port }: SocketAddress): Promise<void> {
    const problem = bracketProblem(host);
    if (problem !== undefined) return Promise.reject(new ServiceError(problem));
    return new Promise((resolve, reject) => {
      const failed = (error: Error) => reject(listenError(formatAddress(host, port), error));
      this.#server.once("error", failed);
      this.#server.listen({ host, port }, () => {
        this.#server.off("error", failed).on("error", this.#options.onError);
        resolve();
      });
    });
  }

  /** The port listened on. */
  get port(): number {
    const address = this.#server.address();
    if (address === null || typeof address === "string")
      throw new Error("the port is known once listen() has resolved");
    return address.port;
  }

  /**
   * Accepts no further connections, and resolves when the existing ones have ended; after `patience` ms it ends them.
   */
  async close(patience: number): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#shortWay.closeIdle();
    this.#http2.close();
    const endSilent = () => {
      for (const socket of this.#silent) socket.destroy();
    };
    const timers = [
      setTimeout(endSilent, SILENCE_MS),
      setTimeout(() => this.#places.clear(), patience),
      // Those whose answer ends later, as that of a watch.
      setInterval(() => this.#server.closeIdleConnections(), IDLE_LOOK_MS),
    ];
    await closed;
    for (const timer of timers) clearTimeout(timer);
  }

  #accept(socket: Socket): void {
    if (!this.#places.take(socket)) {
      socket.destroy();
      return;
    }
    this.#silent.add(socket);
    socket.once("close", () => this.#silent.delete(socket));
    recognize(socket, HEADERS_TIMEOUT_MS, (protocol) => {
      const isPlainHttp2 = protocol === "http/2" && this.#acceptor === undefined;
      const admitted = isPlainHttp2 ? this.#options.admits?.() : undefined;
      if (admitted instanceof Promise) {
        this.#serveLater(socket, admitted);
        return;
      }
      this.#silent.delete(socket);
      if (this.#acceptor === undefined) this.#serve(socket, protocol);
      else if (protocol === "tls") this.#shakeHands(this.#acceptor, socket);
      else refusePlain(socket);
    });
  }

  #serveLater(socket: Socket, admitted: Promise<boolean>): void {
    // What follows is "close".
    socket.on("error", () => undefined);
    const decided = (isAdmitted: boolean) => {
      if (socket.destroyed) return;
      this.#silent.delete(socket);
      if (isAdmitted) this.#serve(socket, "http/2");
      else socket.destroy();
    };
    admitted.then(decided).catch(this.#options.onError);
  }

  /** A handshake costs this side as much as the other one: who begins more than they end loses the oldest. */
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
      // Clients that offer both get more answers a second with HTTP/2: one connection carries all (R23).
      protocols: ["h2", "http/1.1"],
      patience: HEADERS_TIMEOUT_MS,
      onSecure: (secure: TLSSocket, accepted) => {
        this.#handshakes.delete(accepted);
        this.#places.goesOnAs(accepted, secure);
        this.#serve(secure, secure.alpnProtocol === "h2" ? "http/2" : "http/1.1");
      },
      // An alert has told the client why.
      onFailure: () => undefined,
    });
  }

  #serve(socket: Socket, protocol: Protocol): void {
    if (protocol === "tls") refuseTls(socket);
    else if (protocol === "http/1.1") this.#serveHttp1(socket);
    else this.#places.speaksHttp2(socket, this.#http2.accept(socket));
  }

  /** Strangers have no calls: theirs are refused like all their requests. */
  #callsOf(socket: Socket): CallHandler | undefined {
    const { callsOf, security } = this.#options;
    if (callsOf === undefined || !isTrusted(security, socket)) return undefined;
    if (!this.#places.speaksGrpc(socket)) socket.destroy();
    return callsOf(socket);
  }
}

/** A balancer asks from the address from which it passes on everybody's requests: it would take a busy node for a dead one. */
function tooMany(rates: RateLimiter | undefined, request: AnyRequest): HttpError | undefined {
  if (rates === undefined || rates.admits(request.socket, request.headers) || isHealthCheck(request)) return undefined;
  const message = `more than ${rates.rate} requests a second come from your address: try again in a moment`;
  return new HttpError(429, "busy", message, true, { "retry-after": "1" });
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
