/**
 * The send queue of one peer: encoded frames wait here until the socket takes them. It is limited in messages and in
 * bytes. When it is full, the oldest message is dropped, whole, because in Raft the newest carries the most
 * information.
 *
 * Frames follow each other in slabs, and a slab is passed to the socket unchanged. So the messages of a tick are sent
 * in one write, and their bytes are copied only once, from the core's memory into the slab.
 */

import { FRAME_OVERHEAD_BYTES, frameSizeAt, writeFrame } from "./frame.js";

/** Size of a slab, which is what one write carries when much is waiting. Large enough that the cost of the system call
 * does not matter. */
const SLAB_BYTES = 64 << 10;

/** Consecutive frames: bytes `start` to `end` of `buffer`, with `messages` of them. A frame never spans slabs. */
interface Slab {
  readonly buffer: Uint8Array;
  start: number;
  end: number;
  messages: number;
}

/** The frames of one write. */
export interface Batch {
  readonly bytes: Uint8Array;
  readonly messages: number;
}

export class SendQueue {
  readonly #maxMessages: number;
  readonly #maxBytes: number;
  /** The slabs with waiting frames, oldest first. None is empty. */
  readonly #slabs: Slab[] = [];
  /** A free buffer of SLAB_BYTES. */
  #pooled: Uint8Array | undefined;
  #messages = 0;
  #bytes = 0;

  /** Holds at most `maxMessages` frames with at most `maxBytes` together, including framing. */
  constructor(maxMessages: number, maxBytes: number) {
    this.#maxMessages = maxMessages;
    this.#maxBytes = maxBytes;
  }

  /** Messages waiting. */
  get messages(): number {
    return this.#messages;
  }

  /** Bytes waiting, including framing. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Copies a message into the queue. If there is no room, it replaces the oldest ones.
   * @returns how many messages were dropped; if the message is too long for the queue, it is the one.
   */
  push(kind: number, payload: Uint8Array): number {
    const size = FRAME_OVERHEAD_BYTES + payload.length;
    if (size > this.#maxBytes) return 1;
    let dropped = 0;
    for (; this.#messages >= this.#maxMessages || this.#bytes + size > this.#maxBytes; dropped++) this.#dropOldest();
    const slab = this.#slabWithRoom(size);
    slab.end = writeFrame(slab.buffer, slab.end, kind, payload);
    slab.messages += 1;
    this.#messages += 1;
    this.#bytes += size;
    return dropped;
  }

  /** Removes the oldest messages, as many as one write carries; undefined if there are none. */
  take(): Batch | undefined {
    const slab = this.#slabs.shift();
    if (slab === undefined) return undefined;
    this.#messages -= slab.messages;
    this.#bytes -= slab.end - slab.start;
    return { bytes: slab.buffer.subarray(slab.start, slab.end), messages: slab.messages };
  }

  /** Returns a batch after its bytes have been written and nobody reads them any longer. */
  recycle(batch: Batch): void {
    this.#recycle(batch.bytes);
  }

  /**
   * Drops all waiting messages.
   * @returns how many there were
   */
  clear(): number {
    const dropped = this.#messages;
    this.#slabs.length = 0;
    this.#messages = 0;
    this.#bytes = 0;
    return dropped;
  }

  #dropOldest(): void {
    const slab = this.#slabs[0];
    if (slab === undefined) throw new Error("a send queue without messages cannot be full");
    const size = frameSizeAt(slab.buffer, slab.start);
    slab.start += size;
    slab.messages -= 1;
    this.#messages -= 1;
    this.#bytes -= size;
    if (slab.messages > 0) return;
    this.#slabs.shift();
    this.#recycle(slab.buffer);
  }

  #slabWithRoom(size: number): Slab {
    const last = this.#slabs.at(-1);
    if (last !== undefined && last.end + size <= last.buffer.length) return last;
    const slab = { buffer: this.#freeBuffer(size), start: 0, end: 0, messages: 0 };
    this.#slabs.push(slab);
    return slab;
  }

  #recycle(bytes: Uint8Array): void {
    if (bytes.buffer.byteLength === SLAB_BYTES) this.#pooled = new Uint8Array(bytes.buffer);
  }

  #freeBuffer(size: number): Uint8Array {
    if (size > SLAB_BYTES) return new Uint8Array(size);
    const pooled = this.#pooled ?? new Uint8Array(SLAB_BYTES);
    this.#pooled = undefined;
    return pooled;
  }
}
