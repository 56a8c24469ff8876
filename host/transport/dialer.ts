/** Connects to other nodes, over TLS when there are credentials: for messages, for requests that are passed on, for commands. */

import { Agent, type AgentOptions, type ClientRequestArgs } from "node:http";
import { connect, type Socket } from "node:net";
import { connect as connectSecurely } from "node:tls";
import type { SocketAddress } from "./address.js";
import { Names, type SeenAt } from "./names.js";
import type { CredentialSource } from "./tls/credentials.js";
import { checkNodeIdentity } from "./tls/node-name.js";

export class Dialer {
  readonly #credentials: CredentialSource | undefined;
  readonly #names: Names;
  /** Sockets over which something can leave. */
  readonly #open = new WeakSet<object>();

  /** @param seenAt where else to look for a host */
  constructor(credentials?: CredentialSource, seenAt?: SeenAt) {
    this.#credentials = credentials;
    this.#names = new Names({ seenAt });
  }

  /** A socket that connects. With credentials, the other side has to show a certificate of a node, or of the host. */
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

  /** Calls back when what is written to a socket of this dialer can leave; at once if it already can. */
  whenOpen(socket: Pick<Socket, "once">, opened: () => void): void {
    if (this.#open.has(socket)) opened();
    else socket.once(this.#credentials === undefined ? "connect" : "secureConnect", opened);
  }

  /** Cancels the pending look-ups. */
  close(): void {
    this.#names.close();
  }
}

/** Keeps connections of a dialer for requests over HTTP. */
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
