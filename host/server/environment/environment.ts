/** Everything that a server takes from outside. `serve` passes the machine's own; the simulator passes simulated ones. */

import type { KvResult } from "../../kv/machine.js";
import type { RaftNode, RaftNodeOptions } from "../../node/raft-node.js";
import type { ServerRuntime } from "../../port/runtime.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import type { LockWaiting } from "../../storage/fs/lock/directory-lock.js";
import type { Timers } from "../../traits/timer.js";
import type { NodeId, Transport } from "../../traits/transport.js";
import type { SocketAddress } from "../../transport/address.js";
import type { Notice } from "../../transport/notice.js";
import type { TransportStats } from "../../transport/stats.js";
import type { Credentials } from "../../transport/tls/credentials.js";
import type { TlsMode } from "../../transport/tls/mode.js";
import type { BoardIdentityOptions } from "../../transport/udp/identity.js";
import type { RpcClient } from "../../transport/udp/rpc-client.js";
import type { MemberClient } from "./member-client.js";

export interface ServerEnvironment {
  /** Clocks, timers and randomness. */
  readonly runtime: ServerRuntime;
  /** Makes the timers of the Raft core. */
  createTimers(): Timers;
  /** The file system of the data directory. */
  openFileSystem(waiting: LockWaiting): FileSystem;
  /** Makes the Raft transport and the client for other members. Nothing is opened before the transport is started. */
  openNetwork(options: PeerNetworkOptions): PeerNetwork;
  /** Whether the API listens on sockets. If not, it is reached only through `Server.handle`. */
  readonly hasSockets: boolean;
  /** Measures the disk of a directory, in bytes. Left out where that is not known. */
  diskSpace?(directory: string): Promise<{ readonly free: number; readonly size: number }>;
  /** Replaces `new RaftNode(options)`. The simulator puts its checkers around the node's parts here. */
  createNode?(options: RaftNodeOptions<KvResult>): RaftNode<KvResult>;
}

export interface PeerNetworkOptions {
  readonly id: NodeId;
  readonly cluster: bigint;
  /** The cluster's identity as far as this node knows it. Connections check it with `checkCluster`. */
  readonly identity: () => bigint;
  /** The address for Raft; undefined for a node that has no peers. */
  readonly listen: SocketAddress | undefined;
  readonly credentials: Credentials | undefined;
  readonly tlsMode: TlsMode | undefined;
  /** Whether the transport may listen beyond loopback without TLS or a key. */
  readonly insecure: boolean | undefined;
  /** The settings of the UDP transport in a cluster with boards; undefined over TCP. */
  readonly datagrams: DatagramOptions | undefined;
  /** The options with which the UDP transport agrees on the cluster's identity by itself. */
  readonly boardIdentity: BoardIdentityOptions;
  /** The present address of a member that has `address` in the configuration. */
  readonly addressOf: (id: NodeId, address: string) => string;
  readonly onNotice: (notice: Notice) => void;
  /** Called when the key for datagrams was reloaded, or the new key was refused. */
  readonly onKeyNotice: (message: string, isRefused: boolean) => void;
}

export interface DatagramOptions {
  readonly maxMessageBytes: number;
  /** The file with the key that encrypts datagrams. */
  readonly keyFile: string | undefined;
  /** Whether this node also talks, unencrypted, to members that do not have the key. */
  readonly unsealedToo: boolean;
}

/** A server's connections to the other members. */
export interface PeerNetwork {
  /** Carries Raft's messages. It takes addresses as the configuration has them (cluster/member-address.ts). */
  readonly transport: Transport;
  /** Calls the HTTP API of other members. */
  readonly memberClient: MemberClient;
  stats(): TransportStats;
  /** Whether a peer may be up and yet never respond to peer requests: a board. */
  readonly mayBeMute?: (peer: NodeId) => boolean;
  /** The last measured round trip to a member, in ms. */
  readonly roundTrip?: (peer: NodeId) => number | undefined;
  /** Over UDP: sends requests to boards. */
  readonly rpc?: RpcClient;
}
