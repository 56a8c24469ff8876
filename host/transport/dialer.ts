/** Connects to other nodes, over TLS if there are credentials: for Raft, forwarded requests, and the command line. */

import { Agent, type AgentOptions, type ClientRequestArgs } from "node:http";
import { connect, type Socket } from "node:net";
import { connect as connectSecurely } from "node:tls";
import { BUN_HINT, runsBefore } from "../base/old-runtimes.js";
import type { SocketAddress } from "./address.js";
import { Names, type SeenAt } from "./names.js";
import type { CredentialSource } from "./tls/credentials.js";
import { checkNodeIdentity } from "./tls/node-name.js";
import { expectSafeTlsClient } from "./tls/trust.js";

export class Dialer {
  readonly #credentials: CredentialSource | undefined;
  readonly #names: Names;
  /** The sockets that have connected, and finished their TLS handshake if they use TLS. */
  readonly #open = new WeakSet<object>();

  /** @param seenAt gives a further address for a host name: the one from which that peer is connected */
  constructor(credentials?: CredentialSource, seenAt?: SeenAt) {
    if (credentials !== undefined) expectSafeTlsClient();
    this.#credentials = credentials;
    this.#names = new Names({ seenAt });
  }

  /** Opens a connection. With credentials, the other side has to show a certificate of a node, or of the host. */
  readonly connect = ({ host, port }: SocketAddress): Socket => {
    const { lookup } = this.#names;
    const socket =
      this.#credentials === undefined
        ? connect({ host, port, lookup })
        : connectSecurely({
            host,
            port,
            lookup,
            checkServerIdentity: checkNodeIdentity,
            secureContext: this.#credentials.current.context,
          });
    this.whenOpen(socket, () => this.#open.add(socket));
    return socket.setNoDelay(true).setKeepAlive(true);
  };

  /** Why `node:http` must not be given a request for this dialer; undefined if it may. */
  checkHttp(): string | undefined {
    // That Bun ignores `createConnection`, and opens a plain connection of its own.
    if (this.#credentials === undefined || !runsBefore("bun", "1.4")) return undefined;
    return `this Bun would send the request without TLS: ${BUN_HINT}`;
  }

  /** Calls back when a socket of this dialer is connected and can send; at once if it already is. */
  whenOpen(socket: Pick<Socket, "once">, opened: () => void): void {
    if (this.#open.has(socket)) opened();
    else socket.once(this.#credentials === undefined ? "connect" : "secureConnect", opened);
  }

  /** Cancels the pending look-ups. */
  close(): void {
    this.#names.close();
  }
}

/** An HTTP agent that opens its connections with a {@link Dialer}. */
export class DialingAgent extends Agent {
  constructor(
    private readonly dialer: Dialer,
    options: AgentOptions,
  ) {
    super(options);
  }

  override createConnection({ host, port }: ClientRequestArgs): Socket {
    return this.dialer.connect({ host: host ?? "", port: Number(port) });
  }
}
