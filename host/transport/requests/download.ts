/** Receives a payload of several fragments. It fetches a window of them at a time, and fetches lost ones again. */

import type { Packet } from "./format.js";

/** The limits on what is in flight: a large payload must not crowd Raft's messages out of a send queue or a socket's buffer. */
const WINDOW_FRAGMENTS = 16;
const WINDOW_BYTES = 192 << 10;
/** The missing fragments are fetched again after this many ms without progress. */
const RETRY_MS = 200;
/** Retries in a row after which the sender is given up. */
const MAX_RETRIES = 25;

/** ms after which a receiver without progress has given up, so that the sender can drop the payload. */
export const STALL_MS = RETRY_MS * (MAX_RETRIES + 1);

export interface DownloadOptions {
  readonly after: (ms: number, task: () => void) => () => void;
  readonly fetch: (offset: number) => void;
  /** Called once, unless the download is cancelled: with the payload, or without one if the sender has stalled. */
  readonly ended: (payload: Uint8Array | undefined) => void;
}

export class Download {
  readonly #options: DownloadOptions;
  readonly #payload: Uint8Array;
  readonly #fragmentBytes: number;
  /** The offsets of the fragments that were fetched and have not arrived. */
  readonly #missing = new Set<number>();
  /** The first offset that was not fetched yet. */
  #next: number;
  /** Timer periods since the last fragment. */
  #idle = 0;
  #cancelTimer: () => void;

  /** @param first a fragment at offset 0 that is neither empty nor the whole payload */
  constructor(first: Packet, options: DownloadOptions) {
    this.#options = options;
    this.#payload = new Uint8Array(first.total);
    this.#payload.set(first.fragment);
    this.#fragmentBytes = first.fragment.length;
    this.#next = first.fragment.length;
    this.#cancelTimer = options.after(RETRY_MS, () => this.#retry());
    this.#fillWindow();
  }

  get bytes(): number {
    return this.#payload.length;
  }

  /** Adds a fragment to the payload. Duplicates and fragments that were not fetched are ignored. */
  add({ fragment, offset, total }: Packet): void {
    const isWhole = total === this.bytes && fragment.length === Math.min(this.#fragmentBytes, total - offset);
    if (!isWhole || !this.#missing.delete(offset)) return;
    this.#payload.set(fragment, offset);
    this.#idle = 0;
    this.#fillWindow();
    if (this.#missing.size > 0) return;
    this.cancel();
    this.#options.ended(this.#payload);
  }

  cancel(): void {
    this.#cancelTimer();
  }

  #fillWindow(): void {
    const window = Math.min(WINDOW_FRAGMENTS, WINDOW_BYTES / this.#fragmentBytes);
    for (; this.#missing.size < window && this.#next < this.bytes; this.#next += this.#fragmentBytes) {
      this.#missing.add(this.#next);
      this.#options.fetch(this.#next);
    }
  }

  #retry(): void {
    if (this.#idle >= MAX_RETRIES) {
      this.#options.ended(undefined);
      return;
    }
    if (this.#idle++ > 0) for (const offset of this.#missing) this.#options.fetch(offset);
    this.#cancelTimer = this.#options.after(RETRY_MS, () => this.#retry());
  }
}
