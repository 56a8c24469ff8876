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

export class ElectionTimer {
  readonly votes: SlowVotes;
  readonly #core: CoreNode;
  readonly #timers: Timers;
  /** The core's `lastHeard` when a late timer was put off, until the core gets the timer. */
  #postponedAfter: number | undefined;

  constructor(core: CoreNode, timers: Timers) {
    this.#core = core;
    this.#timers = timers;
    this.votes = new SlowVotes(core, timers);
  }

  /**
   * Arms the timer again if it should not count yet.
   * @param late by how many ms it has fired too late
   * @returns false if the core must get the timer now
   */
  postpone(late: number): boolean {
    const { lastHeard, leader, plan, role } = this.#core;
    const left = this.votes.timeLeft();
    if (leader === 0 && left > 0) {
      this.#timers.arm(TimerKind.ELECTION, left, plan.electionJitter);
      return true;
    }
    // Only once in each silence, so that a starved node does campaign.
    const isStalled = late >= plan.heartbeat * STALL && this.#postponedAfter !== lastHeard;
    this.#postponedAfter = isStalled ? lastHeard : undefined;
    const delay = Math.min(Math.ceil(late), plan.electionTimeout);
    if (isStalled) this.#timers.arm(TimerKind.ELECTION, delay, delay);
    else if (role === Role.CANDIDATE) this.votes.timedOut();
    return isStalled;
  }
}

/** The latest write of a term or vote. Times are in ms. */
type HardStateWrite =
  | { readonly state: "none" }
  /** `sequence` is its number in the storage. It, or an earlier write, has waited for the disk `since` then. */
  | { readonly state: "pending"; readonly term: number; readonly sequence: number; readonly since: number }
  | { readonly state: "durable"; readonly at: number };

/** Estimates how long an election must wait for disks: first for this node's, and then for a voter's. */
class SlowVotes {
  readonly #core: CoreNode;
  readonly #timers: Timers;
  #write: HardStateWrite = { state: "none" };
  /** It is `timed out` from a candidacy's timeout until a late vote for it arrives, or a leader is known. */
  #candidacy: "in time" | "timed out" = "in time";
  /** The time that another member's disk is expected to need, in ms. It only grows until a leader is known. */
  #patience = 0;

  constructor(core: CoreNode, timers: Timers) {
    this.#core = core;
    this.#timers = timers;
  }

  /** The ms for which votes may still be on their way. */
  timeLeft(): number {
    const write = this.#write;
    if (write.state === "none") return 0;
    const waited = write.state === "pending" ? 0 : this.#timers.now() - write.at;
    return this.#patience + this.#core.plan.electionTimeout - waited;
  }

  /** Notes that a term or vote waits for the disk. */
  writing(term: number, sequence: number): void {
    const since = this.#write.state === "pending" ? this.#write.since : this.#timers.now();
    this.#write = { state: "pending", term, sequence, since };
  }

  /** Notes that the writes up to `sequence` are durable, and tells the core if the latest term and vote are among them. */
  durable(sequence: number): void {
    const write = this.#write;
    if (write.state !== "pending" || sequence < write.sequence) return;
    const at = this.#timers.now();
    this.#write = { state: "durable", at };
    this.#core.durableUpTo(0, write.term);
    // Until a voter's disk is known to be slower, it is taken to be like this one.
    if (this.#core.leader === 0) this.#expect(at - write.since, PATIENCE_STEP);
  }

  /** Notes that this node's candidacy has timed out. */
  timedOut(): void {
    this.#candidacy = "timed out";
  }

  /** Notes a message that came too late for the core. A vote after the timeout shows that the voter is slower. */
  missed(message: Uint8Array): void {
    const isVote = message[Header.kind] === MessageKind.VOTE_REPLY && message[Header.flags] === MessageFlag.GRANTED;
    if (!isVote || this.#candidacy !== "timed out") return;
    this.#candidacy = "in time";
    this.#expect(this.#patience + PATIENCE_STEP * this.#core.plan.electionTimeout, MAX_PATIENCE);
  }

  /** Notes that a leader is known. */
  elected(): void {
    this.#patience = 0;
    this.#candidacy = "in time";
  }

  /** Forgets the pending write. Call it when the storage was closed: its sequence numbers begin again. */
  clear(): void {
    if (this.#write.state === "pending") this.#write = { state: "none" };
  }

  #expect(ms: number, maxTimeouts: number): void {
    this.#patience = Math.max(this.#patience, Math.min(ms, maxTimeouts * this.#core.plan.electionTimeout));
  }
}
