/** A small client of gRPC, for one server. */

import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import type { DescMessage, DescMethod, DescService, MessageShape } from "#included/protobuf";
import { reasonOf } from "../../../base/fs-errors.js";
import { pauseAfter } from "../../../client/cluster-client.js";
import { destroySoon } from "../../../port/net/http2/destroy.js";
import { expectSafeTlsClient } from "../../../transport/tls/trust.js";
import { AuthService } from "../../api/etcd/messages.js";
import { FrameReader, frameOf } from "../../grpc/frames.js";
import { describeMethod, type MethodName, type MethodOf } from "../../grpc/method.js";
import { Code, RpcError } from "../../grpc/status.js";
import { type DraftOf, decode, type Fields } from "../../protobuf/codec.js";

/** The session's memory limit, which counts unsent requests too. Above it (10 by default), Node resets calls. */
const MAX_SESSION_MB = 4096;

type RequestOf<Type extends DescMethod> = DraftOf<Type["input"]>;
type ResponseOf<Type extends DescMethod> = MessageShape<Type["output"]>;

/** The error of a call that a server has not begun, in etcd's words. */
const RATE_LIMITED = "etcdserver: too many requests";
const CLOSED = "the connection was closed";

/** Both directions of a call. */
export interface ClientCall<Request, Response> extends AsyncIterable<Response> {
  send(request: Request): void;
  /** Tells the server that no more requests follow. */
  end(): void;
  cancel(): void;
}

export class GrpcClient {
  readonly #session: ClientHttp2Session;
  /** Why the connection was lost; undefined while it is there, or if nobody said why. */
  #loss: string | undefined;
  /** The number of calls in flight. */
  #calls = 0;
  #rateLimitMs = 0;
  #onRateLimit: (() => void) | undefined;

  /** Sent with every call. */
  #headers: Readonly<Record<string, string>>;

