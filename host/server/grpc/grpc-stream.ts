/** The messages and the status of one gRPC call on its HTTP/2 stream (gRPC's PROTOCOL-HTTP2). */

import type { DescMessage } from "#included/protobuf";
import { Reservation } from "../../base/memory-budget.js";
import { type ClientResources, Inbox, writePieces } from "../../http/backpressure.js";
import { HttpError } from "../../http/http-error.js";
import { FREE_REQUEST_BYTES, type Http2Request, type Http2Response } from "../../port/net/http2/stream.js";
import type { Fields } from "../protobuf/codec.js";
import { isLong, retainedBytes } from "../protobuf/parts.js";
import { FrameReader, frameOf, framesOf, piecesOfFanOut, piecesOfFrame } from "./frames.js";
import { FanOut } from "./method.js";
import { Code, RpcError } from "./status.js";

const HEADERS = { ":status": 200, "content-type": "application/grpc", "grpc-accept-encoding": "gzip" };

export type Status = Pick<RpcError, "code" | "message">;
export const OK: Status = { code: Code.OK, message: "" };

export class GrpcStream {
  readonly #inbox: Inbox;
  #status: Status | undefined;
  /** Whether a part of a message has been written, or the client does not read. */
  #isWriting = false;

  constructor(
    private readonly request: Http2Request,
    private readonly response: Http2Response,
    private readonly resources: ClientResources,
  ) {
    this.#inbox = new Inbox(resources);
  }

  /** Whether nothing more can be sent. */
  get hasEnded(): boolean {
    return this.#status !== undefined || this.response.closed;
  }

  /** The code that the client got. */
  get code(): Code {
    return this.#status?.code ?? Code.CANCELLED;
  }

  /**
   * The messages of the request, as they arrive. Each is charged to the budget until the next one is asked for.
   * @throws {RpcError} if one is malformed, too long or cut off, or there is no room for it
   */
  messages(maxBytes: number): AsyncGenerator<Uint8Array, void> {
    // A generator that its handler abandons never reaches `finally`.
    this.response.once("close", () => this.release());
    return this.#read(maxBytes, false);
  }

  /**
   * The only message of a request. It counts once the request has ended: until then it may turn out to be malformed.
   * It is charged to the budget until {@link release}.
   */
  async onlyMessage(maxBytes: number): Promise<Uint8Array> {
    let only: Uint8Array | undefined;
    for await (const message of this.#read(maxBytes, true)) {
      if (only !== undefined) throw tooMany();
      only = message;
    }
    if (only === undefined) throw cutOff();
    return only;
  }

  /** Returns the memory of the request's messages to the budget. */
  release(): void {
    this.#inbox.release();
  }

  /** Sends the only response, and ends the call. */
  async respond(type: DescMessage, message: Fields): Promise<void> {
    if (isLong(type, message)) {
      await this.send(type, message);
      this.end(OK);
      return;
    }
    const room = this.response.retain(retainedBytes(type, message));
    if (room !== undefined) await room;
    this.end(OK, frameOf(type, message));
  }

