/** The transport trait, with its events and its error. */

/** A member's id: 1 to 4294967295. */
export type NodeId = number;

/**
 * The callbacks of a transport. It never calls these from inside `send`, because the core is in the middle of its flush
 * then, nor after `stop` was called.
 */
export interface TransportEvents {
  /** A whole message arrived. `bytes` is valid only during the call. */
  message(bytes: Uint8Array): void;
  /** A peer cannot be reached at the moment, or messages to it were dropped. This is a hint for the core, given at most
   * once per connection attempt or burst. */
  unreachable(peer: NodeId, reason: string): void;
}

/**
 * The transport trait: datagrams between nodes. The core tolerates loss, duplication and reordering. A transport must
 * only keep messages whole, and must never block or throw on send. It drops what it cannot deliver.
 *
 * Barriers are not the transport's concern: the node holds a message back until the storage effects before it are
 * durable, and only then passes it to `send`.
 */
export interface Transport {
  /**
   * The id of the node that the transport speaks for, if it knows. A node refuses the transport of another node or
   * cluster.
   */
  readonly id?: NodeId;
  readonly cluster?: bigint;
  /**
   * The longest message that the transport carries, in bytes, if there is a limit. It may change. A node with peers
   * refuses commands that would need longer messages.
   */
  readonly maxMessageBytes?: number;
  /**
   * The limits of the send queue for one peer, as far as they are known. Transports that share their queues must give
   * the same object.
   * @internal
   */
  readonly queueLimits?: { readonly maxQueueMessages?: number; readonly maxQueueBytes?: number } | undefined;
  /** While this is a promise, no command may enter the log. A proposal waits for it once, and is refused as busy if there is another. */
  readonly commandHold?: Promise<void> | undefined;
  /** The peers with an open connection, if the transport knows. A stopping leader hands over to one of them. */
  connectedPeers?(): readonly NodeId[] | undefined;
  /** Starts receiving. Rejects with a {@link TransportError} that says what to do, e.g. when a port is taken. */
  start(events: TransportEvents): Promise<void>;
  /** Sets the address of a peer. Called again when the address changes, and also before `start`. The transport defines
   * the form of an address. If it cannot use one, the peer is out of reach, but nothing is thrown: addresses come from
   * the replicated log, and a mistyped one must not stop every node that applies it. */
  addPeer(peer: NodeId, address: string): void;
  /** Forgets a peer and closes its connection. */
  removePeer(peer: NodeId): void;
  /** Sends a whole message. `bytes` is valid only during the call. For a peer that was never added, the transport
   * replies the way that the peer's own messages came, if it can. Otherwise it drops the message. Whom a message is from
   * is a u32 in it, little-endian, at `abi.Header.from`.
   * @param mayWait a hint: another message is likely in the next tick, and this one may share its write */
  send(to: NodeId, bytes: Uint8Array, mayWait?: boolean): void;
  /** Stops receiving and sending; resolves when everything is released. */
  stop(): Promise<void>;
}

/** A transport cannot start, or cannot use an address or a setting. The message says what to do. */
export class TransportError extends Error {
  override readonly name = "TransportError";
}
