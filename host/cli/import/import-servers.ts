/** The two servers of an import, and the translation of their errors for the command line. */

import type { GrpcClient } from "../../server/api/etcd/grpc-client.js";
import { RpcError } from "../../server/net/grpc/status.js";
import { meaningOf, type WaysIn } from "../process/etcd-errors.js";
import { UsageError } from "../process/output.js";

interface NamedServer extends WaysIn {
  readonly url: string;
  /** The flags that say whom to trust, and which certificate to show. */
  readonly ca: string;
  readonly cert: string;
}

export interface ImportServer extends NamedServer {
  readonly client: GrpcClient;
}

/** Hints by OpenSSL's error text, which is not for people. */
const TLS_PROBLEMS: readonly (readonly [RegExp, (server: NamedServer) => string])[] = [
  [
    /self.signed certificate|unable to (get|verify)/,
    ({ ca }) => `its certificate is of an authority that is not trusted: name that with ${ca}`,
  ],
  [
    /alert (certificate|bad certificate|unknown ca)/,
    ({ cert }) => `it serves only clients with a certificate that it trusts: give ${cert}`,
  ],
  [/wrong version number/, () => "it speaks no TLS: write http://"],
  [/alert handshake failure/, ({ cert }) => `it refuses TLS: write http:// if it speaks none, or else give ${cert}`],
];

/** Why a server did not do something. */
export function describeError(server: NamedServer, { message }: RpcError): string {
  const found = TLS_PROBLEMS.find(([pattern]) => pattern.test(message));
  if (found !== undefined) return found[1](server);
  const isPlain =
    server.url.startsWith("http:") && /^(Protocol error|the connection was closed|read ECONNRESET)$/.test(message);
  return isPlain ? `${message}. If it speaks TLS, write https://` : meaningOf(message, server);
}

/**
 * Does something with a server.
 * @throws {UsageError} that names it
 */
export async function ask<T>(server: ImportServer, act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    throw error instanceof RpcError ? new UsageError(`${server.url}: ${describeError(server, error)}`) : error;
  }
}
