/**
 * A node's simulated disk, without time: a list of writes that are not durable yet, and the durable state.
 *
 * Fault model. Writes become durable in their order, when the test says so and not before. A crash keeps some of the
 * oldest writes, as the test decides, and loses the rest. The first lost write may be torn: then the first few
 * entries of an append are kept. (A hard state or a truncation is kept whole or not at all.) A write may fail; then
 * the test also decides whether it was done. Bytes do not rot, and a lost disk is a lost node. A stopped node's log
 * may return to an older state. Reads see every write, durable or not, and may be deferred.
 */

import { EMPTY_LOG, LogPath, type LogTree } from "../../base/log-tree.js";

export const WriteKind = { HARD_STATE: 0, TRUNCATE: 1, APPEND: 2, COMPACT: 3 } as const;

/** A snapshot: what it covers, and its bytes. */
export interface Snapshot {
  readonly index: number;
  readonly term: number;
  /** The id of the last entry that the snapshot covers. */
  readonly id: number;
  readonly image: Uint8Array;
}

/** One write in flight. */
export interface Write {
  kind: number;
  /** The term, in a HARD_STATE write. */
  term: number;
  /** The vote, in a HARD_STATE write. */
  vote: number;
  /** For TRUNCATE and APPEND, the first index it changes; for COMPACT, the last one it removes. */
  first: number;
  /** For APPEND, the id of the last entry; for COMPACT, the snapshot's entry. */
  tip: number;
}

/** A node's simulated disk: its durable state, and the writes in flight. */
export class Disk {
  /** The log with all writes, durable or not. */
  readonly written = new LogPath();
  /** The log that a restart after a crash would find. */
  readonly durable = new LogPath();
  /** Term and vote that a restart after a crash would find. */
  term = 0;
  vote = 0;
  /** The newest durable snapshot; a snapshot is durable as soon as it is saved. */
  snapshot: Snapshot | null = null;
  /** The last compacted index: with all writes, and durably. */
  compacted = 0;
  compactedDurably = 0;
  /** Number of writes so far, and how many of them are durable. */
  issued = 0;
  done = 0;
  /** Writes in flight, oldest first. */
  readonly pending: Write[] = [];
  readonly #pool: Write[] = [];
  readonly #tree: LogTree;

  constructor(tree: LogTree) {
    this.#tree = tree;
  }

  /** Term and vote with all writes, durable or not. */
  get hardStateWritten(): { readonly term: number; readonly vote: number } {
    return this.pending.findLast((write) => write.kind === WriteKind.HARD_STATE) ?? this;
  }

  hardState(term: number, vote: number): void {
    this.#issue(WriteKind.HARD_STATE, term, vote, 0, EMPTY_LOG);
  }

  truncate(from: number): void {
    this.written.truncate(from);
    this.#issue(WriteKind.TRUNCATE, 0, 0, from, EMPTY_LOG);
  }

  /** Removes the entries up to `index`, which the snapshot covers. */
  compact(index: number): void {
    const id = this.snapshot?.id ?? EMPTY_LOG;
    this.compacted = index;
    if (this.written.at(index) !== id && index >= (this.snapshot?.index ?? 0)) this.#tree.trace(id, this.written);
    this.#issue(WriteKind.COMPACT, 0, 0, index, id);
  }

  /**
   * Resets the log to the end of the snapshot, as a node does that restarts with a log that does not continue the
   * snapshot.
   */
  resetToSnapshot(): void {
    if (this.snapshot === null || this.durable.at(this.snapshot.index) === this.snapshot.id) return;
    this.#tree.trace(this.snapshot.id, this.durable);
    this.#tree.trace(this.snapshot.id, this.written);
    this.compacted = this.snapshot.index;
    this.compactedDurably = this.snapshot.index;
  }

  /** Appends the entries after the last one up to `tip`; `ids` contains them in order. */
  append(ids: Int32Array, count: number): void {
    const first = this.written.last + 1;
    for (let i = 0; i < count; i++) this.written.push(ids[i] as number);
    this.#issue(WriteKind.APPEND, 0, 0, first, this.written.tip);
  }

  /** Makes the oldest write durable. */
  completeOne(): void {
    const write = this.pending.shift();
    if (write === undefined) return;
    this.done++;
    if (write.kind === WriteKind.HARD_STATE) {
      this.term = write.term;
      this.vote = write.vote;
    } else if (write.kind === WriteKind.TRUNCATE) {
      this.durable.truncate(write.first);
    } else if (write.kind === WriteKind.COMPACT) {
      this.compactedDurably = write.first;
      if (
        write.tip !== EMPTY_LOG &&
        write.first === this.#tree.index(write.tip) &&
        this.durable.at(write.first) !== write.tip
      ) {
        this.#tree.trace(write.tip, this.durable);
      }
    } else {
      this.#extendDurable(write.first, write.tip, this.#tree.index(write.tip));
    }
    this.#pool.push(write);
  }

  /** The highest index that may be reported as durable: none that a truncation in flight will remove. */
  get reportable(): number {
    let last = this.durable.last;
    for (const write of this.pending) if (write.kind === WriteKind.TRUNCATE) last = Math.min(last, write.first - 1);
    return last;
  }

  /** Loses what is not durable, except the first `torn` entries of the oldest write if that is an append. */
  crash(torn: number): void {
    const edge = this.pending[0];
    if (edge?.kind === WriteKind.APPEND && torn > 0) {
      this.#extendDurable(edge.first, edge.tip, Math.min(edge.first + torn - 1, this.#tree.index(edge.tip)));
    }
    let touched = this.durable.last + 1;
    for (const write of this.pending) {
      if (write.kind === WriteKind.COMPACT) touched = 1;
      else if (write.kind !== WriteKind.HARD_STATE) touched = Math.min(touched, write.first);
    }
    this.compacted = this.compactedDurably;
    this.#pool.push(...this.pending);
    this.pending.length = 0;
    this.done = this.issued;
    this.written.copyFrom(this.durable, touched);
  }

  /** Removes a stopped node's entries from an index on, as if its disk were replaced with an older copy. */
  rollBack(from: number): void {
    this.durable.truncate(from);
    this.written.truncate(from);
  }

  #issue(kind: number, term: number, vote: number, first: number, tip: number): void {
    const write = this.#pool.pop() ?? { kind, term, vote, first, tip };
    write.kind = kind;
    write.term = term;
    write.vote = vote;
    write.first = first;
    write.tip = tip;
    this.issued++;
    this.pending.push(write);
  }

  /** Adds the entries from `first` to `last` on the path to `tip` to the durable log. */
  #extendDurable(first: number, tip: number, last: number): void {
    const ids: number[] = [];
    let id = tip;
    for (let index = this.#tree.index(tip); index >= first; index--, id = this.#tree.parent(id)) {
      if (index <= last) ids.push(id);
    }
    for (let i = ids.length - 1; i >= 0; i--) this.durable.push(ids[i] as number);
  }
}
