/**
 * Receives a payload of several fragments, of which it fetches a window at a time.
 *
 * Raft's heartbeats wait behind the fragments. So the window follows the link, as a follower's credit does in the core:
 * the bytes in flight at a fetch are scaled by target / time, where the time is that until the fragment arrives.
 *
 * Silence does not tell a slow fragment from a lost one, but order does. After a pause, the receiver sends a *probe*:
 * it fetches the payload's last byte. What was fetched before the probe, and is missing when that byte arrives, is
 * lost.
 */

import { type Packet, PacketType } from "./format.js";

/**
 * The first window, in bytes. That of a response suits any link. A large request is usually a command, which must be
 * able to cross the link in one piece anyway.
 */
const FIRST_RESPONSE_WINDOW = 48 << 10;
const FIRST_REQUEST_WINDOW = 256 << 10;
/** With two fragments, one can travel while the other is being fetched. */
const MIN_WINDOW_FRAGMENTS = 2;
const MAX_GROWTH = 3;
/** The target is this share of an election timeout above the shortest time, and at most MAX_TARGET of one. */
const QUEUE_SHARE = 1 / 4;
const MAX_TARGET = 3 / 4;
/** A probe is sent after each period of this many ms without progress. */
const PROBE_MS = 200;

export interface DownloadOptions {
  readonly after: (ms: number, task: () => void) => () => void;
  readonly now: () => number;
  readonly electionTimeout: number;
  /** The ms without progress after which the sender is given up. */
  readonly stallMs: number;
  /** The smallest and the largest window, in bytes. */
  readonly minWindow: number;
  readonly maxWindow: () => number;
  readonly fetch: (offset: number) => void;
  /** Called once, unless the download is cancelled: with the payload, or without one if the sender has stalled. */
  readonly ended: (payload: Uint8Array | undefined) => void;
}

export class Download {
  readonly #options: DownloadOptions;
  readonly #payload: Uint8Array;
  readonly #fragmentBytes: number;
  /**
   * By offset, the fragments that have not arrived, with the time of their first fetch and the bytes then in flight.
   */
  readonly #missing = new Map<number, { readonly at: number; readonly inFlight: number }>();
  /** The first offset that was not fetched yet. */
  #next: number;
  /** The bytes that may be in flight. */
  #window: number;
  #shortestTime = Number.POSITIVE_INFINITY;
  /** While a probe is unanswered: the fragments that were missing when it was first sent. */
  #suspects: number[] | undefined;
  /** Probes ask for 1 and 2 bytes in turn, so the response to a repeated probe cannot pass for that of the next. */
  #probeBytes = 1;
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
    this.#cancelTimer = options.after(PROBE_MS, () => this.#checkProgress());
    this.#window = first.type === PacketType.REQUEST ? FIRST_REQUEST_WINDOW : FIRST_RESPONSE_WINDOW;
    this.#fillWindow();
  }

  get bytes(): number {
    return this.#payload.length;
  }

  /** Adds a fragment to the payload. Duplicates and fragments that were not fetched are ignored. */
  add({ fragment, offset, total }: Packet): void {
    if (total !== this.bytes || fragment.length !== Math.min(this.#fragmentBytes, total - offset)) return;
    const fetched = this.#missing.get(offset);
    this.#missing.delete(offset);
    if (offset === total - this.#probeBytes) this.#fetchLost();
    if (fetched === undefined) return;
    this.#payload.set(fragment, offset);
    this.#idle = 0;
    this.#adaptWindow(fetched.inFlight, Math.max(1, this.#options.now() - fetched.at));
    this.#fillWindow();
    if (this.#missing.size > 0) return;
    this.cancel();
    this.#options.ended(this.#payload);
  }

  cancel(): void {
    this.#cancelTimer();
  }

  #adaptWindow(inFlight: number, time: number): void {
    const { electionTimeout } = this.#options;
    this.#shortestTime = Math.min(this.#shortestTime, time);
    const withQueue = this.#shortestTime + QUEUE_SHARE * electionTimeout;
    const target = Math.min(MAX_GROWTH * this.#shortestTime, withQueue, MAX_TARGET * electionTimeout);
    const scaled = (inFlight * target) / time;
    this.#window = time > target ? scaled : Math.max(this.#window, scaled);
  }

  #fillWindow(): void {
    const { fetch, maxWindow, minWindow, now } = this.#options;
    const size = this.#fragmentBytes;
    const window = Math.min(Math.max(this.#window, minWindow), maxWindow());
    const fragments = Math.max(MIN_WINDOW_FRAGMENTS, Math.round(window / size));
    for (; this.#missing.size < fragments && this.#next < this.bytes; this.#next += size) {
      this.#missing.set(this.#next, { at: now(), inFlight: (this.#missing.size + 1) * size });
      fetch(this.#next);
    }
  }

  #checkProgress(): void {
    const { after, ended, fetch, stallMs } = this.#options;
    if (this.#idle * PROBE_MS >= stallMs) {
      ended(undefined);
      return;
    }
    if (this.#idle++ > 0) {
      this.#suspects ??= [...this.#missing.keys()];
      fetch(this.bytes - this.#probeBytes);
    }
    this.#cancelTimer = after(PROBE_MS, () => this.#checkProgress());
  }

  #fetchLost(): void {
    if (this.#suspects === undefined) return;
    for (const offset of this.#suspects) if (this.#missing.has(offset)) this.#options.fetch(offset);
    this.#suspects = undefined;
    this.#probeBytes = this.#probeBytes === 1 ? 2 : 1;
  }
}
