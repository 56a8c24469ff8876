/** A client that speaks HTTP/2 frame by frame, for what no library would send. */

import { connect, type Socket } from "node:net";
import { onTestFinished } from "vitest";

export const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
export const [DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, CONTINUATION] = [0, 1, 3, 4, 6, 7, 9];
export const [END_STREAM, END_HEADERS] = [1, 4];

export interface Frame {
  readonly type: number;
  readonly stream: number;
  readonly payload: Buffer;
}

export function frame(type: number, flags: number, stream: number, payload: Uint8Array | string = ""): Buffer {
  const head = Buffer.of(0, 0, 0, type, flags, 0, 0, 0, 0);
  head.writeUIntBE(Buffer.byteLength(payload), 0, 3);
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, Buffer.from(payload)]);
}

/** @param more names and values, each shorter than 127 bytes */
export function headers(stream: number, flags: number, method: string, path: string, ...more: string[]): Buffer {
  const texts = [":method", method, ":scheme", "http", ":path", path, ":authority", "localhost", ...more];
  const block = texts.flatMap((text, at) => [...(at % 2 === 0 ? [0] : []), text.length, ...Buffer.from(text)]);
  return frame(HEADERS, END_HEADERS | flags, stream, Buffer.from(block));
}

export const reset = (stream: number, code = 8) => frame(RST_STREAM, 0, stream, Buffer.of(0, 0, 0, code));

export class RawClient {
  readonly frames: Frame[] = [];
  readonly closed: Promise<void>;
  readonly socket: Socket;
  #isClosed = false;
  #wake: () => void = () => undefined;

  constructor(port: number, greeting: Buffer = Buffer.concat([PREFACE, frame(SETTINGS, 0, 0), frame(SETTINGS, 1, 0)])) {
    this.socket = connect({ port, host: "127.0.0.1", noDelay: true }).on("error", () => undefined);
    this.closed = new Promise((resolve) => this.socket.once("close", () => resolve()));
    this.socket.once("close", () => {
      this.#isClosed = true;
      this.#wake();
    });
    let rest = Buffer.alloc(0);
    this.socket.on("data", (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3)) {
        const end = 9 + rest.readUIntBE(0, 3);
        this.frames.push({ type: rest.readUInt8(3), stream: rest.readUInt32BE(5), payload: rest.subarray(9, end) });
        rest = rest.subarray(end);
      }
      this.#wake();
    });
    this.socket.write(greeting);
    onTestFinished(() => void this.socket.destroy());
  }

  /** Resolves when the server has handled these frames, or has closed the connection. */
  async send(...frames: readonly Buffer[]): Promise<void> {
    this.socket.write(Buffer.concat(frames));
    // The response to a ping may overtake what the frames before it cause.
    for (let round = 0; round < 2; round++) {
      const before = this.#count(PING);
      this.socket.write(frame(PING, 0, 0, Buffer.alloc(8)));
      while (!this.#isClosed && this.#count(PING) === before) await new Promise<void>((wake) => (this.#wake = wake));
    }
  }

  /** The error code with which the server has ended the connection; undefined if it has not. */
  get goaway(): number | undefined {
    return this.frames.find(({ type }) => type === GOAWAY)?.payload.readUInt32BE(4);
  }

  #count(type: number): number {
    return this.frames.filter((one) => one.type === type).length;
  }
}
