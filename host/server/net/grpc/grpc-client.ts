/** A small client of gRPC, for one server. */

import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import { reasonOf } from "../../../base/fs-errors.js";
import { AuthService } from "../../api/etcd/messages.js";
import { decode } from "../protobuf/reader.js";
import type { Draft, MessageType } from "../protobuf/schema.js";
import { FrameReader, frameOf } from "./frames.js";
import type { ServiceType } from "./method.js";
import { Code, RpcError } from "./status.js";

type RequestOf<Type> = Type extends { readonly request: MessageType<infer Request> } ? Draft<Request> : never;
type ResponseOf<Type> = Type extends { readonly response: MessageType<infer Response> } ? Response : never;

const CLOSED = "the connection was closed";

/** Both directions of a call. */
export interface ClientCall<Request, Response> extends AsyncIterable<Response> {
  send(request: Request): void;
  /** There are no more requests. */
  end(): void;
  cancel(): void;
}

export class GrpcClient {
  readonly #session: ClientHttp2Session;
  /** Why the connection was lost; undefined while it is there, or if nobody said why. */
  #loss: string | undefined;
  /** Under way. */
  #calls = 0;

  /** Sent with every call. */
  #headers: Readonly<Record<string, string>>;

  /** @param url "http://host:port", or with "https" @param headers sent with every call */
  constructor(url: string, tls: SecureClientSessionOptions = {}, headers: Readonly<Record<string, string>> = {}) {
    this.#headers = headers;
    this.#session = connect(url, tls);
    // Whoever has a call under way is told by that, and whoever makes one later.
    this.#session.on("error", (error) => {
      this.#loss = error.message;
    });
  }

  /** Whether the connection is gone: no call will succeed any more. */
  get isLost(): boolean {
    return this.#session.destroyed || this.#session.closed;
  }

  /** From now on, the connection is given up if nothing comes for as long while a call is under way. @param patience in ms */
  endIfSilent(patience: number): void {
    this.#session.setTimeout(patience, () => {
      if (this.#calls > 0) this.#session.destroy(new Error(`no answer for ${patience / 1000} s`));
    });
  }

  /** All calls from now on are those of a user; of nobody if it is left out. @param user "name:password" @throws {RpcError} */
  async logIn(user: string | undefined): Promise<void> {
    if (user === undefined) return;
    const [name = "", ...password] = user.split(":");
    const { token } = await this.call(AuthService, "Authenticate", { name, password: password.join(":") });
    this.#headers = { token };
  }

  /** A call with one request and one answer. @throws {RpcError} */
  async call<Service extends ServiceType, Name extends keyof Service["methods"] & string>(
    service: Service,
    name: Name,
    request: RequestOf<Service["methods"][Name]>,
  ): Promise<ResponseOf<Service["methods"][Name]>> {
    const exchange = this.open(service, name);
    exchange.send(request);
    exchange.end();
    let last: ResponseOf<Service["methods"][Name]> | undefined;
    for await (const response of exchange) last = response;
    if (last === undefined) throw new RpcError(Code.INTERNAL, "the server answered with nothing");
    return last;
  }

  /** A call with any number of requests and answers; iterating over it throws an {@link RpcError} if it fails. */
  open<Service extends ServiceType, Name extends keyof Service["methods"] & string>(
    service: Service,
    name: Name,
    headers: Readonly<Record<string, string>> = {},
  ): ClientCall<RequestOf<Service["methods"][Name]>, ResponseOf<Service["methods"][Name]>> {
    const type = service.methods[name];
    if (type === undefined) throw new RangeError(`${service.name} has no method ${name}`);
    if (this.isLost) throw new RpcError(Code.UNAVAILABLE, this.#loss ?? CLOSED);
    const stream = this.#session.request({
      ":method": "POST",
      ":path": `/${service.name}/${name}`,
      "content-type": "application/grpc",
      te: "trailers",
      ...this.#headers,
      ...headers,
    });
    this.#calls += 1;
    stream.once("close", () => {
      this.#calls -= 1;
    });
    const responses = responsesOf(stream, type.response, () => this.#loss);
    return {
      send: (request) => void stream.write(frameOf(type.request, request as Draft<unknown>)),
      end: () => void stream.end(),
      cancel: () => stream.close(8),
      [Symbol.asyncIterator]: () => responses as AsyncGenerator<ResponseOf<Service["methods"][Name]>>,
    };
  }

  close(): void {
    this.#session.destroy();
  }
}

/** @param lossOf says why the connection was lost */
async function* responsesOf(
  stream: ClientHttp2Stream,
  type: MessageType<unknown>,
  lossOf: () => string | undefined,
): AsyncGenerator<unknown> {
  let status: IncomingHttpHeaders = {};
  stream.on("response", (headers) => {
    status = headers;
  });
  stream.on("trailers", (trailers) => {
    status = trailers;
  });
  const reader = new FrameReader(Number.MAX_SAFE_INTEGER);
  let problem = CLOSED;
  try {
    for await (const piece of stream as AsyncIterable<Uint8Array>) {
      for (const message of reader.push(piece)) yield decode(type, message);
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
