/** A request over HTTP/2 whose body is read bit by bit. The client sends on as it is read. */

import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import { Readable } from "node:stream";
import type { HttpRequest } from "../http/message.js";
import type { Http2Stream } from "./stream.js";

export class OpenRequest extends Readable implements HttpRequest {
  readonly method: string | undefined;
  readonly url: string | undefined;
  readonly #stream: Http2Stream;
  /** Bytes that nobody has asked for yet. */
  #held = 0;

  constructor(
    stream: Http2Stream,
    readonly socket: Socket,
    readonly headers: IncomingHttpHeaders,
  ) {
    super();
    this.method = stream.headers[":method"];
    this.url = stream.headers[":path"];
    this.#stream = stream;
    stream.once("close", () => this.destroy());
  }

  /** The next piece of the body has come. */
  arrived(piece: Uint8Array, isLast: boolean): void {
    if (this.destroyed) return;
    this.#held += piece.length;
    if (piece.length > 0) this.push(piece);
    if (isLast) this.push(null);
  }

  override _read(): void {
    const held = this.#held;
    this.#held = 0;
    if (held > 0) this.#stream.used(held);
  }
}
