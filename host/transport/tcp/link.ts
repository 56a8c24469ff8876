/**
 * Everything between this node and one peer: the connection in use, the attempt to open one, and the queue of waiting
 * messages.
 *
 * Either node may connect, but a node connects only to a peer whose address it has and to which it has no connection.
 * So two nodes share one connection, except for moments: when both connect at once, when a peer restarts before its end
 * was noticed, or when its address changes. Both then keep the same connection (tie-break.ts), and drain the other, so
 * no message in it is lost.
 *
 * A failed attempt to connect empties the queue. By then its messages are out of date, and the core, which learns that
 * the peer is out of reach, will start again. Later messages wait for the next attempt.
 */

import type { NodeId } from "../../traits/transport.js";
import { formatAddress, type SocketAddress } from "../address.js";
import type { NoticeKind, NoticeThrottle } from "../notice.js";
import { Backoff } from "./backoff.js";
import { Connection, type ConnectionGreeter, type ConnectionOwner, type Ending } from "./connection.js";
import type { TcpContext } from "./context.js";
import { FRAME_KIND } from "./frame.js";
import type { Hello } from "./hello.js";
import { type Batch, SendQueue } from "./send-queue.js";
import { crossed, takesOver } from "./tie-break.js";

const TOO_OLD: Ending = {
  kind: "refused",
  reason:
    "the node there hangs up right after the hellos, as releases up to 2.0.0 do. If it runs one, upgrade through 3.0.0: " +
    "install 3.0.0 on this node and on all others, one at a time, before you install this release",
};

export class Link implements ConnectionGreeter, ConnectionOwner {
  /** The round trip of the last ping, in ms; undefined before the first. */
  roundTrip: number | undefined;
  /**
   * Whether another node has answered in the peer's place, such as its successor. That node would take each further
   * attempt for a newer connection, and give up the one that it has. So this node probes until the peer answers.
   */
  isProbing = false;
  readonly #peer: NodeId;
  readonly #context: TcpContext;
  readonly #unused: () => void;
  readonly #gate: NoticeThrottle;
  readonly #queue: SendQueue;
  readonly #backoff: Backoff;
  /** The peer's address; undefined if it was never added, or was removed. */
  #address: SocketAddress | undefined;
  /** The connection used for sending. */
  #active: Connection | undefined;
  /** The connection attempt in progress. */
  #dialling: Connection | undefined;
  /** The timer for the next connection attempt. */
  #timer: NodeJS.Timeout | undefined;
  /** The address has changed, and no connection was opened since: this node connects although there is a connection. */
  #moved = false;
  #closed = false;
  #everConnected = false;
  #flushScheduled = false;
  /** Whether a queued message waits to be written with those of the next tick. */
  #isWaiting = false;
  /** Messages have been dropped, and the queue has not been empty since. */
  #overflowing = false;
  /** The reason to report the peer as unreachable to the core, which must not be called from inside `send`. */
  #hint: string | undefined;
  /** The incarnation of the peer that has last hung up as 2.0.0 does. */
  #hungUp: bigint | undefined;

  /** @param unused is called when there is neither a connection nor an address to open one */
  constructor(peer: NodeId, context: TcpContext, unused: () => void) {
    const { maxQueueMessages, maxQueueBytes, backoffMinMs, backoffMaxMs } = context.limits;
    this.#peer = peer;
    this.#context = context;
    this.#unused = unused;
    this.#gate = context.newGate();
    this.#queue = new SendQueue(maxQueueMessages, maxQueueBytes);
    this.#backoff = new Backoff(backoffMinMs, backoffMaxMs, context.random);
  }

  get peer(): NodeId {
    return this.#peer;
  }

  /** Whether messages get through at the moment, as far as is known. */
  get isConnected(): boolean {
    return this.#active !== undefined;
  }

  /** The IP address of the peer, if it is connected and was added with this host. */
  seenAt(host: string): string | undefined {
    return this.#address?.host === host ? this.#active?.peerIp : undefined;
  }

