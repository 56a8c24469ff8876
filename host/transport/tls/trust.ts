/** The verification of a peer's certificate on an accepted connection. */

import type { TLSSocket } from "node:tls";

/**
 * The reason for a rejection, or "" for a trusted peer. Reading a certificate takes time, and requests ask again and
 * again.
 */
const known = new WeakMap<TLSSocket, string>();

export function isTrustedPeer(socket: TLSSocket): boolean {
  return verifyPeer(socket) === undefined;
}

/** Why the other side is not trusted; undefined if it is. */
export function verifyPeer(socket: TLSSocket): string | undefined {
  let reason = known.get(socket);
  if (reason === undefined) {
    reason = reasonFor(socket);
    known.set(socket, reason);
  }
  return reason === "" ? undefined : reason;
}

/**
 * Why a peer is not trusted, or "". `authorized` alone does not tell: Node also sets it for a resumed TLS 1.3 session
 * that never had a certificate, or whose certificate has expired since.
 */
function reasonFor(socket: TLSSocket): string {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return "there is none";
  if (!socket.authorized) return String(socket.authorizationError);
  return Date.parse(certificate.validTo) < Date.now() ? "CERT_HAS_EXPIRED" : "";
}
