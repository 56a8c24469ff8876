/** The server side of TLS: handshakes on connections that a listener has accepted. */

import type { Socket } from "node:net";
import { createServer, type SecureVersion, type Server, type TLSSocket } from "node:tls";
import { formatAddress } from "../address.js";
import type { CredentialSource, LoadedCredentials } from "./credentials.js";

export interface AcceptorOptions {
  readonly credentials: CredentialSource;
  /** The oldest version that is spoken. */
  readonly minVersion: SecureVersion;
  /** Protocols that may be asked for, the preferred one first. */
  readonly protocols?: readonly string[];
  /** ms for a handshake. */
  readonly timeoutMs: number;
  /** Whether the other side has shown a certificate that is trusted is for the caller to look at. */
  readonly onSecure: (secure: TLSSocket, accepted: Socket) => void;
  /** A handshake came to nothing, and the connection has ended. */
  readonly onFailure: (origin: string, error: Error) => void;
}

export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #server: Server;
  #used: LoadedCredentials;
  /** Connections that shake hands, by where they come from. */
  readonly #accepted = new Map<string, Socket>();

  constructor(options: AcceptorOptions) {
    this.#options = options;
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
    this.#server.on("secureConnection", (secure) => {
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
