/**
 * gRPC on streams of HTTP/2. Nearly all calls have one request and one answer: each costs little
 * more than a few objects.
 */

import type { IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import type { DescMessage } from "#included/protobuf";
import { TIME_SLICER } from "../../../base/time-slicer.js";
import type { ServedSpan, Tracer } from "../../tracer.js";
import { type Caller, callerOf, saysWhoAsks } from "../caller.js";
import { ErrorCode } from "../http2/protocol.js";
import type { CallHandler } from "../http2/server.js";
import type { Http2Stream } from "../http2/stream.js";
import { decode, type Fields } from "../protobuf/codec.js";
import { isLong } from "../protobuf/parts.js";
import type { RateLimiter } from "../rate-limiter.js";
import { Call } from "./call.js";
import { frameOf, framesOf, piecesOfCopies, piecesOfFrame, wholeMessage } from "./frames.js";
import { FanOut, type Method } from "./method.js";
import { type MessageReader, PartialRequests } from "./partial-requests.js";
import { piecesOf } from "./requests.js";
import { answer, answerLong, end, respond, writeAll, writeLong } from "./response.js";
import { Code, RpcError } from "./status.js";

const TIMEOUT_UNITS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };
const OK = { code: Code.OK, message: "" } as const;

export interface GrpcServerOptions {
  readonly methods: readonly Method[];
  /** The longest request. */
  readonly maxMessageBytes: number;
  /** What a call ends with that failed. */
  readonly errorOf: (error: unknown) => RpcError;
  /** Limits the calls that one address may make. */
  readonly rates?: RateLimiter | undefined;
  /** A call was refused because of them. */
  readonly onTooMany?: (() => void) | undefined;
  /** Follows calls with one answer. */
  readonly tracer?: Tracer | undefined;
  /** Such a call has ended. */
  readonly onAnswered?: ((path: string, code: Code, seconds: number) => void) | undefined;
}

type UnaryMethod = Method & { readonly kind: "unary" };

