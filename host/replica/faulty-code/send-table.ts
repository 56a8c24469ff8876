/**
 * The outboxes' sends in flight, in memory that the watchdog's thread can read while this one is blocked. A send may
 * wait for long, and may block after any `await`. So a heartbeat shows whether the event loop still turns.
 *
 *   pulse   [ sends in flight | heartbeats so far | 1 if the heap is filling up ]
 *   a row   [ the outbox's text, or 0 if the row is free | the length of the item's id | its characters ... ]
 */

import timers from "node:timers";
import { oldSpaceBytes } from "../../base/system.js";

export const ROW_LENGTH = 128;
/** The rows of the table: more than an outbox's highest concurrency. If all are taken, sends share the first. */
const ROWS = 1024;
/** The interval of the event loop's heartbeat. Several beats fit into a tick of the watchdog. */
const HEARTBEAT_MS = 40;

export class SendTable {
  readonly pulse = new Int32Array(new SharedArrayBuffer(3 * Int32Array.BYTES_PER_ELEMENT));
  readonly rows = new Uint16Array(new SharedArrayBuffer(ROWS * ROW_LENGTH * Uint16Array.BYTES_PER_ELEMENT));
  readonly #free = Array.from({ length: ROWS - 1 }, (_, row) => (ROWS - 1 - row) * ROW_LENGTH);
  #heartbeat: NodeJS.Timeout | undefined;

  /** Adds a send that is in flight. Returns the offset of its row. */
  add(text: number, id: string): number {
    const { rows } = this;
    const offset = this.#free.pop() ?? 0;
    const length = Math.min(id.length, ROW_LENGTH - 2);
    for (let at = 0; at < length; at++) rows[offset + 2 + at] = id.charCodeAt(at);
    rows[offset + 1] = length;
    rows[offset] = text;
    Atomics.add(this.pulse, 0, 1);
    if (this.#heartbeat === undefined) this.#beat();
    return offset;
  }

  remove(offset: number): void {
    this.rows[offset] = 0;
    Atomics.sub(this.pulse, 0, 1);
    if (offset > 0) this.#free.push(offset);
  }

  /** Empties the table and stops the heartbeat. A send that ignores its signal may outlast the replica. */
  close(): void {
    this.rows.fill(0);
    timers.clearTimeout(this.#heartbeat);
  }

  #beat(): void {
    Atomics.add(this.pulse, 1, 1);
    this.pulse[2] = Number(isHeapHalfFull());
    this.#heartbeat = this.pulse[0] === 0 ? undefined : timers.setTimeout(() => this.#beat(), HEARTBEAT_MS).unref();
  }
}

let heapLimit: number | undefined;

/** Whether half the heap is in use, as when a send reads an endless response. False if Deno forbids the question. */
function isHeapHalfFull(): boolean {
  try {
    heapLimit ??= oldSpaceBytes();
    return process.memoryUsage().heapUsed > heapLimit / 2;
  } catch {
    return false;
  }
}
