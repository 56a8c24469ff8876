/** gRPC on `node:http2`: checks a call, finds its method, enforces its deadline and reports its outcome. */

import { MemoryBudget } from "../../base/memory-budget.js";
import { callerOf } from "../../port/net/caller.js";
import type { Http2Request, Http2Response } from "../../port/net/http2/stream.js";
import type { RateLimiter } from "../../port/net/rate-limiter.js";
import { DEFAULT_TIMEOUTS } from "../../port/net/timeouts.js";
import type { Tracer } from "../../port/net/tracer.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import { decode } from "../protobuf/codec.js";
import { Call } from "./call.js";
import { checkTimeout, DEADLINE_EXCEEDED, timeoutOf } from "./deadline.js";
import { GrpcStream, OK } from "./grpc-stream.js";
import type { Method } from "./method.js";
import { Code, RpcError } from "./status.js";

const CONTENT_TYPE = /^application\/grpc(\+proto)?\s*(;|$)/;
const ENCODINGS: readonly unknown[] = [undefined, "identity", "gzip"];

export interface GrpcServerOptions {
  readonly methods: readonly Method[];
  /** The longest request, before and after decompression. */
  readonly maxMessageBytes: number;
  /** The status for an error of a handler. */
  readonly errorOf: (error: unknown) => RpcError;
  /** The memory budget that all clients share. */
  readonly budget?: MemoryBudget | undefined;
  readonly runtime?: ServerRuntime | undefined;
  /** Limits the rate of calls from each address. */
  readonly rates?: RateLimiter | undefined;
  /** Called when the rate limiter refuses a call. */
  readonly onTooMany?: (() => void) | undefined;
  /** Traces unary calls. */
  readonly tracer?: Tracer | undefined;
  /** Called when a unary call has ended. */
  readonly onResponded?: ((path: string, code: Code, seconds: number) => void) | undefined;
}

type Unary = Method & { readonly kind: "unary" };
type Streaming = Method & { readonly kind: "streaming" };

export class GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #budget: MemoryBudget;
  readonly #runtime: ServerRuntime;
  readonly #streaming = new Set<Call>();

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.#methods = new Map(options.methods.map((method) => [method.path, method]));
    this.#budget = options.budget ?? new MemoryBudget();
    this.#runtime = options.runtime ?? SYSTEM_RUNTIME;
  }

  /** Ends the streaming calls, so that their clients move to another node. */
  close(reason: RpcError): void {
    for (const call of this.#streaming) call.end(reason);
  }

  /** Serves a call. */
  handle(request: Http2Request, response: Http2Response): void {
    const { headers, socket, url } = request;
    const stream = new GrpcStream(request, response, { budget: this.#budget, runtime: this.#runtime });
    const method = this.#methods.get(url);
    const invalid = checkCall(request);
    if (invalid !== undefined) stream.reject(...invalid);
    else if (method === undefined) stream.end(new RpcError(Code.UNIMPLEMENTED, `unknown method ${url}`));
    else if (this.#options.rates?.admits(socket, headers) === false) {
      this.#options.onTooMany?.();
      stream.end(new RpcError(Code.RESOURCE_EXHAUSTED, "etcdserver: too many requests"));
    } else this.#serve(method, request, response, stream).catch(() => response.destroy());
  }

  async #serve(method: Method, request: Http2Request, response: Http2Response, stream: GrpcStream): Promise<void> {
    const { headers, socket } = request;
    const { onResponded, tracer } = this.#options;
    const begun = this.#runtime.now();
    const timeout = timeoutOf(headers);
    const call = new Call({
      caller: callerOf(socket, headers),
      deadline: timeout === undefined ? undefined : begun + timeout,
      requiresLeader: headers["hasleader"] === "true",
      response,
    });
    const expire = () => {
      call.end(DEADLINE_EXCEEDED);
      stream.end(DEADLINE_EXCEEDED);
    };
    const cancelTimer = timeout === undefined ? undefined : this.#runtime.after(Math.ceil(timeout), expire);
    if (method.kind === "streaming") {
      await this.#serveStreaming(method, request, stream, call).finally(cancelTimer);
      return;
    }
    request.body.limit(DEFAULT_TIMEOUTS.request);
    const span = tracer?.rpc(method.path, headers);
    const serve = () => this.#serveUnary(method, stream, call);
    await (span?.run(serve) ?? serve()).finally(cancelTimer);
    span?.end(stream.code);
    onResponded?.(method.path, stream.code, (this.#runtime.now() - begun) / 1000);
  }

  async #serveUnary(method: Unary, stream: GrpcStream, call: Call): Promise<void> {
    try {
      await stream.respond(method.response, await this.#run(method, stream, call));
    } catch (error) {
      stream.end(this.#options.errorOf(error));
    }
  }

  /** Runs a unary call. Its request is charged to the budget while the handler holds it, even if the client is gone. */
  async #run({ request, run }: Unary, stream: GrpcStream, call: Call) {
    try {
      const message = decode(request, await stream.onlyMessage(this.#options.maxMessageBytes));
      this.#checkDeadline(call);
      return await run(message, call);
    } finally {
      stream.release();
    }
  }

  async #serveStreaming(method: Streaming, { body }: Http2Request, stream: GrpcStream, call: Call): Promise<void> {
    this.#streaming.add(call);
    // A handler that waits for the next request wakes up.
    call.signal.addEventListener("abort", () => void body.discard(), { once: true });
    try {
      for await (const response of method.run(this.#requests(method, stream, call), call)) {
        await stream.send(method.response, response);
        if (stream.hasEnded) return;
      }
      stream.end(call.reason ?? OK);
    } catch (error) {
      if (!stream.hasEnded) stream.end(call.reason ?? this.#options.errorOf(error));
    } finally {
      this.#streaming.delete(call);
      stream.release();
    }
  }

  async *#requests({ request }: Method, stream: GrpcStream, call: Call): AsyncGenerator<unknown> {
    const { turns: slicer } = this.#runtime;
    for await (const message of stream.messages(this.#options.maxMessageBytes)) {
      this.#checkDeadline(call);
      if (call.signal.aborted) return;
      yield decode(request, message);
      // A client that reconnects creates all its watches at once.
      if (!slicer.hasTime()) await slicer.next();
    }
  }

  /**
   * Checks a call's deadline by the clock, because its timer may not have fired yet.
   * @throws {RpcError}
   */
  #checkDeadline({ deadline }: Call): void {
    if (deadline !== undefined && this.#runtime.now() >= deadline) throw DEADLINE_EXCEEDED;
  }
}

/** The HTTP status and the error for a request that is no valid call; undefined for a valid one. */
function checkCall({ headers, method }: Http2Request): [number, RpcError] | undefined {
  const { "content-type": type = "", "grpc-encoding": encoding } = headers;
  if (!CONTENT_TYPE.test(type)) {
    return [415, new RpcError(Code.INVALID_ARGUMENT, `grpc: the content-type is ${type}: use application/grpc`)];
  }
  if (method !== "POST") return [405, new RpcError(Code.INTERNAL, `grpc: the method is ${method}: use POST`)];
  const malformed = checkTimeout(headers);
  if (malformed !== undefined) return [400, new RpcError(Code.INTERNAL, malformed)];
  if (ENCODINGS.includes(encoding)) return undefined;
  return [200, new RpcError(Code.UNIMPLEMENTED, `grpc: the encoding ${encoding} is not supported: use gzip, or none`)];
}
