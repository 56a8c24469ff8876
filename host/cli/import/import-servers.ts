/** The two servers of an import, and the translation of their errors for the command line. */

import { setTimeout as sleep } from "node:timers/promises";
import { ELSEWHERE } from "../../server/api/etcd/errors.js";
import type { GrpcClient } from "../../server/api/etcd/grpc-client.js";
import { RpcError } from "../../server/grpc/status.js";
import { meaningOf, type WaysIn } from "../process/etcd-errors.js";
import { tell, UsageError } from "../process/output.js";

interface NamedServer extends WaysIn {
  readonly url: string;
  /** The flags that say whom to trust, and which certificate to show. */
  readonly ca: string;
  readonly cert: string;
}

export interface ImportServer extends NamedServer {
  readonly client: GrpcClient;
}

/** The meaning of {@link ELSEWHERE}, whose text is for etcd's clients. */
const CANNOT_SERVE = "it has no leader, has not caught up, or is a witness";
/** ms between two requests to a node that cannot serve. */
const RETRY_MS = 200;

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
  if (message === ELSEWHERE.message) return `${CANNOT_SERVE}. Start a majority of its cluster, or name another node`;
  const found = TLS_PROBLEMS.find(([pattern]) => pattern.test(message));
  if (found !== undefined) return found[1](server);
  const isPlain =
    server.url.startsWith("http:") && /^(Protocol error|the connection was closed|read ECONNRESET)$/.test(message);
  return isPlain ? `${message}. If it speaks TLS, write https://` : meaningOf(message, server);
}

/**
 * Runs a request to one of the servers.
 * @throws {UsageError} that names it
 */
export async function ask<T>(server: NamedServer, act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    throw error instanceof RpcError ? new UsageError(`${server.url}: ${describeError(server, error)}`) : error;
  }
}

/**
 * Like {@link ask}, but repeats the request while the node cannot serve, as just after its start.
 * @param timeout in ms
 */
export function askOnceServing<T>(server: NamedServer, timeout: number, act: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + timeout;
  return ask(server, async () => {
    for (let attempt = 1; ; attempt++) {
      try {
        return await act();
      } catch (error) {
        if (!(error instanceof RpcError) || error.message !== ELSEWHERE.message) throw error;
        if (performance.now() >= deadline) throw error;
      }
      if (attempt === 1) tell(`waiting for ${server.url}: ${CANNOT_SERVE}`);
      await sleep(RETRY_MS);
    }
  });
}