export class GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #partial: PartialRequests;
  /** Calls that may last. */
  readonly #streaming = new Set<Call>();

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.#methods = new Map(options.methods.map((method) => [method.path, method]));
    this.#partial = new PartialRequests(options.maxMessageBytes);
  }

  /** What takes the calls that come over a connection. */
  callsOf(socket: Socket): CallHandler {
    // Who calls, unless a call says more about it.
    const caller = callerOf(socket, {});
    return (stream) => this.#begin(stream, socket, caller);
  }

  /** Tells those who wait for more to ask another node. */
  close(reason: RpcError): void {
    for (const call of this.#streaming) call.end(reason);
  }

  #begin(stream: Http2Stream, socket: Socket, caller: Caller): void {
    const { headers } = stream;
    const method = this.#methods.get(headers[":path"] ?? "");
    if (method === undefined) {
      end(stream, new RpcError(Code.UNIMPLEMENTED, `unknown method ${headers[":path"]}`));
      return;
    }
    if (this.#options.rates?.admits(socket, headers) === false) {
      this.#options.onTooMany?.();
      end(stream, new RpcError(Code.RESOURCE_EXHAUSTED, "etcdserver: too many requests"));
      return;
    }
    const call = new Call({
      caller: saysWhoAsks(headers) ? callerOf(socket, headers) : caller,
      deadline: deadlineOf(headers),
      requiresLeader: headers["hasleader"] === "true",
      answerTo: stream,
    });
    if (method.kind === "unary") this.#takeOne(stream, method, call, this.#options.tracer?.rpc(method.path, headers));
    else this.#stream(stream, method, call).catch(() => stream.reset(ErrorCode.INTERNAL_ERROR));
  }

  /** Carries a call out as soon as its request is there. */
  #takeOne(stream: Http2Stream, method: UnaryMethod, call: Call, span: ServedSpan | undefined): void {
    const { errorOf, maxMessageBytes } = this.#options;
    let reader: MessageReader | undefined;
    let isTaken = false;
    const messageIn = (piece: Uint8Array) => {
      // Nearly all come in one piece.
      const whole = reader === undefined ? wholeMessage(piece, maxMessageBytes) : undefined;
      if (whole !== undefined) return whole;
      reader ??= this.#partial.reader(stream);
      return reader(piece)[0];
    };
    stream.receive((piece, isLast) => {
      stream.used(piece.length);
      if (isTaken) return;
      try {
        const message = messageIn(piece);
        isTaken = message !== undefined;
        if (message !== undefined) this.#carryOut(stream, method, message, call, span);
        else if (isLast) throw new RpcError(Code.INTERNAL, "grpc: the request ended before its message did");
      } catch (error) {
        isTaken = true;
        this.#refuse(stream, method, call, errorOf(error));
      }
    });
  }

  #carryOut(stream: Http2Stream, method: UnaryMethod, message: Uint8Array, call: Call, span?: ServedSpan): void {
    const answering = () => this.#answer(stream, method, message, call);
    const answered = span === undefined ? answering() : span.run(answering).then((code) => span.end(code));
    answered.catch(() => stream.reset(ErrorCode.INTERNAL_ERROR));
  }

  /** @returns what the client was told */
  async #answer(stream: Http2Stream, method: UnaryMethod, message: Uint8Array, call: Call): Promise<Code> {
    const { request, response, run } = method;
    let frame: Uint8Array | Iterable<Uint8Array>;
    try {
      const result = await run(decode(request, message), call);
      frame = isLong(response, result) ? await piecesOfFrame(response, result) : frameOf(response, result);
    } catch (error) {
      return this.#refuse(stream, method, call, this.#options.errorOf(error));
    }
    const code = frame instanceof Uint8Array ? answer(stream, frame) : await answerLong(stream, frame);
    this.#answered(method, call, code);
    return code;
  }

  #refuse(stream: Http2Stream, method: Method, call: Call, reason: RpcError): Code {
    end(stream, reason);
    this.#answered(method, call, reason.code);
    return reason.code;
  }

  #answered({ path }: Method, { begun }: Call, code: Code): void {
    this.#options.onAnswered?.(path, code, (performance.now() - begun) / 1000);
  }

  async #stream(stream: Http2Stream, method: Method & { kind: "streaming" }, call: Call): Promise<void> {
    this.#streaming.add(call);
    const requests = this.#requests(stream, piecesOf(stream, call.signal), method);
    let failure: RpcError | undefined;
    try {
      for await (const response of method.run(requests, call)) {
        if (stream.destroyed) return;
        if (!stream.hasResponded) respond(stream);
        const type = method.response;
        if (response instanceof FanOut) await writeCopies(stream, type, response);
        else if (isLong(type, response)) await writeLong(stream, await piecesOfFrame(type, response));
        else if (!stream.write(frameOf(type, response))) await stream.drained();
      }
    } catch (error) {
      // That the client has gone is no failure.
      if (stream.destroyed) return;
      failure = this.#options.errorOf(error);
    } finally {
      this.#streaming.delete(call);
    }
    end(stream, call.reason ?? failure ?? OK);
  }

  async *#requests(
    stream: Http2Stream,
    pieces: AsyncIterable<Uint8Array>,
    { request }: Method,
  ): AsyncGenerator<unknown> {
    const read = this.#partial.reader(stream);
    for await (const piece of pieces) {
      for (const message of read(piece)) {
        yield decode(request, message);
        // A client that connects again asks for all its watches at once.
        if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
      }
    }
  }
}

async function writeCopies(stream: Http2Stream, type: DescMessage, copies: FanOut<Fields>): Promise<void> {
  if (isLong(type, copies.common)) await writeLong(stream, await piecesOfCopies(type, copies));
  else await writeAll(stream, framesOf(type, copies));
}

function deadlineOf(headers: IncomingHttpHeaders): number | undefined {
  const timeout = headers["grpc-timeout"];
  const [, digits, unit = ""] = typeof timeout === "string" ? (/^(\d{1,8})([HMSmun])$/.exec(timeout) ?? []) : [];
  return digits === undefined ? undefined : performance.now() + Number(digits) * (TIMEOUT_UNITS[unit] ?? 0);
}
