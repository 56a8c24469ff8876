/**
 * The links between members, as their transports see them. Over TCP, a message waits in the send queue, which drops the
 * oldest, and then in the socket's buffer. Over UDP, it leaves at once, and may be lost or overtaken.
 */

import type { NodeId, Transport, TransportEvents } from "../../../host/traits/transport.js";
import { resolveLimits, type TcpLimits } from "../../../host/transport/tcp/limits.js";
import { EventLabel, type EventQueue } from "../../../sim/host-world/kernel/event-queue.js";
import type { Incarnation } from "../../../sim/host-world/kernel/incarnation.js";
import type { Rng } from "../../../sim/host-world/kernel/rng.js";

export const DATAGRAM_BYTES = 1400;
const SOCKET_BYTES = 256 << 10;
const MICROSECONDS = 1000;

export interface LinkShape {
  readonly mbit: number;
  /** In ms. */
  readonly roundTrip: number;
  readonly tcp?: Partial<TcpLimits>;
  /**
   * Each datagram takes up to `jitter` ms longer, and `loss` is the share that never arrives. With `queueBytes`, a
   * router drops each datagram that finds more bytes waiting.
   */
  readonly udp?: { readonly jitter: number; readonly loss: number; readonly queueBytes?: number };
}

/** One direction between two members. */
interface Direction {
  readonly waiting: Uint8Array[];
  waitingBytes: number;
  isWriting: boolean;
  /** When the socket's buffer will be empty, in microseconds. */
  freeAt: number;
}

export class Links {
  bytes = 0;
  /** The messages that a full send queue has dropped. */
  dropped = 0;
  readonly #limits: TcpLimits;
  readonly #directions = new Map<string, Direction>();
  readonly #receivers = new Map<NodeId, (bytes: Uint8Array) => void>();

  constructor(
    private readonly shape: LinkShape,
    private readonly queue: EventQueue,
    private readonly random: Rng,
  ) {
    this.#limits = resolveLimits(shape.tcp ?? {});
  }

  transportOf(process: Incarnation): Transport {
    let events: TransportEvents | undefined;
    const { maxMessageBytes } = this.#limits;
    return {
      ...(this.shape.udp ? { maxMessageBytes: DATAGRAM_BYTES } : { maxMessageBytes, queueLimits: { ...this.#limits } }),
      start: async (given) => {
        events = given;
        this.#receivers.set(process.id, (bytes) => process.enter(EventLabel.MESSAGE, () => events?.message(bytes)));
      },
      addPeer() {},
      removePeer() {},
      send: (to, bytes) => {
        const { dropped } = this;
        if (process.alive) this.#send(process.id, to, bytes.slice());
        if (this.dropped > dropped) process.nextTurn(() => events?.unreachable(to, "the send queue is full"));
      },
      async stop() {
        events = undefined;
      },
    };
  }

  #send(from: NodeId, to: NodeId, bytes: Uint8Array): void {
    const key = `${from}>${to}`;
    const direction = this.#directions.get(key) ?? { waiting: [], waitingBytes: 0, isWriting: false, freeAt: 0 };
    this.#directions.set(key, direction);
    const { maxQueueBytes, maxQueueMessages } = this.#limits;
    if (this.shape.udp !== undefined) {
      this.#cross(direction, to, bytes);
      return;
    }
    direction.waiting.push(bytes);
    direction.waitingBytes += bytes.length;
    for (; direction.waiting.length > maxQueueMessages || direction.waitingBytes > maxQueueBytes; this.dropped++)
      direction.waitingBytes -= direction.waiting.shift()?.length ?? 0;
    if (!direction.isWriting) this.#writeSoon(direction, to);
  }

  /** Passes the next message to the socket, when that has room. */
  #writeSoon(direction: Direction, to: NodeId): void {
    direction.isWriting = true;
    this.queue.at(Math.ceil(direction.freeAt - this.#timeOf(SOCKET_BYTES)), EventLabel.FLUSH, 0, () => {
      const bytes = direction.waiting.shift() as Uint8Array;
      direction.waitingBytes -= bytes.length;
      direction.isWriting = false;
      this.#cross(direction, to, bytes);
      if (direction.waiting.length > 0) this.#writeSoon(direction, to);
    });
  }

  #cross(direction: Direction, to: NodeId, bytes: Uint8Array): void {
    const { roundTrip, udp } = this.shape;
    const { jitter = 0, loss = 0, queueBytes = Number.POSITIVE_INFINITY } = udp ?? {};
    const draw = () => this.random.next() / 2 ** 32;
    this.bytes += bytes.length;
    if (direction.freeAt - this.queue.now > this.#timeOf(queueBytes)) return;
    direction.freeAt = Math.max(direction.freeAt, this.queue.now) + this.#timeOf(bytes.length);
    if (draw() < loss) return;
    const arrival = Math.ceil(direction.freeAt + (roundTrip / 2 + jitter * draw()) * MICROSECONDS);
    this.queue.at(arrival, EventLabel.MESSAGE, to, () => this.#receivers.get(to)?.(bytes));
  }

  /** The microseconds for which these bytes occupy a link. */
  #timeOf(bytes: number): number {
    return (8 * bytes) / this.shape.mbit;
  }
}
