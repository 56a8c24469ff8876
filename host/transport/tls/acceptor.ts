/** The server side of TLS: handshakes on connections that a listener has accepted. */

import type { Socket } from "node:net";
import { createServer, type SecureVersion, type Server, type TLSSocket } from "node:tls";
import { BUN_HINT, runsBefore, warnOfRuntime } from "../../base/old-runtimes.js";
import { formatAddress } from "../address.js";
import type { CredentialSource, LoadedCredentials } from "./credentials.js";
import { checkResumption } from "./trust.js";

export interface AcceptorOptions {
  readonly credentials: CredentialSource;
  /** The oldest TLS version that is accepted. */
  readonly minVersion: SecureVersion;
  /** The ALPN protocols that a client may ask for, the preferred one first. */
  readonly protocols?: readonly string[];
  /** The time limit for a handshake, in ms. */
  readonly timeoutMs: number;
  /** Called after a handshake. The caller has to check whether the other side's certificate is trusted. */
  readonly onSecure: (secure: TLSSocket, accepted: Socket) => void;
  /** Called when a handshake has failed, and the connection has ended. */
  readonly onFailure: (origin: string, error: Error) => void;
}

export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #server: Server;
  #used: LoadedCredentials;
  /** The connections whose handshake is in progress, by remote address. */
  readonly #accepted = new Map<string, Socket>();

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
      if ("Deno" in globalThis) checkResumption(secure, authority);
      const accepted = this.#accepted.get(originOf(secure));
      // A connection that was reset has no origin any more.
      if (accepted === undefined) secure.destroy();
      else options.onSecure(secure, accepted);
    });
    this.#server.on("tlsClientError", (error, secure) => {
      options.onFailure(originOf(secure), error);
      secure.destroy();
    });
  }

  accept(socket: Socket): void {
    const { credentials, minVersion } = this.#options;
    const { current } = credentials;
    if (current !== this.#used) this.#server.setSecureContext({ ...current.options, minVersion });
    this.#used = current;
    const origin = originOf(socket);
    this.#accepted.set(origin, socket);
    socket.once("close", () => this.#accepted.delete(origin));
    this.#server.emit("connection", socket);
  }
}

export function originOf({ remoteAddress = "unknown", remotePort = 0 }: Socket): string {
  return formatAddress(remoteAddress, remotePort);
}
