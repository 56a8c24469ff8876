/**
 * Collects the messages of one tick of the event loop. Each group's node flushes in its own callback, after which a
 * transport would write what it has. Collected, the messages of all groups to a peer are sent in one write.
 */

import type { NodeId } from "../traits/transport.js";

/** The maximum number of bytes to collect: a few writes to a socket. Beyond it, messages are sent at once. */
const MAX_BYTES = 256 * 1024;

interface Letter {
  readonly to: NodeId;
  /** Where the message is in the buffer. */
  readonly from: number;
  readonly end: number;
}

export class Outbox {
  readonly #send: (to: NodeId, bytes: Uint8Array) => void;
  readonly #schedule: (task: () => void) => void;
  readonly #bytes = new Uint8Array(MAX_BYTES);
  readonly #letters: Letter[] = [];
  #end = 0;
  #scheduled = false;

  /** @param schedule runs a task when the tick is over */
  constructor(send: (to: NodeId, bytes: Uint8Array) => void, schedule: (task: () => void) => void) {
    this.#send = send;
    this.#schedule = schedule;
  }

  /** Copies a message, and sends it when the tick is over. */
  add(to: NodeId, bytes: Uint8Array): void {
    if (this.#end + bytes.length > MAX_BYTES) this.flush();
    if (bytes.length > MAX_BYTES) {
      this.#send(to, bytes);
      return;
    }
    const from = this.#end;
    this.#bytes.set(bytes, from);
    this.#end = from + bytes.length;
    this.#letters.push({ to, from, end: this.#end });
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#schedule(() => {
      this.#scheduled = false;
      this.flush();
    });
  }

  /** Sends all collected messages, in order. */
  flush(): void {
    for (const { end, from, to } of this.#letters) this.#send(to, this.#bytes.subarray(from, end));
    this.clear();
  }

  /** Drops all collected messages. */
  clear(): void {
    this.#letters.length = 0;
    this.#end = 0;
  }
}
