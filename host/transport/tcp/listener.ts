/** The listening socket. It accepts a limited number of connections. */

import { createServer, type Server, type Socket } from "node:net";
import { codeOf } from "../../base/fs-errors.js";
import { TransportError } from "../../traits/transport.js";
import { formatAddress } from "../address.js";
import type { NoticeThrottle } from "../notice.js";
import { sniff } from "../sniff.js";
import { Acceptor, originOf } from "../tls/acceptor.js";
import type { CredentialSource } from "../tls/credentials.js";
import type { TlsPolicy } from "../tls/mode.js";
import { verifyPeer } from "../tls/trust.js";
import type { TcpContext } from "./context.js";

type Accept = (socket: Socket) => void;

export class Listener {
  readonly #gate: NoticeThrottle;
  readonly #server: Server;

  constructor(
    context: TcpContext,
    gate: NoticeThrottle,
    accept: Accept,
    { accepting, isRequired }: TlsPolicy<CredentialSource>,
  ) {
    this.#gate = gate;
    this.#server = createServer({ noDelay: true, keepAlive: true });
    this.#server.maxConnections = context.limits.maxConnections;
    const secured = accepting && this.#secured(context, accept, accepting);
    this.#server.on(
      "connection",
      secured === undefined ? accept : isRequired ? secured : either(context, accept, secured),
    );
    this.#server.on("drop", (from) => {
      context.stats.turnedAway += 1;
      const origin = from === undefined ? "an unknown address" : originOf(from as Socket);
      const text = `${context.limits.maxConnections} connections are already open: raise maxConnections if all are peers`;
      this.#gate.tell("too-many-connections", `connection from ${origin} turned away: ${text}`);
    });
  }

  /** Accepts only peers with a trusted certificate. Its name is checked against their hello. */
  #secured(context: TcpContext, accept: Accept, credentials: CredentialSource): Accept {
    const refuse = (origin: string, reason: string) => {
      context.stats.refused += 1;
      this.#gate.tell("refused", `connection from ${origin}: ${reason}`);
    };
    const acceptor = new Acceptor({
      credentials,
      minVersion: "TLSv1.3",
      timeoutMs: context.limits.helloTimeoutMs,
      onSecure: (secure, accepted) => {
        context.sockets.forget(accepted);
        const rejection = verifyPeer(secure);
        if (rejection === undefined) accept(secure);
        else {
          context.sockets.add(secure);
          refuse(originOf(secure), `its certificate is not trusted: ${rejection}`);
          secure.destroy();
        }
      },
      onFailure: (origin, error) => {
        // Two nodes that dial each other need only one of the connections.
        if (codeOf(error) === "ECONNRESET") return;
        refuse(origin, `no TLS with it, as all nodes of this cluster speak: ${reasonOf(error)}`);
      },
    });
    return (socket) => {
      context.sockets.add(socket);
      acceptor.accept(socket);
    };
  }

  /**
   * Listens on `host`, port `port`.
   * @returns the port, which the system chooses if `port` is 0.
   */
  listen(host: string, port: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const failed = (error: NodeJS.ErrnoException): void => {
        const text = `cannot listen on ${formatAddress(host, port)}: ${hint(error, port)}`;
        reject(new TransportError(text, { cause: error }));
      };
      this.#server.once("error", failed);
      this.#server.listen({ host, port }, () => {
        this.#server.off("error", failed);
        this.#server.on("error", (error) => this.#gate.tell("listen-failed", `listening: ${error.message}`));
        const bound = this.#server.address();
        resolve(bound !== null && typeof bound === "object" ? bound.port : port);
      });
    });
  }

  /** Stops listening. Resolves when the accepted sockets, which others close, are closed too. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
    });
  }
}

/** Passes a connection on by its first byte, which is never the same in a frame and in TLS. */
function either(context: TcpContext, plain: Accept, secured: Accept): Accept {
  return (socket) => {
    context.sockets.add(socket.on("error", () => undefined));
    sniff(socket, context.limits.helloTimeoutMs, (protocol) => {
      if (protocol === "tls") secured(socket);
      else plain(socket.resume());
    });
  };
}

/** The short reason of a TLS error, without the rest of OpenSSL's message. */
function reasonOf(error: Error): string {
  return "reason" in error ? String(error.reason) : error.message;
}

/** Why listening failed, and what to do about it. */
function hint(error: NodeJS.ErrnoException, port: number): string {
  switch (error.code) {
    case "EADDRINUSE":
      return `port ${port} is taken: stop the process that uses it, or choose another port`;
    case "EACCES":
      return `not permitted to use port ${port}: choose one above 1023`;
    case "EADDRNOTAVAIL":
    case "ENOTFOUND":
      return "this machine has no such address: listen on one it has, or on 0.0.0.0 or :: for all of them";
    default:
      return `${error.message}: choose another host or port`;
  }
}
