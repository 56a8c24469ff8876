/** The context that all connections of one TCP transport share. */

import type { Socket } from "node:net";
import type { TransportEvents } from "../../traits/transport.js";
import type { SocketAddress } from "../address.js";
import type { NoticeThrottle } from "../notice.js";
import type { Hello, Identity } from "./hello.js";
import type { TcpLimits } from "./limits.js";

/** Counts since the transport was made. They only rise. */
export interface TcpStats {
  /** Messages handed to the node. */
  messagesIn: number;
  /** Messages passed to a socket. How many of them a breaking connection loses is unknown. */
  messagesOut: number;
  /** Bytes received, including framing, hellos and pings, and those of refused connections. */
  bytesIn: number;
  /** Bytes of messages passed to a socket, including framing. */
  bytesOut: number;
  /** Writes that were needed for `messagesOut`. */
  writes: number;
  /** Messages dropped before a socket took them: the queue was full, the peer out of reach, or the message too long. */
  dropped: number;
  /** How often a peer became connected, in either direction, or a new process of it replaced an earlier
   * one. */
  connects: number;
  /** The `connects` that were not the first with their peer. */
  reconnects: number;
  /** Connections closed because of what was received: an invalid, damaged, overlong or unexpected frame. */
  badFrames: number;
  /** Connections in either direction that were refused because of their hello. */
  refused: number;
  /** Connections refused because there were too many. */
  turnedAway: number;
}

export function emptyStats(): TcpStats {
  return {
    messagesIn: 0,
    messagesOut: 0,
    bytesIn: 0,
    bytesOut: 0,
    writes: 0,
    dropped: 0,
    connects: 0,
    reconnects: 0,
    badFrames: 0,
    refused: 0,
    turnedAway: 0,
  };
}

export interface TcpContext {
  readonly identity: Identity;
  /** The identity of the cluster, as far as this node knows it by now. */
  readonly clusterIdentity?: (() => bigint) | undefined;
  /** This node's next hello. */
  nextHello(): Hello;
  /** A socket that connects to an address. */
  connect(address: SocketAddress): Socket;
  readonly limits: TcpLimits;
  readonly stats: TcpStats;
  readonly events: TransportEvents;
  readonly sockets: SocketSet;
  readonly random: () => number;
  /** Creates a throttle for notices. Each peer and the listener have their own, so one cannot silence another. */
  newGate(): NoticeThrottle;
}

/** All open sockets, so that stopping can wait for them. */
export class SocketSet {
  readonly #open = new Set<Socket>();

  add(socket: Socket): void {
    this.#open.add(socket);
    socket.once("close", () => this.#open.delete(socket));
  }

  /** Stops tracking a socket that another one wraps, and will close. */
  forget(socket: Socket): void {
    this.#open.delete(socket);
  }

  get size(): number {
    return this.#open.size;
  }

  /** Resolves when all sockets are closed. */
  async destroyAll(): Promise<void> {
    const closing = [...this.#open].map(
      (socket) => new Promise<void>((resolve) => socket.once("close", () => resolve())),
    );
    for (const socket of this.#open) socket.destroy();
    await Promise.all(closing);
  }
}
