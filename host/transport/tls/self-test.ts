/**
 * A TLS handshake of a node with itself, in memory. Only OpenSSL knows all its reasons to refuse a chain: an expired or constrained
 * authority, a weak key, an unknown critical extension. So a node's files must pass a handshake before other nodes see them.
 */

import { Duplex } from "node:stream";
import { connect, createServer, type SecureContext, type SecureContextOptions } from "node:tls";
import { reasonOf } from "../../base/fs-errors.js";

/** @returns why the handshake fails; undefined if each side accepts the other */
export function testHandshake(
  options: SecureContextOptions,
  secureContext: SecureContext,
): Promise<string | undefined> {
  const [near, far] = duplexPair();
  return new Promise<string | undefined>((resolve) => {
    const fail = (error: unknown) => resolve(reasonOf(error));
    createServer({ ...options, requestCert: true, rejectUnauthorized: false })
      .on("secureConnection", (socket) => {
        socket.on("error", fail);
        resolve(socket.authorized ? undefined : String(socket.authorizationError));
      })
      .on("tlsClientError", fail)
      .emit("connection", far);
    // Host names are for clients to check: nodes check the node's id.
    connect({ socket: near, secureContext, checkServerIdentity: () => undefined }).on("error", fail);
  }).finally(() => {
    near.destroy();
    far.destroy();
  });
}

/** Two streams, of which each reads what is written to the other. */
function duplexPair(): readonly [Duplex, Duplex] {
  const end = (other: () => Duplex) =>
    new Duplex({
      read: () => undefined,
      write: (chunk, _, done) => {
        setImmediate(() => other().push(chunk));
        done();
      },
    });
  const near: Duplex = end(() => far);
  const far: Duplex = end(() => near);
  return [near, far];
}
