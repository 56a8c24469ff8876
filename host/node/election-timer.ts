/**
 * Puts off the election timer when this node, and not the leader, is the slow one. A late timer is always safe.
 *
 * - After a stall of the process, timers fire before the waiting messages are read, and the leader may have stalled too.
 * - A candidate's vote must become durable, and then the voter's. A new term would only begin the same writes again.
 */

import { Header, MessageFlag, MessageKind, Role, TimerKind } from "../core/abi.js";
import type { CoreNode } from "../core/node.js";
import type { Timers } from "../traits/timer.js";

/** The most election timeouts that one slow vote adds to the wait for the disk of another. */
const PATIENCE_STEP = 3;
/** The most in all. A vote in a busy log of groups may wait for two batches of five syncs. */
const MAX_PATIENCE = 9;

/** The lateness that shows a stall, in heartbeats. It is small, because a timer may be due just before a stall ends. */
const STALL = 1 / 8;

/** A write of a term or vote. */
interface HardStateWrite {
  readonly term: number;
  /** Its sequence number in the storage. */
  readonly sequence: number;
  /** Since when it, or an earlier one, has waited for the disk, in ms. */
  readonly since: number;
}

export class ElectionTimer {
  readonly #core: CoreNode;
  readonly #timers: Timers;
  /** The latest write, until it is durable. */
  #pending: HardStateWrite | undefined;
  /** When the latest write became durable, in ms. */
  #durableAt = Number.NEGATIVE_INFINITY;
  /** The time that another member's disk is expected to need, in ms. It only grows until a leader is known. */
  #patience = 0;
  /** Whether a candidacy has timed out since a leader was last known, and no vote for it has come yet. */
  #hasGivenUp = false;
  /** The core's `lastHeard` when a late timer was put off, until the core gets the timer. */
  #postponedAfter: number | undefined;

  constructor(core: CoreNode, timers: Timers) {
    this.#core = core;
    this.#timers = timers;
  }

  /**
   * Arms the timer again if it should not count yet.
   * @param late by how many ms it has fired too late
   * @returns false if the core must get the timer now
   */
  postpone(late: number): boolean {
    const { lastHeard, leader, plan, role } = this.#core;
    const durableAt = this.#pending === undefined ? this.#durableAt : this.#timers.now();
    const left = durableAt + this.#patience + plan.electionTimeout - this.#timers.now();
    if (leader === 0 && left > 0) {
      this.#timers.arm(TimerKind.ELECTION, left, plan.electionJitter);
      return true;
    }
    // Only once in each silence, so that a starved node does campaign.
    const isStalled = late >= plan.heartbeat * STALL && this.#postponedAfter !== lastHeard;
    this.#postponedAfter = isStalled ? lastHeard : undefined;
    const delay = Math.min(Math.ceil(late), plan.electionTimeout);
    if (isStalled) this.#timers.arm(TimerKind.ELECTION, delay, delay);
    else this.#hasGivenUp ||= role === Role.CANDIDATE;
    return isStalled;
  }

  /** Notes that a term or vote waits for the disk. */
  writing(term: number, sequence: number): void {
    this.#pending = { term, sequence, since: this.#pending?.since ?? this.#timers.now() };
  }

  /** Notes that the writes up to `sequence` are durable, and tells the core if the latest term and vote are among them. */
  durable(sequence: number): void {
    const pending = this.#pending;
    if (pending === undefined || sequence < pending.sequence) return;
    this.#pending = undefined;
    this.#durableAt = this.#timers.now();
    this.#core.durableUpTo(0, pending.term);
    // Until a voter's disk is known to be slower, it is taken to be like this one.
    if (this.#core.leader === 0) this.#expect(this.#durableAt - pending.since, PATIENCE_STEP);
  }

  /** Notes a message that came too late for the core. A vote after the timeout shows that the voter is slower. */
  missed(message: Uint8Array): void {
    const isVote = message[Header.kind] === MessageKind.VOTE_REPLY && message[Header.flags] === MessageFlag.GRANTED;
    if (!isVote || !this.#hasGivenUp) return;
    this.#hasGivenUp = false;
    this.#expect(this.#patience + PATIENCE_STEP * this.#core.plan.electionTimeout, MAX_PATIENCE);
  }

  /** Notes that a leader is known. */
  elected(): void {
    this.#patience = 0;
    this.#hasGivenUp = false;
  }

  /** Forgets the pending write. Call it when the storage was closed: its sequence numbers begin again. */
  clear(): void {
    this.#pending = undefined;
  }

  #expect(ms: number, maxTimeouts: number): void {
    this.#patience = Math.max(this.#patience, Math.min(ms, maxTimeouts * this.#core.plan.electionTimeout));
  }
}
