/**
 * Transport over TCP. With credentials it is TLS both ways, and the certificate of each node has to name it; without them nothing
 * is encrypted and nobody is authenticated, for nodes that trust their network.
 *
 * Two nodes share one connection, which carries messages both ways, whichever of them opened it (link.ts). It is enough
 * if one of them knows the other and can reach it. For example, a node that was away during membership changes can hear
 * from a leader whose address it does not have; it could not learn the address in any other way.
 *
 * Addresses are "host:port", IPv6 hosts in brackets. frame.ts describes the frames, connection.ts their order.
 */

import { randomBytes } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { expectObject, kindOfSecret } from "../../base/checks.js";
import { expectKnownOptions } from "../../base/warning.js";
import { type NodeId, type Transport, TransportError, type TransportEvents } from "../../traits/transport.js";
import { formatAddress, MAX_PORT, parseAddress } from "../address.js";
import { checkSocket } from "../check-socket.js";
import { NO_IDENTITY } from "../cluster-identity.js";
import { Dialer } from "../dialer.js";
import { expectTls } from "../exposure.js";
import { splitToFit } from "../message-splitting.js";
import { type Notice, NoticeThrottle } from "../notice.js";
import { type CredentialSource, Credentials } from "../tls/credentials.js";
import { type TlsMode, tlsPolicyOf } from "../tls/mode.js";
import { expectOwnCertificate } from "../tls/own-certificate.js";
import { certificateFrom, expectOneSource } from "../tls/secret.js";
import { emptyStats, SocketSet, type TcpContext, type TcpStats } from "./context.js";
import { PROTOCOL_VERSION } from "./hello.js";
import { resolveLimits, type TcpLimits } from "./limits.js";
import { Links } from "./links.js";
import { Listener } from "./listener.js";

/** The transport's settings, and any limits that differ from their defaults. */
export interface TcpTransportOptions extends Partial<TcpLimits> {
  /** This node's id, 1 to 4294967295. */
  readonly id: NodeId;
  /** The cluster's id, an unsigned 64-bit number; nodes of another cluster are refused. */
  readonly cluster: bigint;
  /**
   * The cluster's random identity, or 0n until this node knows it. Nodes with another one are refused, whatever their
   * `cluster` is.
   */
  readonly identity?: (() => bigint) | undefined;
  /** @deprecated Has no effect: releases up to 2.0.0 always refuse this node's connections. */
  readonly isUpgraded?: (() => boolean) | undefined;
  /** Name or address of the interface to listen on, an IPv6 address without brackets. "0.0.0.0" or "::" for all. */
  readonly host: string;
  /** Port to listen on, 0 to 65535; at 0 the system chooses one, see {@link TcpTransport.address}. */
  readonly port: number;
  /** Turns TLS on with a random text of at least 32 characters that all nodes share. */
  readonly secret?: string | undefined;
  /** In place of `secret`: a certificate, its key and its CA. */
  readonly tls?: CredentialSource | undefined;
  /** The step that this node has reached, while a running cluster turns TLS on. Default "require". */
  readonly tlsMode?: TlsMode | undefined;
  /**
   * Allows a `host` beyond loopback without TLS. Anyone who reaches the port can then act as a node. Default: the
   * variable METALRAFT_INSECURE.
   */
  readonly insecure?: boolean | undefined;
  /** Receives the notices for an operator. May be called from inside `send` and must not throw. */
  readonly onNotice?: (notice: Notice) => void;
  /** Draws the jitter of reconnecting: a number in [0, 1). Default Math.random. */
  readonly random?: () => number;
}

const MAX_NODE_ID = 0xffffffff;
const OPTIONS = [
  "id",
  "cluster",
  "identity",
  "isUpgraded",
  "host",
  "port",
  "secret",
  "tls",
  "tlsMode",
  "insecure",
  "onNotice",
  "random",
] satisfies (keyof TcpTransportOptions)[];

/**
 * A node's transport over TCP, with or without TLS.
 * @example
 * const transport = new TcpTransport({ cluster: 7n, id: 1, host: "0.0.0.0", port: 7001, secret });
 */
export class TcpTransport implements Transport {
  readonly #id: NodeId;
  readonly #host: string;
  readonly #port: number;
  readonly #context: TcpContext;
  readonly #listener: Listener;
  readonly #gate: NoticeThrottle;
  readonly #links: Links;
  readonly #dialer: Dialer;
  readonly #tls: CredentialSource | undefined;
  /** The peers' addresses, as given. */
  readonly #addresses = new Map<NodeId, string>();
  #events: TransportEvents | undefined;
  #listening: Promise<number> | undefined;
  #boundPort: number | undefined;
  #stopped = false;

