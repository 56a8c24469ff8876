/** What this server uses of a request and of its answer, whatever version of HTTP carries them. */

import type { IncomingMessage } from "node:http";
import type { Readable, Writable } from "node:stream";

type Head = Pick<IncomingMessage, "headers" | "method" | "socket" | "url">;

/** A request whose body is read bit by bit. Those of `node:http` fit. */
export type HttpRequest = Readable & Head;

/** An answer that is written bit by bit. Those of `node:http` fit. */
export interface HttpResponse extends Writable {
  readonly headersSent: boolean;
  /** @param headers by name, or names and values in turn */
  writeHead(status: number, headers?: Readonly<Record<string, string>> | string[]): unknown;
  /** The client may send its body. */
  writeContinue(): void;
}

/** A request that has arrived whole. Others may share its headers, so nobody changes them. */
export interface WholeRequest extends Readonly<Head> {
  readonly body: Buffer;
}

/** The body of an answer. Text is joined with the header; long bytes are not copied. */
export interface Payload {
  readonly data: Uint8Array | string;
  /** Of text. */
  readonly encoding: "latin1" | "utf8";
}

/** An answer that is sent at once. */
export interface WholeResponse {
  /** Whether it has been sent, or the client has disconnected. */
  readonly closed: boolean;
  /** Whether nobody can be answered any more. */
  readonly destroyed: boolean;
  readonly headersSent: boolean;
  /** It has been sent, or the client has disconnected. */
  once(event: "close", listener: () => void): unknown;
  /**
   * @param headers names and values in turn
   * @param last whether the connection ends with this answer, as the headers then say
   */
  send(status: number, headers: readonly string[], payload: Payload, last: boolean): void;
}

export type AnyRequest = HttpRequest | WholeRequest;
export type AnyResponse = HttpResponse | WholeResponse;

export function isWhole(request: AnyRequest): request is WholeRequest {
  return "body" in request;
}

export function isSentWhole(response: AnyResponse): response is WholeResponse {
  return "send" in response;
}
