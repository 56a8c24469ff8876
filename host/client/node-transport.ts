/** One HTTP request to one node, with the caller's certificate and login. */

import { request as httpRequest, type IncomingMessage } from "node:http";
import type { SocketAddress } from "../transport/address.js";
import { Dialer } from "../transport/dialer.js";
import type { CredentialSource } from "../transport/tls/credentials.js";

export interface NodeRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | number>>;
  readonly body: Uint8Array | string;
  /** How long the node may be silent, in ms. */
  readonly timeout: number;
  /** Replaces `timeout` once the connection is open. */
  readonly timeoutOnceOpen: number;
  /** Ends the request, and its response. */
  readonly signal: AbortSignal;
}

/** The status of a response, and its body in pieces. */
export type NodeResponse = Pick<IncomingMessage, "statusCode"> & AsyncIterable<Uint8Array>;

/** Sends a request once. Rejects if there is no response: with an {@link UnsentError} if nothing was sent. */
export type NodeTransport<Response extends NodeResponse = NodeResponse> = (
  node: SocketAddress,
  request: NodeRequest,
) => Promise<Response>;

/** A request failed before any of it was sent. */
export class UnsentError extends Error {
  override readonly name = "UnsentError";
}

/** A node has neither responded nor closed the connection. */
export class SilenceError extends Error {
  override readonly name = "SilenceError";
}

/** A user's name and password. */
export interface Login {
  readonly name: string;
  readonly password: string;
}

/** The header "authorization" of a user's requests, over HTTP and gRPC alike (RFC 7617). */
export function authorization({ name, password }: Login): string {
  return `Basic ${Buffer.from(`${name}:${password}`).toString("base64")}`;
}

/** The headers for a login, or else for a bearer token. */
export function loginHeaders(login: Login | undefined, token?: string): Readonly<Record<string, string>> {
  if (login !== undefined) return { authorization: authorization(login) };
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}

/** How a caller identifies itself. */
export interface Access {
  /** Undefined without TLS. */
  readonly credentials?: CredentialSource | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A transport that opens a connection for each request. */
export function socketTransport({ credentials, headers: own }: Access = {}): NodeTransport<IncomingMessage> {
  return (node, { body, headers, method, path, signal, timeout, timeoutOnceOpen }) =>
    new Promise((resolve, reject) => {
      const dialer = new Dialer(credentials);
      const problem = dialer.checkHttp();
      if (problem !== undefined) throw new UnsentError(problem);
      const to = { host: node.host, port: node.port, createConnection: () => dialer.connect(node) };
      const all = { "content-length": Buffer.byteLength(body), ...own, ...headers };
      let response: IncomingMessage | undefined;
      const request = httpRequest({ ...to, method, path, headers: all }, (received) => {
        response = received;
        resolve(received);
      });
      let isSent = false;
      const onSilence = () => {
        const ms = Math.ceil(isSent ? timeoutOnceOpen : timeout);
        (response ?? request).destroy(new SilenceError(`no answer within ${ms} ms`));
      };
      request.once("socket", (socket) => {
        // The request's own timeout would begin only after connecting.
        socket.setTimeout(Math.ceil(timeout), onSilence);
        dialer.whenOpen(socket, () => {
          isSent = true;
          socket.setTimeout(Math.ceil(timeoutOnceOpen));
        });
      });
      signal.addEventListener("abort", () => request.destroy(new Error("the response is no longer needed")));
      request.once("close", () => dialer.close());
      request.on("error", (error) => reject(isSent ? error : new UnsentError(error.message, { cause: error })));
      request.end(body);
    });
}

/** Reads a response's body, and rejects if it is longer than `max` bytes. */
export async function readBody(response: NodeResponse, max = Number.POSITIVE_INFINITY): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  let length = 0;
  for await (const piece of response) {
    length += piece.length;
    if (length > max) throw new Error("the answer is much too long");
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}
