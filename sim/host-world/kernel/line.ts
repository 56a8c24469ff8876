/** One direction of a link of limited bandwidth. Messages cross it one after the other, and arrive in that order. */

export interface LineSettings {
  /** The bandwidth: 125 is 1 Mbit/s. */
  readonly bytesPerMs: number;
  /** The round trip of an empty link, in ms. */
  readonly roundTrip: number;
  /** A message is dropped if more bytes than this wait before it. */
  readonly queueBytes: number;
}

export class Line {
  /** The bytes that were sent, including those that were dropped. */
  bytes = 0;
  /** When the last message will have left the queue, in ms. */
  #freeAt = 0;

  constructor(private readonly settings: LineSettings) {}

  /** Queues a message at the time `now`. Returns the ms until it arrives; undefined if the queue is full. */
  send(now: number, length: number): number | undefined {
    const { bytesPerMs, queueBytes, roundTrip } = this.settings;
    this.bytes += length;
    if ((this.#freeAt - now) * bytesPerMs > queueBytes) return undefined;
    this.#freeAt = Math.max(now, this.#freeAt) + length / bytesPerMs;
    return this.#freeAt - now + roundTrip / 2;
  }
}