  /** @throws TransportError that names an option out of its range, or if strangers could reach the port. */
  constructor(options: TcpTransportOptions) {
    checkOptions(options);
    const { id, cluster, host, port, onNotice, random = Math.random, secret } = options;
    const limits = resolveLimits(options);
    expectKnownOptions("TcpTransport", options, [...OPTIONS, ...Object.keys(limits)]);
    const tls = secret === undefined ? options.tls : new Credentials(certificateFrom(secret, id));
    const policy = tlsPolicyOf(tls, options.tlsMode);
    expectTls(options, policy, options.insecure);
    if (tls !== undefined) {
      expectOwnCertificate(optionsIn(tls), id);
      tls.addCheck?.((options) => expectOwnCertificate(options, id));
    }
    this.#id = id;
    this.#host = host;
    this.#port = port;
    this.#tls = tls;
    const identity = { version: PROTOCOL_VERSION, sender: id, cluster, incarnation: randomBytes(8).readBigUInt64LE() };
    let hellos = 0n;
    this.#dialer = new Dialer(policy.dialing);
    this.#context = {
      identity,
      clusterIdentity: options.identity,
      nextHello: () => ({
        ...identity,
        number: ++hellos,
        clusterIdentity: options.identity?.() ?? NO_IDENTITY,
      }),
      connect: this.#dialer.connect,
      limits,
      random,
      stats: emptyStats(),
      sockets: new SocketSet(),
      newGate: () => new NoticeThrottle(onNotice, limits.noticeIntervalMs, () => performance.now()),
      // The only way to the node. Once stopped, the node receives nothing, not even the rest of a chunk that is being
      // decoded.
      events: {
        message: (bytes) => this.#events?.message(bytes),
        unreachable: (peer, reason) => this.#events?.unreachable(peer, reason),
      },
    };
    this.#gate = this.#context.newGate();
    this.#links = new Links(this.#context, this.#gate);
    this.#listener = new Listener(this.#context, this.#gate, (socket) => this.#links.accept(socket), policy);
  }

  get id(): NodeId {
    return this.#id;
  }

  get cluster(): bigint {
    return this.#context.identity.cluster;
  }

  /** The maximum length of a message. Of a longer one, only a part that the receiver can use is sent. */
  get maxMessageBytes(): number {
    return this.#context.limits.maxMessageBytes;
  }

  /** @internal */
  get queueLimits(): Transport["queueLimits"] {
    return this.#context.limits;
  }

  /**
   * Where this node listens, in the form that `addPeer` takes. If port 0 was requested, this has the one that the
   * system chose.
   * @throws Error before `start` has resolved.
   */
  get address(): string {
    if (this.#boundPort === undefined) throw new Error("the address is known once start() has resolved");
    return formatAddress(this.#host, this.#boundPort);
  }

  /** A copy of the counters as they are now. */
  get stats(): Readonly<TcpStats> {
    return { ...this.#context.stats };
  }

  /** The peers that are connected at the moment, as far as is known. */
  get connected(): readonly NodeId[] {
    return this.#links.connected;
  }

  connectedPeers(): readonly NodeId[] {
    return this.connected;
  }

  /**
   * The ms that the last ping took to a peer and back, including the queue before it. There is one a second. Undefined
   * before the first.
   */
  roundTripTo(peer: NodeId): number | undefined {
    return this.#links.roundTripTo(peer);
  }

  /** The IP address of a connected peer that was added with this host. Name servers may still know an earlier one. */
  seenAt(host: string): string | undefined {
    return this.#links.seenAt(host);
  }

  /** Number of open sockets in any state, without the one that listens. */
  get openSockets(): number {
    return this.#context.sockets.size;
  }

  /** Starts listening, then connects to the peers. A transport can start only once; after `stop`, create a new one. */
  async start(events: TransportEvents): Promise<void> {
    if (this.#listening !== undefined || this.#stopped) throw new Error("a transport can start only once");
    this.#events = events;
    const listen = () => this.#listener.listen(this.#host, this.#port);
    this.#listening = this.#tls?.selfTest?.().then(listen) ?? listen();
    this.#boundPort = await this.#listening;
    if (!this.#stopped) this.#links.start();
  }

  /** Keeps a connection to the peer from now on, and opens it unless the peer has. If the peer's address changed,
   * connects to the new one. An address that cannot be parsed is not an error here, because it may come from the
   * replicated log. A notice reports it, and the peer is not connected until it has another. This node's own id is
   * ignored. */
  addPeer(peer: NodeId, address: string): void {
    if (peer === this.#id || this.#stopped || this.#addresses.get(peer) === address) return;
    try {
      this.#links.add(peer, parseAddress(address));
      this.#addresses.set(peer, address);
    } catch (error) {
      if (!(error instanceof TransportError)) throw error;
      this.removePeer(peer);
      this.#gate.tell("bad-address", `node ${peer}: ${error.message}`, peer);
    }
  }

  /** Drops messages that wait for the peer, unless the peer has connected to this node. Messages from the peer are
   * still received: the core decides about them, and may have to tell the peer that it was removed. */
  removePeer(peer: NodeId): void {
    this.#addresses.delete(peer);
    this.#links.remove(peer);
  }

  send(to: NodeId, bytes: Uint8Array, mayWait?: boolean): void {
    if (!this.#stopped) this.#links.send(to, splitToFit(bytes, this.maxMessageBytes), mayWait);
  }

  /** Closes everything at once, without waiting for messages to be sent. May be called again, and at any time. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#events = undefined;
    this.#links.close();
    this.#dialer.close();
    // A server that has not started listening yet cannot be closed; one that failed to is already closed.
    await this.#listening?.catch(() => undefined);
    const closed = this.#listener.close();
    await this.#context.sockets.destroyAll();
    await closed;
  }
}

function checkOptions(options: TcpTransportOptions): void {
  expectObject("the options object of a transport", options);
  const { id, port } = options;
  if (!Number.isInteger(id) || id < 1 || id > MAX_NODE_ID) {
    throw new TransportError(`id is ${kindOfSecret(id)}: give a whole number from 1 to ${MAX_NODE_ID}`);
  }
  if (!Number.isInteger(port) || port < 0 || port > MAX_PORT) {
    throw new TransportError(`port is ${kindOfSecret(port)}: give a whole number from 0 to ${MAX_PORT}`);
  }
  checkSocket(options);
  expectOneSource(options);
}

/** @throws {TransportError} if `tls` is not a credential source, such as an object of file names */
function optionsIn(tls: CredentialSource | null): SecureContextOptions {
  const options: SecureContextOptions | undefined = tls?.current?.options;
  if (options !== undefined) return options;
  throw new TransportError(
    `tls is ${kindOfSecret(tls)}: give new Credentials({ ca, cert, key }), with the names of the files`,
  );
}
