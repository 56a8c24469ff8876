/** A request and its response as handlers see them, whether they come over HTTP/1.1, over HTTP/2 or without a socket. */

import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import type { Transfer } from "../base/memory-budget.js";
import type { TimeSlicer } from "../base/time-slicer.js";

export interface HttpRequest {
  readonly method: string;
  /** The HTTP version, "1.0" or "1.1", for a request over HTTP/1. */
  readonly version?: string;
  /** The request's path and query. */
  readonly url: string;
  /** The headers, by their names in lower case. `host` is there over HTTP/2, too. */
  readonly headers: IncomingHttpHeaders;
  /** The client's socket; undefined for a request from this process. */
  readonly socket: Socket | undefined;
  /** The client's address, for a request without a socket. */
  readonly address?: string | undefined;
  /** The reader of the body; undefined if the request has no body. */
  readonly body: BodyReader | undefined;
}

export interface BodyReader {
  /**
   * Resolves with the next chunk of the body; undefined after the last one.
   * @throws {HttpError} if the body is malformed, cut short or too slow
   */
  read(): Promise<Uint8Array | undefined>;
  /** Discards the rest of the body. Resolves when the response may end. */
  discard(): Promise<void>;
}

export interface HttpResponse {
  /** Whether the response has been sent completely, or the client has disconnected. */
  readonly closed: boolean;
  readonly headersSent: boolean;
  /** Divides the writing of a long response into time slices. */
  readonly slicer: TimeSlicer;
  /** The ms without progress after which a large response is broken off. A writer may raise it. */
  stalledReaderMs?: number;
  once(event: "close", listener: () => void): unknown;
  writeHead(status: number, headers?: Readonly<Record<string, string>>): void;
  /** Writes a chunk of the body. Returns false if the writer should wait for {@link drained}. */
  write(chunk: Uint8Array | string): boolean;
  /** Resolves when the client has read on, or has disconnected. */
  drained(): Promise<void>;
  /**
   * Reserves the most that the writer will keep in memory from now on, its unsent bytes included. Call it before those are made.
   * @returns a promise if the writer has to wait for room. If there is none, the response is broken off
   */
  retain(bytes: number): Promise<void> | undefined;
  /** The response's own charge, for a result that is charged before it is made. It is released when the response closes. */
  transfer?(): Transfer;
  end(chunk?: Uint8Array | string): void;
  /** Breaks the response off, so that the client does not take a part for the whole. */
  destroy(): void;
}

export type RequestHandler = (request: HttpRequest, response: HttpResponse) => void;