  /**
   * @param url "http://host:port", or with "https"
   * @param headers sent with every call
   */
  constructor(url: string, tls: SecureClientSessionOptions = {}, headers: Readonly<Record<string, string>> = {}) {
    if (url.startsWith("https:")) expectSafeTlsClient();
    this.#headers = headers;
    this.#session = connect(url, { maxSessionMemory: MAX_SESSION_MB, ...tls });
    // Calls in flight get the error, and so do later ones.
    this.#session.on("error", (error) => {
      this.#loss = error.message;
    });
  }

  /** Whether the connection is gone: no call will succeed any more. */
  get isLost(): boolean {
    return this.#session.destroyed || this.#session.closed;
  }

  /** Closes the connection whenever it is idle for `timeoutMs` while a call is in flight. */
  endIfSilent(timeoutMs: number): void {
    this.#session.setTimeout(timeoutMs, () => {
      if (this.#calls > 0) this.#session.destroy(new Error(`no answer for ${timeoutMs / 1000} s`));
    });
  }

  /**
   * From now on, a call that is refused as one too many is sent again, for up to `timeoutMs`.
   * @param onFirst called before the first repetition
   */
  outlastRateLimits(timeoutMs: number, onFirst: () => void): void {
    this.#rateLimitMs = timeoutMs;
    this.#onRateLimit = onFirst;
  }

  /**
   * Logs in, so that all later calls are made as this user. Without a user, does nothing.
   * @param user "name:password"
   * @throws {RpcError}
   */
  async logIn(user: string | undefined): Promise<void> {
    if (user === undefined) return;
    const [name = "", ...password] = user.split(":");
    const { token } = await this.call(AuthService, "Authenticate", { name, password: password.join(":") });
    this.#headers = { token };
  }

  /**
   * A call with one request and one response.
   * @throws {RpcError}
   */
  async call<Service extends DescService, Name extends MethodName<Service>>(
    service: Service,
    name: Name,
    request: RequestOf<MethodOf<Service, Name>>,
  ): Promise<ResponseOf<MethodOf<Service, Name>>> {
    const last = (await this.callMany(service, name, [request])).at(-1);
    if (last === undefined) throw new RpcError(Code.INTERNAL, "the server answered with nothing");
    return last;
  }

  /**
   * A call that sends all its requests at once.
   * @throws {RpcError}
   */
  async callMany<Service extends DescService, Name extends MethodName<Service>>(
    service: Service,
    name: Name,
    requests: readonly RequestOf<MethodOf<Service, Name>>[],
  ): Promise<ResponseOf<MethodOf<Service, Name>>[]> {
    const deadline = performance.now() + this.#rateLimitMs;
    for (let attempts = 1; ; attempts++) {
      const stream = this.open(service, name);
      for (const request of requests) stream.send(request);
      stream.end();
      try {
        const responses: ResponseOf<MethodOf<Service, Name>>[] = [];
        for await (const response of stream) responses.push(response);
        return responses;
      } catch (error) {
        const isRateLimited = error instanceof RpcError && error.message === RATE_LIMITED;
        if (!isRateLimited || performance.now() + pauseAfter(attempts) >= deadline) throw error;
      }
      this.#onRateLimit?.();
      this.#onRateLimit = undefined;
      await sleep(pauseAfter(attempts));
    }
  }

  /** A call with any number of requests and answers; iterating over it throws an {@link RpcError} if it fails. */
  open<Service extends DescService, Name extends MethodName<Service>>(
    service: Service,
    name: Name,
    headers: Readonly<Record<string, string>> = {},
  ): ClientCall<RequestOf<MethodOf<Service, Name>>, ResponseOf<MethodOf<Service, Name>>> {
    const type = describeMethod(service, name);
    if (this.isLost) throw new RpcError(Code.UNAVAILABLE, this.#loss ?? CLOSED);
    const stream = this.#session.request({
      ":method": "POST",
      ":path": type.path,
      "content-type": "application/grpc",
      te: "trailers",
      ...this.#headers,
      ...headers,
    });
    this.#calls += 1;
    stream.once("close", () => {
      this.#calls -= 1;
    });
    // They may arrive before the caller begins to read.
    const status: IncomingHttpHeaders = {};
    const collect = (fields: IncomingHttpHeaders) => Object.assign(status, fields);
    stream.on("response", collect).on("trailers", collect);
    // The first read reports an earlier error.
    stream.on("error", () => undefined);
    const responses = responsesOf(stream, type.response, status, () => this.#loss);
    return {
      send: (request) => void stream.write(frameOf(type.request, request as Fields)),
      end: () => void stream.end(),
      cancel: () => stream.close(8),
      [Symbol.asyncIterator]: () => responses as AsyncGenerator<ResponseOf<MethodOf<Service, Name>>>,
    };
  }

  close(): void {
    destroySoon(this.#session);
  }
}

/**
 * @param status the headers and trailers, as they arrive
 * @param lossOf says why the connection was lost
 */
async function* responsesOf(
  stream: ClientHttp2Stream,
  type: DescMessage,
  status: IncomingHttpHeaders,
  lossOf: () => string | undefined,
): AsyncGenerator<unknown> {
  const reader = new FrameReader(Number.MAX_SAFE_INTEGER);
  let problem = CLOSED;
  try {
    for await (const piece of stream as AsyncIterable<Uint8Array>) {
      reader.push(piece);
      for (let message = reader.next(); message !== undefined; message = reader.next()) yield decode(type, message);
    }
  } catch (error) {
    problem = reasonOf(error);
  }
  if (status["grpc-status"] === undefined) {
    const { ":status": http = 200 } = status;
    const reason = http === 200 ? (lossOf() ?? problem) : `HTTP status ${http}, and no answer of gRPC`;
    throw new RpcError(Code.UNAVAILABLE, reason);
  }
  const code = Number(status["grpc-status"]) as Code;
  const message = status["grpc-message"];
  if (code !== Code.OK) throw new RpcError(code, decodeURIComponent(typeof message === "string" ? message : ""));
}
