/**
 * The trace of each write through the log, as the leader sees it:
 *
 *   raft.propose                      from the proposal to its outcome
 *     raft.batch                      waits for the proposals that go along with it
 *     raft.commit                     until a majority has it on disk
 *       wal.append                    on this node's own disk, after what was being written before
 *         wal.sync                    the sync that made it durable
 *       raft.replicate                one for each follower, until it has it on disk
 *     raft.apply                      until the state machine has applied it
 *
 * A follower may acknowledge a write long after it was committed. Its span ends then, or soon after the outcome.
 */

import { reasonOf } from "../../base/fs-errors.js";
import type { NodeId } from "../../traits/transport.js";
import type { RoundTrip } from "../observe/node-tracing.js";
import type { Span } from "./span.js";

/** The maximum number of writes that are traced in detail at a time. Others get only the span of their proposal. */
const MAX_WRITES = 1024;
/** How long after its outcome a write is still traced, in ms. */
const LATE_MS = 1000;

interface Write {
  readonly index: number;
  readonly term: number;
  readonly proposal: Span;
  /** The span that ends when the entry goes to disk and to the followers. */
  readonly batch: Span;
  commit: Span | undefined;
  apply: Span | undefined;
  /** The span of the append to this node's own disk. */
  disk: Span | undefined;
  /** The sequence number of the disk write that contains the entry. */
  sequence: number;
  readonly followers: Map<NodeId, { readonly span: Span; readonly sent: number }>;
}

export interface WriteTrailOptions {
  /** Up to which index the log is committed. */
  readonly committed: () => number;
  readonly roundTrip: RoundTrip;
}

export class WriteTrail {
  readonly #options: WriteTrailOptions;
  /** The traced writes by index, in rising order. */
  readonly #writes = new Map<number, Write>();
  /** When the last completed sync began. */
  #syncedFrom = 0;

  constructor(options: WriteTrailOptions) {
    this.#options = options;
  }

  /** Whether no write is being traced, so that nothing needs to be reported. */
  get isIdle(): boolean {
    return this.#writes.size === 0;
  }

  /** Starts tracing a command that was proposed as the entry (index, term). */
  proposed(request: Span, index: number, term: number, outcome: Promise<unknown>): void {
    const now = performance.now();
    const proposal = request.child("raft.propose", now, { "metalraft.index": index, "metalraft.term": term });
    const batch = proposal.child("raft.batch", now);
    const parts = { commit: undefined, apply: undefined, disk: undefined, sequence: 0, followers: new Map() };
    const write: Write = { index, term, proposal, batch, ...parts };
    // An entry of an earlier term at this index was overwritten.
    this.#forget(this.#writes.get(index));
    if (this.#hasRoom()) this.#writes.set(index, write);
    outcome.then(
      () => this.#settle(write),
      (error: unknown) => this.#settle(write, reasonOf(error)),
    );
  }

  /** Records that the entries from `first` on were handed to the disk, as its write `sequence`. */
  appended(first: number, sequence: number): void {
    const now = performance.now();
    for (const write of this.#writes.values()) {
      if (write.index < first) continue;
      // The entries of a tick may take two writes, of which the second has the later ones.
      write.sequence = sequence;
      if (write.commit !== undefined) continue;
      write.batch.end(now);
      write.commit = write.proposal.child("raft.commit", now);
      write.disk = write.commit.child("wal.append", now);
    }
  }

  /** Records that a sync has ended, which took `duration` ms. */
  synced(duration: number): void {
    this.#syncedFrom = performance.now() - duration;
  }

  /** Records that all disk writes up to `sequence` are durable. */
  durable(sequence: number): void {
    const now = performance.now();
    for (const write of this.#writes.values()) {
      const { disk } = write;
      if (disk === undefined || disk.hasEnded || write.sequence > sequence) continue;
      disk.child("wal.sync", this.#syncedFrom).end(now);
      disk.end(now);
      this.#forgetIfDone(write);
    }
  }

  /** Records that the entries from `first` to `last` were sent to a follower. */
  sent(to: NodeId, first: number, last: number): void {
    const now = performance.now();
    for (const { commit, followers, index } of this.#writes.values()) {
      if (index < first || index > last || commit === undefined || followers.has(to)) continue;
      const span = commit.child("raft.replicate", now, { "metalraft.follower": to });
      followers.set(to, { span, sent: now });
    }
  }

  /** Records that a follower has all entries up to `match` on disk. */
  acknowledged(by: NodeId, term: number, match: number): void {
    const now = performance.now();
    for (const write of this.#writes.values()) {
      const follower = write.followers.get(by);
      if (follower === undefined || follower.span.hasEnded || write.index > match || write.term !== term) continue;
      follower.span.end(now, this.#delays(by, now - follower.sent));
      this.#forgetIfDone(write);
    }
  }

  /** Checks for newly committed writes. Call this after anything that may have committed entries. */
  look(): void {
    const committed = this.#options.committed();
    const now = performance.now();
    for (const write of this.#writes.values()) {
      if (write.index <= committed) this.#commit(write, now);
    }
  }

  /** Ends the spans of all traced writes. */
  close(): void {
    for (const write of this.#writes.values()) this.#forget(write);
  }

  #commit(write: Write, now: number): void {
    if (write.commit === undefined || write.apply !== undefined) return;
    write.commit.end(now);
    write.apply = write.proposal.child("raft.apply", now);
  }

  /** The parts of a follower's time that the leader can measure: the network, as far as pings show it, and the rest. */
  #delays(follower: NodeId, total: number) {
    const line = this.#options.roundTrip(follower);
    if (line === undefined) return {};
    const onLine = Math.min(line, total);
    return { "metalraft.line_ms": rounded(onLine), "metalraft.disk_ms": rounded(total - onLine) };
  }

  #settle(write: Write, problem?: string): void {
    const now = performance.now();
    if (problem === undefined) this.#commit(write, now);
    write.batch.end(now);
    write.commit?.end(now, {}, problem);
    write.apply?.end(now);
    write.proposal.end(now, {}, problem);
    if (this.#writes.get(write.index) !== write || this.#forgetIfDone(write)) return;
    setTimeout(() => this.#forget(write), LATE_MS).unref();
  }

  #hasRoom(): boolean {
    if (this.#writes.size < MAX_WRITES) return true;
    const [oldest] = this.#writes.values();
    if (oldest?.proposal.hasEnded !== true) return false;
    this.#forget(oldest);
    return true;
  }

  #forgetIfDone(write: Write): boolean {
    const { disk, followers, proposal } = write;
    const isDone =
      proposal.hasEnded && disk?.hasEnded !== false && [...followers.values()].every(({ span }) => span.hasEnded);
    if (isDone) this.#writes.delete(write.index);
    return isDone;
  }

  /** Stops tracing a write. Its spans that have not ended by now are reported as missing. */
  #forget(write: Write | undefined): void {
    if (write === undefined || this.#writes.get(write.index) !== write) return;
    const now = performance.now();
    this.#writes.delete(write.index);
    write.disk?.end(now, {}, "not durable by then");
    for (const { span } of write.followers.values()) span.end(now, {}, "not acknowledged by then");
  }
}

function rounded(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}