  /** Sends a response, as fast as the client reads it. */
  async send(type: DescMessage, message: Fields | FanOut<Fields>): Promise<void> {
    const { response } = this;
    const isFanOut = message instanceof FanOut;
    const common = isFanOut ? message.common : message;
    const room = response.retain(retainedBytes(type, common));
    if (room !== undefined) await room;
    try {
      if (isLong(type, common)) await this.#sendLong(type, message);
      else {
        // Events do not wait for long work.
        for (const frame of isFanOut ? framesOf(type, message) : [frameOf(type, message)]) {
          if (!this.#begin()) return;
          if (!response.write(frame)) await response.drained();
        }
      }
      this.#isWriting = false;
    } finally {
      void response.retain(0);
    }
  }

  /**
   * Ends the call, unless it has ended.
   * @param last the frame of a last message
   */
  end(status: Status, last?: Uint8Array): void {
    const { response } = this;
    if (this.hasEnded) return;
    this.#status = status;
    const trailers = trailersOf(status);
    // A status cannot follow half a message, nor overtake messages that the client does not read.
    if (this.#isWriting) response.destroy();
    else if (!response.headersSent && last === undefined) response.endWithHead({ ...HEADERS, ...trailers });
    else {
      if (!response.headersSent) response.writeHeadBeforeTrailers(HEADERS);
      response.endWithTrailers(trailers, last);
    }
  }

  /** Ends a request that is no valid call, with an HTTP status for clients that do not know gRPC. */
  reject(httpStatus: number, status: Status): void {
    this.#status = status;
    const allow = httpStatus === 405 ? { allow: "POST" } : {};
    this.response.endWithHead({ ...HEADERS, ":status": httpStatus, ...allow, ...trailersOf(status) });
  }

  /** @param isUnary the first message stays charged, so no second one is read */
  async *#read(maxBytes: number, isUnary: boolean): AsyncGenerator<Uint8Array, void> {
    const { body, headers } = this.request;
    const reader = new FrameReader(maxBytes, headers["grpc-encoding"] === "gzip");
    const inbox = this.#inbox;
    const charged = (bytes: number) => (bytes > FREE_REQUEST_BYTES ? bytes : 0);
    let isComplete = false;
    try {
      for (let chunk = await body.read(); chunk !== undefined; chunk = await body.read()) {
        reader.push(chunk);
        for (let message = reader.next(); message !== undefined; message = reader.next()) {
          if (!inbox.complete(charged(message.length + reader.held))) throw noRoom();
          yield message;
          isComplete = isUnary;
          if (!isUnary) inbox.complete(charged(reader.held));
        }
        if (charged(reader.held) === 0) continue;
        if (isComplete) throw tooMany();
        if (!(await inbox.grow(reader.held, reader.expected))) throw noRoom();
      }
    } catch (error) {
      throw error instanceof HttpError ? readError(error) : error;
    } finally {
      if (!isUnary) inbox.release();
    }
    if (reader.held > 0) throw cutOff();
  }

  async #sendLong(type: DescMessage, message: Fields | FanOut<Fields>): Promise<void> {
    const { response } = this;
    const { budget } = this.resources;
    if (this.hasEnded) return;
    // The encoded message is only a cache, so it leaves room for what has to be held.
    const cache = new Reservation(budget);
    const mayKeep = (bytes: number) => budget.held < budget.limit / 2 && cache.resize(bytes);
    const options = { slicer: response.slicer, mayKeep, onDropped: () => cache.release() };
    try {
      const isFanOut = message instanceof FanOut;
      const pieces = await (isFanOut ? piecesOfFanOut(type, message, options) : piecesOfFrame(type, message, options));
      if (this.#begin()) await writePieces(response, pieces);
    } finally {
      cache.release();
    }
  }

  /** @returns whether a message may be written */
  #begin(): boolean {
    if (this.hasEnded) return false;
    if (!this.response.headersSent) this.response.writeHeadBeforeTrailers(HEADERS);
    this.#isWriting = true;
    return true;
  }
}

function cutOff(): RpcError {
  return new RpcError(Code.INTERNAL, "grpc: the request ended before its message did");
}

function tooMany(): RpcError {
  return new RpcError(Code.INTERNAL, "grpc: this method takes one request, and got more");
}

function noRoom(): RpcError {
  return new RpcError(Code.RESOURCE_EXHAUSTED, "grpc: too many large requests are arriving: try again in a moment");
}

const DISCONNECTED = new RpcError(Code.CANCELLED, "the client has gone");

function readError({ error, message }: HttpError): RpcError {
  if (error === "busy") return noRoom();
  return error === "too slow" ? new RpcError(Code.DEADLINE_EXCEEDED, `grpc: ${message}`) : DISCONNECTED;
}

/**
 * The trailers for a status. Only "%" and characters other than printable ASCII are percent-encoded: grpc-js would not
 * decode a colon, and clients recognize etcd's errors by their texts.
 */
function trailersOf({ code, message }: Status): Record<string, string> {
  if (message === "") return { "grpc-status": `${code}` };
  const escaped = (text: string) => Buffer.from(text).toString("hex").toUpperCase().replace(/../g, "%$&");
  return { "grpc-status": `${code}`, "grpc-message": message.replace(/[^ -$&-~]+| +$/g, escaped) };
}
