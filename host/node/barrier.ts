/**
 * Keeps the durability contract between a node's storage and its messages. A message with a barrier is sent only when
 * all writes before it are durable, and the core is told up to where its log is durable.
 */

import type { NodeId } from "../traits/transport.js";

/** Messages that may wait for one sync. They are replies to other nodes, so any number could pile up while a disk
 * stalls. The oldest are dropped, which Raft tolerates. */
const MAX_HELD = 4096;

interface Held {
  readonly sequence: number;
  readonly to: NodeId;
  readonly bytes: Uint8Array;
}

interface Mark {
  readonly sequence: number;
  readonly index: number;
  readonly term: number;
}

export class Barrier {
  readonly #held: Held[] = [];
  readonly #marks: Mark[] = [];

  /** Holds a message until the write with this sequence number is durable. Copies the bytes. */
  hold(sequence: number, to: NodeId, bytes: Uint8Array): void {
    if (this.#held.length === MAX_HELD) this.#held.shift();
    this.#held.push({ sequence, to, bytes: bytes.slice() });
  }

  /** Records that the write with this sequence number appended entries, of which the last is (index, term). */
  appended(sequence: number, index: number, term: number): void {
    this.#marks.push({ sequence, index, term });
  }

  /** Entries from `from` on were removed. Their earlier writes must never be reported: if equal entries are appended
   * again later, those writes do not make them durable. */
  truncated(from: number): void {
    for (let last = this.#marks.at(-1); last !== undefined && last.index >= from; last = this.#marks.at(-1)) {
      this.#marks.pop();
    }
  }

  /** Drops all held messages and marks. Call it when the storage was closed: its sequence numbers begin again. */
  clear(): void {
    this.#held.length = 0;
    this.#marks.length = 0;
  }

  /** All writes up to `sequence` are durable: calls back with the last entry that is durable, and with each message
   * that may be sent now. */
  durable(
    sequence: number,
    entry: (index: number, term: number) => void,
    release: (to: NodeId, bytes: Uint8Array) => void,
  ): void {
    let reached: Mark | undefined;
    while (this.#marks[0] !== undefined && this.#marks[0].sequence <= sequence) reached = this.#marks.shift();
    if (reached !== undefined) entry(reached.index, reached.term);
    while (this.#held[0] !== undefined && this.#held[0].sequence <= sequence) {
      const message = this.#held.shift();
      if (message !== undefined) release(message.to, message.bytes);
    }
  }
}
