/**
 * The server side of TLS: handshakes on connections that a listener has accepted.
 *
 * A resumed session keeps the certificate of its first handshake, and can be resumed again and again. So a session must
 * end once its certificate is of no use, or the client could never show a renewed one.
 */

import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type SecureVersion, type Server, type TLSSocket } from "node:tls";
import { BUN_HINT, runsBefore, warnOfRuntime } from "../../base/old-runtimes.js";
import { formatAddress } from "../address.js";
import type { CredentialSource, LoadedCredentials } from "./credentials.js";
import { checkResumption, expiryOfPeer, peerCertificateOf, verifyPeer } from "./trust.js";

const IS_DENO = "Deno" in globalThis;
const TICKET_KEY_BYTES = 48;
/** The fatal alert `certificate_expired`. It is not encrypted, so a client may report a bad record, which is fatal too. */
const FATAL_ALERT = Buffer.of(21, 3, 3, 0, 2, 2, 45);

export interface AcceptorOptions {
  readonly credentials: CredentialSource;
  /** The oldest TLS version that is accepted. */
  readonly minVersion: SecureVersion;
  /** The ALPN protocols that a client may ask for, the preferred one first. */
  readonly protocols?: readonly string[];
  /** The time limit for a handshake, in ms. */
  readonly timeoutMs: number;
  /** Called after a handshake, also with an untrusted peer. Only a trusted one has an `expiry`, in ms since 1970. */
  readonly onSecure: (secure: TLSSocket, accepted: Socket, expiry: number | undefined) => void;
  /** Called when a handshake has failed, and the connection has ended. */
  readonly onFailure: (origin: string, error: Error) => void;
}

export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #server: Server;
  /** The credentials of the server's context; undefined while that is limited to TLS 1.2. */
  #used: LoadedCredentials | undefined;
  /** The open connections, by remote address. */
  readonly #accepted = new Map<string, Socket>();
  /** When the first of the sessions under the current ticket keys must end, in ms since 1970. */
  #ticketsExpire = Number.POSITIVE_INFINITY;
  /** On Deno: the client whose session was ended last, and whether that had happened to it before. */
  #ended: { readonly address: unknown; readonly certificate: unknown; readonly isRepeated: boolean } | undefined;

  constructor(options: AcceptorOptions) {
    this.#options = options;
    if (runsBefore("bun", "1.4")) warnOfRuntime(`TLS ports never answer on this Bun: ${BUN_HINT}`);
    const { credentials, minVersion, timeoutMs, protocols } = options;
    this.#used = credentials.current;
    this.#server = createServer({
      ...this.#used.options,
      minVersion,
      ...(protocols === undefined ? {} : { ALPNProtocols: [...protocols] }),
      handshakeTimeout: timeoutMs,
      requestCert: true,
      rejectUnauthorized: false,
    });
    // It stays the same when the file changes, or good clients that go on resuming would be locked out.
    const authority = String(this.#used.options.ca);
    this.#server.on("secureConnection", (secure) => {
      if (IS_DENO) checkResumption(secure, authority);
      const rejection = verifyPeer(secure);
      const expiry = rejection === undefined ? expiryOfPeer(secure) : undefined;
      if (expiry !== undefined) this.#ticketsExpire = Math.min(this.#ticketsExpire, expiry);
      else if (peerCertificateOf(secure).valid_to !== undefined) this.#ticketsExpire = 0;
      const accepted = this.#accepted.get(originOf(secure));
      // A connection that was reset has no origin any more.
      if (accepted === undefined) secure.destroy();
      else if (IS_DENO && rejection === "CERT_HAS_EXPIRED" && secure.isSessionReused())
        this.#endSession(secure, accepted);
      else options.onSecure(secure, accepted, expiry);
    });
    this.#server.on("tlsClientError", (error, secure) => {
      options.onFailure(originOf(secure), error);
      secure.destroy();
    });
  }

  accept(socket: Socket): void {
    const { credentials, minVersion } = this.#options;
    const { current } = credentials;
    // This client keeps its session after errors, but cannot resume it under another version of TLS.
    if (this.#ended?.isRepeated && this.#ended.address === socket.remoteAddress && minVersion === "TLSv1.2") {
      this.#server.setSecureContext({ ...current.options, minVersion, maxVersion: minVersion });
      this.#used = undefined;
      this.#ended = undefined;
    } else if (current !== this.#used) {
      this.#server.setSecureContext({ ...current.options, minVersion });
      this.#used = current;
    }
    // On Bun 1.4, `setTicketKeys` throws.
    if (Date.now() >= this.#ticketsExpire && !runsBefore("bun", "1.5")) {
      this.#server.setTicketKeys(randomBytes(TICKET_KEY_BYTES));
      this.#ticketsExpire = Number.POSITIVE_INFINITY;
    }
    const origin = originOf(socket);
    this.#accepted.set(origin, socket);
    socket.once("close", () => this.#accepted.delete(origin));
    this.#server.emit("connection", socket);
  }

  /**
   * Deno ignores ticket keys. So there a resumed connection ends with a fatal error, after which a client must forget
   * its session (RFC 5246, 7.2.2).
   */
  #endSession(secure: TLSSocket, accepted: Socket): void {
    const certificate = peerCertificateOf(secure).fingerprint256;
    this.#ended = { address: secure.remoteAddress, certificate, isRepeated: certificate === this.#ended?.certificate };
    secure.on("error", () => undefined);
    accepted.end(FATAL_ALERT, () => secure.destroy());
  }
}

export function originOf({ remoteAddress = "unknown", remotePort = 0 }: Socket): string {
  return formatAddress(remoteAddress, remotePort);
}
