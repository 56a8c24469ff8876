/**
 * The connection limiter for clients. A process may open only so many descriptors, and Raft, the disk and forwarded
 * requests need some. Clients get the rest. When all slots are taken, the connection that has been idle for the longest
 * time is closed. So clients with unused connections lock out no others.
 */

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { isLoopback, subnetOf } from "./client-subnet.js";

/** The maximum number of slots, whatever the process may open: a connection costs memory, too. */
const MAX_SLOTS = 8192;
/** The descriptors reserved for files, Raft peers, and requests forwarded to a leader (forwarder.ts). */
const RESERVED_DESCRIPTORS = 400;
/** The descriptor limit that is assumed if the system does not report one. */
const USUAL_DESCRIPTORS = 1024;
const LIMITS_FILE = "/proc/self/limits";

/** The share of the slots for clients of gRPC: these keep their connections, whether they use them or not. */
const GRPC_SHARE = 0.75;

/** The share of all slots, and of an address's slots, for connections with live queries: these are never idle. */
const STREAM_SHARE = 0.75;

/** Slots for clients in a process that may open this many descriptors. */
export function maxConnectionsFor(descriptors: number): number {
  const left = Math.max(descriptors - RESERVED_DESCRIPTORS, Math.floor(descriptors / 2));
  return Math.min(MAX_SLOTS, left);
}

/** How many descriptors this process may have open. Without `/proc`, a shell tells, because it inherits the limit. */
export function descriptorLimit(platform = process.platform): number {
  // Sockets on Windows are no descriptors, and only memory limits their number.
  if (platform === "win32") return Number.POSITIVE_INFINITY;
  try {
    const limit =
      platform === "linux" && existsSync(LIMITS_FILE)
        ? /^Max open files\s+(\S+)/m.exec(readFileSync(LIMITS_FILE, "utf8"))?.[1]
        : execFileSync("/bin/sh", ["-c", "ulimit -n"], { encoding: "utf8", stdio: "pipe" }).trim();
    return limit === "unlimited" ? Number.POSITIVE_INFINITY : Number(limit) || USUAL_DESCRIPTORS;
  } catch {
    return USUAL_DESCRIPTORS;
  }
}

/** The state of a connection as its protocol's server sees it. */
interface Use {
  /** Whether no request is in flight. */
  readonly isIdle: boolean;
}

/** A connection that has a slot. */
interface Slot {
  /** The address that the connection came from, which a closed socket no longer reports. */
  readonly address: string;
  /** The protocol's state of the connection. Undefined until something is received. */
  use: Use | undefined;
  hasGrpc: boolean;
  /** When the connection was last used, as a number that rises with every use of any connection. */
  used: number;
}

/**
 * The part of the slots that one address may take, so that it cannot lock out all others. This machine may take all.
 */
const ADDRESS_SHARE = 0.5;

export class ConnectionLimiter {
  /** The slot of each connection. It is not updated per request, which would keep finished requests in memory. */
  readonly #slots = new Map<Socket, Slot>();
  /** The number of connections from each address. */
  readonly #taken = new Map<string, number>();
  /** The number of streams on each connection that has any, and the number of such connections from each address. */
  readonly #streams = new Map<Socket, number>();
  readonly #streaming = new Map<string, number>();
  #used = 0;
  #grpc = 0;
  #isUnreferenced = false;

  constructor(private readonly most = maxConnectionsFor(descriptorLimit())) {}

  /**
   * Adds a connection.
   * @returns false if all slots are in use
   */
  take(socket: Socket): boolean {
    const address = subnetOf(socket.remoteAddress);
    if ((this.#taken.get(address) ?? 0) >= this.#shareOf(socket) && !this.#makeRoom(address)) return false;
    if (this.#slots.size >= this.most && !this.#makeRoom()) return false;
    this.#enter(socket, address);
    return true;
  }

  /** Marks a connection as just used. */
  touch(socket: Socket): void {
    const slot = this.#slots.get(socket);
    if (slot !== undefined) slot.used = ++this.#used;
  }

  /** Moves a connection's slot to the socket that wraps it, and that will close it. */
  replace(socket: Socket, other: Socket): void {
    const slot = this.#slots.get(socket);
    if (slot === undefined) return;
    this.#leave(socket);
    this.#enter(other, slot.address);
  }

  /** Attaches the protocol's state to a connection, once its protocol is known. */
  attach(socket: Socket, connection: Use): void {
    const slot = this.#slots.get(socket);
    if (slot !== undefined) slot.use = connection;
  }

  /**
   * Marks a connection as one that uses gRPC.
   * @returns false if too many connections do
   */
  admitGrpc(socket: Socket): boolean {
    const slot = this.#slots.get(socket);
    if (slot?.hasGrpc === true) return true;
    if (slot === undefined || this.#grpc >= this.most * GRPC_SHARE) return false;
    slot.hasGrpc = true;
    this.#grpc += 1;
    return true;
  }

  /**
   * Counts a stream on a connection. Such a stream may last for ever.
   * @returns a function to call when the stream has ended; undefined if too many connections carry streams
   */
  admitStream(socket: Socket): (() => void) | undefined {
    const address = subnetOf(socket.remoteAddress);
    const isFull =
      this.#streams.size >= this.most * STREAM_SHARE ||
      (this.#streaming.get(address) ?? 0) >= this.#shareOf(socket) * STREAM_SHARE;
    if (isFull && !this.#streams.has(socket)) return undefined;
    if (addTo(this.#streams, socket, 1) === 1) addTo(this.#streaming, address, 1);
    return () => {
      if (addTo(this.#streams, socket, -1) === 0) addTo(this.#streaming, address, -1);
    };
  }

  /** Closes all connections. */
  clear(): void {
    for (const socket of this.#slots.keys()) socket.destroy();
  }

  /** No present or future connection keeps the process alive. */
  unref(): void {
    this.#isUnreferenced = true;
    for (const socket of this.#slots.keys()) socket.unref();
  }

  #shareOf({ remoteAddress }: Socket): number {
    return isLoopback(remoteAddress) ? this.most : this.most * ADDRESS_SHARE;
  }

  #enter(socket: Socket, address: string): void {
    if (this.#isUnreferenced) socket.unref();
    this.#slots.set(socket, { address, use: undefined, hasGrpc: false, used: ++this.#used });
    addTo(this.#taken, address, 1);
    socket.once("close", () => this.#leave(socket));
  }

  /**
   * Closes the connection that has been idle for the longest time.
   * @param address only a connection from there
   * @returns false if none is idle
   */
  #makeRoom(address?: string): boolean {
    let idle: Socket | undefined;
    let since = Number.POSITIVE_INFINITY;
    for (const [socket, { address: from, hasGrpc, use, used }] of this.#slots) {
      if (used >= since || hasGrpc || use?.isIdle === false) continue;
      if (address !== undefined && from !== address) continue;
      idle = socket;
      since = used;
    }
    if (idle === undefined) return false;
    this.#leave(idle);
    idle.destroy();
    return true;
  }

  #leave(socket: Socket): void {
    const slot = this.#slots.get(socket);
    if (slot === undefined) return;
    this.#slots.delete(socket);
    if (slot.hasGrpc) this.#grpc -= 1;
    addTo(this.#taken, slot.address, -1);
  }
}

/** @returns the new count. A count of zero has no entry */
function addTo<Key>(counts: Map<Key, number>, key: Key, amount: number): number {
  const count = (counts.get(key) ?? 0) + amount;
  if (count > 0) counts.set(key, count);
  else counts.delete(key);
  return count;
}
