/** A client that speaks HTTP/2 frame by frame, with a server in the same process. */

import type { Socket } from "node:net";
import { Writable } from "node:stream";
import { onTestFinished } from "vitest";
import { Http2Connection } from "../../../../../host/server/net/http2/connection.js";
import { encodeFields } from "../../../../../host/server/net/http2/hpack/encoder.js";
import { Flag, FrameType } from "../../../../../host/server/net/http2/protocol.js";
import type { Http2Stream } from "../../../../../host/server/net/http2/stream.js";

export const GREETING = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
export const REQUEST = { ":method": "POST", ":scheme": "http", ":path": "/" };
export const OK = encodeFields({ ":status": "200" });
export const TRAILERS = encodeFields({ "grpc-status": "0" });
const { END_HEADERS, END_STREAM } = Flag;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

export function frame(type: number, flags: number, stream: number, payload: Uint8Array = Buffer.alloc(0)): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

export const headers = (
  stream: number,
  fields: Readonly<Record<string, string>> = REQUEST,
  flags: number = END_STREAM,
) => frame(FrameType.HEADERS, END_HEADERS | flags, stream, encodeFields(fields));
export const data = (stream: number, payload: Uint8Array, flags = 0) => frame(FrameType.DATA, flags, stream, payload);
export const number = (type: number, stream: number, value: number) => {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(value);
  return frame(type, 0, stream, payload);
};
export const widen = (stream: number, bytes: number) => number(FrameType.WINDOW_UPDATE, stream, bytes);
export const settings = (...values: (readonly [id: number, value: number])[]) => {
  const payload = Buffer.alloc(6 * values.length);
  for (const [i, [id, value]] of values.entries()) payload.writeUInt32BE(value, payload.writeUInt16BE(id, 6 * i));
  return frame(FrameType.SETTINGS, 0, 0, payload);
};

/** What the server hears and says. */
class RawSocket extends Writable {
  readonly said: Buffer[] = [];
  /** Ends the write that the client does not read. */
  #stuck: (() => void) | undefined;
  #reads = true;

  setNoDelay(): void {}
  resume(): void {}

  set reads(reads: boolean) {
    this.#reads = reads;
    if (reads) this.#stuck?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.said.push(chunk);
    if (this.#reads) done();
    else this.#stuck = done;
  }
}

export class RawClient {
  /** Requests that have begun, and what came of them. */
  readonly streams: Http2Stream[] = [];
  readonly faults: unknown[] = [];
  readonly connection: Http2Connection;
  readonly #socket = new RawSocket();

  /** @param serve takes each request. By default, nobody does. */
  constructor(serve: (stream: Http2Stream) => void = () => undefined) {
    this.connection = new Http2Connection(this.#socket as unknown as Socket, {
      request: (stream) => {
        this.streams.push(stream);
        serve(stream);
      },
      failed: (error) => this.faults.push(error),
      closed: () => undefined,
    });
    onTestFinished(() => this.connection.destroy());
  }

  /** One that has said what clients say first, and has heard the same. */
  static async greeted(serve?: (stream: Http2Stream) => void, ...values: (readonly [number, number])[]) {
    const client = new RawClient(serve);
    client.say(GREETING, settings(...values));
    await client.hear();
    return client;
  }

  get isClosed(): boolean {
    return this.#socket.writableEnded;
  }

  set reads(reads: boolean) {
    this.#socket.reads = reads;
  }

  say(...bytes: readonly Uint8Array[]): void {
    this.#socket.emit("data", Buffer.concat(bytes));
  }

  leave(): void {
    this.#socket.emit("end");
  }

  /** What the server has said since the last time. */
  async hear(): Promise<Frame[]> {
    for (let turn = 0; turn < 4; turn++) await new Promise((resolve) => setImmediate(resolve));
    const bytes = Buffer.concat(this.#socket.said.splice(0));
    const frames: Frame[] = [];
    let at = 0;
    for (let end = endOfFrame(bytes, at); end <= bytes.length; end = endOfFrame(bytes, at)) {
      const [type = 0, flags = 0] = bytes.subarray(at + 3, at + 5);
      frames.push({ type, flags, stream: bytes.readUInt32BE(at + 5), payload: bytes.subarray(at + 9, end) });
      at = end;
    }
    if (at < bytes.length) this.#socket.said.push(bytes.subarray(at));
    return frames;
  }

  /** How the server has ended the connection since the last time: the error's code; undefined if it has not. */
  async goodbye(): Promise<number | undefined> {
    const last = (await this.hear()).find(({ type }) => type === FrameType.GOAWAY);
    return last?.payload.readUInt32BE(4);
  }

  /** How the server has reset streams since the last time: ids and codes of errors. */
  async resets(): Promise<[stream: number, code: number][]> {
    const resets = (await this.hear()).filter(({ type }) => type === FrameType.RST_STREAM);
    return resets.map(({ payload, stream }) => [stream, payload.readUInt32BE()]);
  }
}

/** Beyond all bytes if its head is not there. */
function endOfFrame(bytes: Buffer, at: number): number {
  return bytes.length < at + 9 ? Number.POSITIVE_INFINITY : at + 9 + bytes.readUIntBE(at, 3);
}

/** Answers with so many bytes as soon as the request is over. */
export function answering(bytes: number): (stream: Http2Stream) => void {
  return (stream) =>
    stream.receive((piece, isLast) => {
      stream.used(piece.length);
      if (!isLast) return;
      stream.respond(OK);
      stream.write(Buffer.alloc(bytes));
      stream.end(TRAILERS);
    });
}
