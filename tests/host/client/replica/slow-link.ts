/**
 * A visitor's link, for the virtual clock. All requests share its bandwidth and its queue:
 *
 *   sender ── socket buffer ── queue ── bandwidth, delay ── receiver
 *
 * A hang-up drops the bytes in the socket buffer, but those in the queue still take their time.
 */

import type { Fetch } from "../../../../host/client/replica/index.js";

const PACKET_BYTES = 8000;
const HEAD_BYTES = 200;

export interface LinkShape {
  readonly kbitPerSecond: number;
  readonly roundTrip: number;
  /** The ms of traffic that one transfer may have in the queue. */
  readonly queue: number;
  /** The bytes of a response that sockets and proxies take before the member notices a slow reader. */
  readonly buffer: number;
}

export const wait = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, Math.max(0, ms)));

class Direction {
  bytes = 0;
  #freeAt = 0;

  constructor(private readonly shape: LinkShape) {}

  /** Resolves when the sender may go on, with the time at which the packet arrives. */
  async send(bytes: number): Promise<number> {
    const { kbitPerSecond, queue, roundTrip } = this.shape;
    const sentAt = Math.max(this.#freeAt, Date.now()) + Math.ceil((8 * bytes) / kbitPerSecond);
    this.bytes += bytes;
    this.#freeAt = sentAt;
    if (sentAt - queue > Date.now()) await wait(sentAt - queue - Date.now());
    return sentAt + roundTrip / 2;
  }

  /** Resolves when a head and a body have arrived. */
  async carry(bodyBytes: number, signal: AbortSignal, hangIfDead: () => unknown): Promise<void> {
    let arrival = await this.send(HEAD_BYTES);
    for (let left = bodyBytes; left > 0 && !signal.aborted; left -= PACKET_BYTES) {
      await hangIfDead();
      arrival = await this.send(Math.min(left, PACKET_BYTES));
    }
    await wait(arrival - Date.now());
    signal.throwIfAborted();
  }
}

export class SlowLink {
  readonly up: Direction;
  readonly down: Direction;
  /** The hosts that are silent. A connection that meets this silence never recovers. */
  readonly dead = new Set<string>();

  constructor(
    private readonly shape: LinkShape,
    private readonly handler: (request: Request) => Promise<Response>,
  ) {
    this.up = new Direction(shape);
    this.down = new Direction(shape);
  }

  readonly fetch: Fetch = async (url, init) => {
    const hangIfDead = () => (this.dead.has(new URL(url).hostname) ? new Promise<void>(() => {}) : undefined);
    await hangIfDead();
    await this.up.carry(init.body.length, init.signal, hangIfDead);
    await hangIfDead();
    const response = await this.handler(new Request(url, init));
    await this.down.carry(0, init.signal, hangIfDead);
    const buffer = new TransformStream({}, {}, new ByteLengthQueuingStrategy({ highWaterMark: this.shape.buffer }));
    const wire = new TransformStream<Uint8Array, Uint8Array>({
      transform: async (chunk, receiver) => {
        for (let at = 0; at < chunk.length && !init.signal.aborted; at += PACKET_BYTES) {
          const packet = chunk.subarray(at, at + PACKET_BYTES);
          await hangIfDead();
          const arrival = await this.down.send(packet.length);
          setTimeout(() => init.signal.aborted || receiver.enqueue(packet), Math.max(0, arrival - Date.now()));
        }
      },
      flush: async () => wait((await this.down.send(1)) - Date.now()),
    });
    return new Response(response.body?.pipeThrough(buffer, { signal: init.signal }).pipeThrough(wire), response);
  };
}
