/** Answers over HTTP/2, in the two forms that the server knows: sent at once, and written bit by bit. */

import { Writable } from "node:stream";
import { dateNow } from "../http/date.js";
import type { HttpResponse, Payload, WholeResponse } from "../http/message.js";
import { encodeFields, encodeLines } from "./hpack/encoder.js";
import { ErrorCode } from "./protocol.js";
import type { Http2Stream } from "./stream.js";

const NOTHING = Buffer.alloc(0);
const CONTINUE = encodeFields({ ":status": "100" });
/** They speak of a connection of HTTP/1.1 (RFC 9113, 8.2.2). */
const OF_CONNECTIONS = new Set(["connection", "keep-alive", "transfer-encoding"]);

export class WholeAnswer implements WholeResponse {
  constructor(private readonly stream: Http2Stream) {}

  get closed(): boolean {
    return this.stream.destroyed;
  }

  get destroyed(): boolean {
    return this.stream.destroyed;
  }

  get headersSent(): boolean {
    return this.stream.hasResponded;
  }

  once(event: "close", listener: () => void): void {
    this.stream.once(event, listener);
  }

  send(status: number, headers: readonly string[], { data, encoding }: Payload): void {
    const body = typeof data === "string" ? Buffer.from(data, encoding) : data;
    this.stream.answer(headOf(status, headers), isHead(this.stream) ? NOTHING : body);
  }
}

export class OpenAnswer extends Writable implements HttpResponse {
  readonly #stream: Http2Stream;

  constructor(stream: Http2Stream) {
    super();
    this.#stream = stream;
    stream.once("close", () => this.destroy());
  }

  get headersSent(): boolean {
    return this.#stream.hasResponded;
  }

  writeHead(status: number, headers: Readonly<Record<string, string>> | string[] = []): void {
    this.#stream.respond(headOf(status, Array.isArray(headers) ? headers : Object.entries(headers).flat()));
  }

  writeContinue(): void {
    this.#stream.inform(CONTINUE);
  }

  override _write(piece: Uint8Array, _encoding: string, done: (error?: Error) => void): void {
    if (!this.headersSent) this.writeHead(200);
    if (isHead(this.#stream) || this.#stream.write(piece)) done();
    else this.#stream.drained().then(() => done(), done);
  }

  override _final(done: () => void): void {
    if (!this.headersSent) this.writeHead(200);
    this.#stream.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // The client must not take what it has for the whole answer.
    if (!this.writableFinished) this.#stream.reset(ErrorCode.INTERNAL_ERROR);
    done(error);
  }
}

/** Whether the client wants the headers of an answer alone. */
function isHead({ headers }: Http2Stream): boolean {
  return headers[":method"] === "HEAD";
}

function headOf(status: number, headers: readonly string[]): Uint8Array {
  const lines = [":status", String(status)];
  for (let i = 0; i + 1 < headers.length; i += 2) {
    const name = headers[i] as string;
    if (!OF_CONNECTIONS.has(name)) lines.push(name, headers[i + 1] as string);
  }
  lines.push("date", dateNow());
  return encodeLines(lines);
}
