/**
 * Notices tell an operator what happened, in words, so that the transport needs no logging library. A repeating fault
 * (a peer that is down, a port scanner) must not flood a log, so notices of one kind come at most once per interval.
 * The next one says how many were withheld.
 */

import type { NodeId } from "../traits/transport.js";

export type NoticeKind =
  /** A connection to a peer is open, in either direction, and messages can be sent. */
  | "connected"
  /** An open connection to a peer ended. */
  | "disconnected"
  /** An attempt to connect to a peer failed. */
  | "connect-failed"
  /** The other end belongs to another cluster, has another protocol version, or is the wrong node. */
  | "refused"
  /** Received bytes were not a frame, or the frame was damaged, too long or out of order. The connection was closed. */
  | "bad-frame"
  /** A peer restarted while the connection to its earlier process was still open: either the network was down, or two
   * nodes have the same id. */
  | "replaced"
  /** A peer takes messages more slowly than they are sent: the oldest are dropped. */
  | "queue-full"
  /** A message longer than the limit was not sent. */
  | "oversized"
  /** A peer's address cannot be parsed. */
  | "bad-address"
  /** An accepted connection did not say hello in time. */
  | "silent"
  /** More connections arrived than are accepted. */
  | "too-many-connections"
  /** Among boards: a migration or the command of a timer has failed, or a deployment needs attention. */
  | "machine"
  /** The listening socket reported an error. */
  | "listen-failed";

/** A transport's report on its connections, such as why a peer cannot be reached. */
export interface Notice {
  readonly kind: NoticeKind;
  /** The peer, if known. */
  readonly peer?: NodeId;
  readonly message: string;
}

export class NoticeThrottle {
  readonly #onNotice: ((notice: Notice) => void) | undefined;
  readonly #intervalMs: number;
  readonly #now: () => number;
  /** For each kind of notice: when the last one was reported, and how many were withheld since. */
  readonly #told = new Map<NoticeKind, { at: number; withheld: number }>();

  /** Passes on at most one notice of each kind per `intervalMs`. `now` is a monotonic clock in ms. */
  constructor(onNotice: ((notice: Notice) => void) | undefined, intervalMs: number, now: () => number) {
    this.#onNotice = onNotice;
    this.#intervalMs = intervalMs;
    this.#now = now;
  }

  tell(kind: NoticeKind, message: string, peer?: NodeId): void {
    if (this.#onNotice === undefined) return;
    const now = this.#now();
    const last = this.#told.get(kind);
    if (last !== undefined && now - last.at < this.#intervalMs) {
      last.withheld += 1;
      return;
    }
    this.#told.set(kind, { at: now, withheld: 0 });
    const more = last !== undefined && last.withheld > 0 ? ` (${last.withheld} more of this kind since the last)` : "";
    this.#onNotice({ kind, message: message + more, ...(peer === undefined ? {} : { peer }) });
  }
}