  /** Sets the peer's address. If it changed, this node connects to the new one, and keeps the old connection until that
   * succeeds. */
  redirect(address: SocketAddress): void {
    this.#moved = this.#address !== undefined && this.#active !== undefined;
    this.#address = address;
    this.#stopDialling();
  }

  /** Starts an attempt to connect if there is a reason to. */
  dial(): void {
    const address = this.#address;
    this.#timer = undefined;
    if (address === undefined || this.#dialling !== undefined || !this.#lacksConnection()) return;
    const remote = formatAddress(address.host, address.port);
    this.#dialling = new Connection(this.#context.connect(address), remote, true, this.#context, this);
  }

  /** The peer is no longer needed, and this node stops connecting to it. A connection that the peer opened stays,
   * because the peer may still have to be told that it was removed. */
  forget(): void {
    this.#address = undefined;
    this.#moved = false;
    this.#stopDialling();
    if (this.#active?.dialled === true) {
      this.#active.leave();
      this.#active = undefined;
    }
    this.#redial();
  }

  /** Ends everything at once: nothing is sent or reported any more. */
  close(): void {
    if (this.#isWaiting) this.#flush();
    this.#closed = true;
    this.#stopDialling();
    this.#active?.close();
    this.#active = undefined;
    this.#discard();
  }

  /** Queues a message. All messages of a tick are written together at its end, or after the next tick if all of them may wait. */
  send(bytes: Uint8Array, mayWait = false): void {
    const { maxMessageBytes } = this.#context.limits;
    if (bytes.length > maxMessageBytes) {
      const text = `a message of ${bytes.length} bytes is longer than maxMessageBytes (${maxMessageBytes})`;
      this.#context.stats.dropped += 1;
      this.#report("oversized", `${text}: raise that limit on every node`);
    } else {
      const dropped = this.#queue.push(FRAME_KIND.message, bytes);
      if (dropped > 0) this.#overflow(dropped);
    }
    if (this.#flushScheduled) return;
    if (mayWait) {
      this.#isWaiting = true;
      // The node schedules its next tick after this call, so one round would end too early.
      setImmediate(() => setImmediate(this.#endOfTick));
      return;
    }
    this.#flushScheduled = true;
    queueMicrotask(this.#endOfTick);
  }

  greeted(hello: Hello): ConnectionOwner | string {
    const isPeer = hello.sender === this.#peer;
    if (isPeer && this.isProbing) this.#backoff.reset();
    this.isProbing = !isPeer;
    if (isPeer) return this;
    return `node ${hello.sender} answers there: check the addresses of the peers`;
  }

  opened(connection: Connection): void {
    const { identity } = this.#context;
    if (this.#dialling === connection) this.#dialling = undefined;
    const current = this.#active;
    if (current !== undefined && !takesOver(connection, current, identity.sender < this.#peer)) {
      connection.leave();
      return;
    }
    this.#active = connection;
    this.#moved = false;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    // Once this node has said hello, the peer may keep that connection. Its hello decides which one stays.
    if (this.#dialling?.saidHello === false) this.#stopDialling();
    current?.leave();
    if (current === undefined || !crossed(connection, current)) this.#connected(connection, current);
    this.#flush();
  }

  /** Records a ping's response. Only this resets the backoff, so a flapping peer is retried more and more slowly. */
  alive(roundTrip: number): void {
    this.roundTrip = roundTrip;
    this.#backoff.reset();
  }

  written(batch: Batch): void {
    this.#queue.recycle(batch);
    this.#flush();
  }

  left(connection: Connection): void {
    if (this.#active !== connection) return;
    this.#active = undefined;
    this.#redial();
  }

  ended(connection: Connection, ending: Ending | undefined): void {
    if (this.#dialling === connection) {
      this.#dialling = undefined;
      if (this.#active === undefined) this.#discard();
    } else if (this.#active === connection) {
      this.#active = undefined;
    } else {
      return;
    }
    this.#redial();
    if (ending === undefined) return;
    const { kind, reason } = ending.mayBeTooOld === true && this.#hangsUpAgain(connection) ? TOO_OLD : ending;
    this.#gate.tell(kind, `${this.#name(connection)}: ${reason}`, this.#peer);
    if (this.#active === undefined) this.#tellUnreachable(reason);
  }

  /** A peer of 3.0.0 may stop at that moment too, but only once. A link without an address sees no second time. */
  #hangsUpAgain({ peerIncarnation }: Connection): boolean {
    const isRepeated = this.#hungUp === peerIncarnation;
    this.#hungUp = peerIncarnation;
    return isRepeated || this.#address === undefined;
  }

  /** Reports a connection that is new, leads to a new process of the peer, or follows one that the peer gave up. */
  #connected(connection: Connection, current: Connection | undefined): void {
    const { stats } = this.#context;
    stats.connects += 1;
    if (this.#everConnected) stats.reconnects += 1;
    this.#everConnected = true;
    if (current !== undefined && !connection.dialled && current.peerIncarnation !== connection.peerIncarnation) {
      const text = `node ${this.#peer} connected from ${connection.remote} in place of ${current.remote}`;
      this.#gate.tell("replaced", `${text}: if this goes on, two nodes have the same id`, this.#peer);
    }
    const text = connection.dialled ? `connected to ${this.#name(connection)}` : `${this.#name(connection)} is open`;
    this.#gate.tell("connected", text, this.#peer);
    // Messages on the previous connection may be lost, and the peer may have to be asked again for whatever it was
    // doing.
    if (current !== undefined) this.#tellUnreachable("connected again");
  }

  #lacksConnection(): boolean {
    return this.#active === undefined || this.#moved;
  }

  /** Makes sure that this node connects after a while, if a connection is needed. */
  #redial(): void {
    if (this.#closed || this.#dialling !== undefined || this.#timer !== undefined || !this.#lacksConnection()) return;
    if (this.#address === undefined) {
      this.#discard();
      this.#unused();
    } else {
      this.#timer = setTimeout(() => this.dial(), this.#backoff.next());
    }
  }

  #stopDialling(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#dialling?.close();
    this.#dialling = undefined;
  }

  readonly #endOfTick = (): void => {
    this.#flushScheduled = false;
    this.#isWaiting = false;
    if (this.#closed) return;
    const hint = this.#hint;
    this.#hint = undefined;
    this.#flush();
    if (hint !== undefined) this.#context.events.unreachable(this.#peer, hint);
  };

  #flush(): void {
    if (this.#active?.isReady !== true) return;
    const batch = this.#queue.take();
    if (batch === undefined) {
      this.#overflowing = false;
      return;
    }
    this.#context.stats.writes += 1;
    this.#context.stats.messagesOut += batch.messages;
    this.#context.stats.bytesOut += batch.bytes.length;
    this.#active.send(batch);
  }

  #overflow(dropped: number): void {
    this.#context.stats.dropped += dropped;
    if (this.#overflowing) return;
    this.#overflowing = true;
    const waiting = `${this.#queue.messages} messages (${this.#queue.bytes} bytes) wait`;
    this.#report("queue-full", `the send queue is full: ${waiting}, the oldest are dropped`);
  }

  #discard(): void {
    this.#context.stats.dropped += this.#queue.clear();
    this.#overflowing = false;
  }

  /** Reports dropped messages: to the operator now, to the core when the tick ends, because it is the core that calls
   * `send`. */
  #report(kind: NoticeKind, reason: string): void {
    this.#hint = reason;
    this.#gate.tell(kind, `${this.#name(this.#active)}: ${reason}`, this.#peer);
  }

  /** Tells the core that the peer is unreachable, if it is one of its members. */
  #tellUnreachable(reason: string): void {
    if (this.#address !== undefined) this.#context.events.unreachable(this.#peer, reason);
  }

  #name(connection: Connection | undefined): string {
    if (connection?.dialled === false) return `connection from node ${this.#peer} (${connection.remote})`;
    const address = this.#address;
    const remote = connection?.remote ?? (address && formatAddress(address.host, address.port));
    return remote === undefined ? `node ${this.#peer}` : `node ${this.#peer} at ${remote}`;
  }
}
