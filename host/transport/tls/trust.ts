/** The verification of a peer's certificate. */

import type { Socket } from "node:net";
import type { DetailedPeerCertificate, PeerCertificate, TLSSocket } from "node:tls";
import { runsBefore } from "../../base/old-runtimes.js";
import { TransportError } from "../../traits/transport.js";

/**
 * The reason for a rejection, or "" for a trusted peer. Reading a certificate takes time, and requests ask again and
 * again.
 */
const known = new WeakMap<TLSSocket, string>();
/** The longest wait between two looks at the date. Timers do not follow a clock that is set, or a computer's sleep. */
const EXPIRY_CHECK_MS = 60_000;

/** @throws {TransportError} if this runtime would send data over TLS to a server that it has not verified */
export function expectSafeTlsClient(): void {
  if (runsBefore("deno", "2.9.10"))
    throw new TransportError("this Deno may trust a server that your CA never signed: use Deno 2.9.10 or newer");
}

export function isEncrypted(socket: Socket): socket is TLSSocket {
  return "encrypted" in socket;
}

/**
 * The fields of the peer's certificate, if it has one. The two ways to an `X509Certificate` are both unsafe:
 * - In Node 20 and 24, `getPeerX509Certificate()` never frees the issuers that the peer has sent.
 * - `new X509Certificate(raw)` looks for PEM first, and so reads any certificate that the verified one quotes.
 */
export function peerCertificateOf(socket: TLSSocket): Partial<PeerCertificate> {
  return socket.getPeerCertificate() ?? {};
}

/** The fingerprints of the certificates that have passed a full handshake on Deno, by the PEM of their authority. */
const verified = new Map<string, Set<string>>();

/**
 * Distrusts a resumed session unless this authority has verified its certificate. Deno sets `authorized` for every
 * resumed session, even if its certificate had failed, and all servers of a process share their sessions there.
 * A certificate that is shown again after its expiry is forgotten: its holder has no other, so ending its sessions
 * would only make its connections fail.
 */
export function checkResumption(socket: TLSSocket, authority: string): void {
  const fingerprints = verified.get(authority) ?? new Set();
  verified.set(authority, fingerprints);
  const { fingerprint256, valid_to = "" } = peerCertificateOf(socket);
  if (fingerprint256 === undefined) return;
  if (socket.isSessionReused()) {
    if (!fingerprints.has(fingerprint256)) known.set(socket, "unverified session; connect without resuming it");
  } else if (Date.parse(valid_to) < Date.now()) fingerprints.delete(fingerprint256);
  else if (socket.authorized) fingerprints.add(fingerprint256);
}

export function isTrustedPeer(socket: TLSSocket): boolean {
  return verifyPeer(socket) === undefined;
}

/**
 * Ends a trusted peer's connection when its certificate expires, or one that vouches for it. Refusing only its requests
 * would leave its watches open, and keep it from showing a renewed certificate.
 */
export function closeAtExpiry(socket: TLSSocket, end: number): void {
  let timer: NodeJS.Timeout | undefined;
  const check = () => {
    const left = end - Date.now();
    if (left < 0) socket.destroy();
    else timer = setTimeout(check, Math.min(left + 1, EXPIRY_CHECK_MS)).unref();
  };
  socket.once("close", () => clearTimeout(timer));
  check();
}

/** The first end in a trusted peer's chain, in ms since 1970. An issuer that has ended was not needed to verify it. */
export function expiryOfPeer(socket: TLSSocket): number {
  const own = socket.getPeerCertificate(true);
  // A root is its own issuer. The loop also visits the certificates that it adds.
  const chain = new Set<DetailedPeerCertificate>([own]);
  for (const { issuerCertificate } of chain) if (issuerCertificate) chain.add(issuerCertificate);
  const ends = [...chain].map(({ valid_to }) => Date.parse(valid_to));
  return Math.min(...ends.filter((end, at) => at === 0 || end >= Date.now()));
}

/** Why this side has given up a connection that it opened; undefined unless it did not trust the other side. */
export function describeDistrust(socket: Socket): string | undefined {
  if (!isEncrypted(socket) || !socket.authorizationError) return undefined;
  return `its certificate is not trusted (${socket.authorizationError}): give all members the same secret or authority`;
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
  const validTo = peerCertificateOf(socket).valid_to;
  if (validTo === undefined) return "there is none";
  if (!socket.authorized) return String(socket.authorizationError);
  return Date.parse(validTo) < Date.now() ? "CERT_HAS_EXPIRED" : "";
}
