/**
 * The outcome of an entry that this node appended as the leader of `term`, derived from the committed log.
 *
 * An entry is lost only when no log that can still become the committed one contains it. If this node's own log has
 * another entry at its index, that proves nothing: another member may still have the entry, be elected, and commit it.
 * A committed entry is proof, because every later leader has it in its log (Leader Completeness, thesis 3.6), and
 * because
 *
 *   - a log has one entry at an index;
 *   - terms never fall along a log;
 *   - a log that holds an entry of a term also holds all earlier ones of that term's leader (Log Matching).
 */

import type { CoreNode } from "../../core/node.js";
import type { EntryPosition } from "../../traits/machine.js";

/** Whether no log that holds `committed` can hold `entry`. */
export function excludes(committed: EntryPosition, entry: EntryPosition): boolean {
  if (committed.index === entry.index) return committed.term !== entry.term;
  return committed.index < entry.index ? committed.term > entry.term : committed.term < entry.term;
}

/** Whether every log that holds `committed` holds `entry`. */
export function includes(committed: EntryPosition, entry: EntryPosition): boolean {
  return committed.index >= entry.index && committed.term === entry.term;
}

export type ProposalOutcome =
  | "committed"
  /** The entry will never be committed. */
  | "lost"
  /** The entry's outcome is not known yet. */
  | "open"
  /** A snapshot covers the entry's index, and this node no longer knows which entry was there. */
  | "covered";

type CommittingCore = Pick<CoreNode, "commit" | "last" | "lastTerm" | "snapshotIndex" | "snapshotTerm" | "term">;

/** The committed part of a node's log. */
export class CommittedLog {
  readonly #core: CommittingCore;
  readonly #read: (index: number) => number | undefined;

  /** @param read returns the term of an entry in storage, undefined if it is not available */
  constructor(core: CommittingCore, read: (index: number) => number | undefined) {
    this.#core = core;
    this.#read = read;
  }

  /** Term of the entry at an index of the log; undefined if it is not available. */
  termAt(index: number): number | undefined {
    const { last, lastTerm, snapshotIndex, snapshotTerm } = this.#core;
    if (index === last) return lastTerm;
    return index === snapshotIndex ? snapshotTerm : this.#read(index);
  }

  outcomeOf(entry: EntryPosition): ProposalOutcome {
    const { commit, snapshotIndex } = this.#core;
    // Nobody else leads in that term, so nothing of it has been overwritten here.
    if (this.#core.term === entry.term) return commit >= entry.index ? "committed" : "open";
    const term = this.termAt(commit);
    if (term === undefined) return "open";
    const newest = { index: commit, term };
    if (includes(newest, entry)) return "committed";
    if (excludes(newest, entry)) return "lost";
    if (commit < entry.index) return "open";
    const there = this.termAt(entry.index);
    if (there !== undefined) return there === entry.term ? "committed" : "lost";
    return entry.index <= snapshotIndex ? "covered" : "open";
  }
}
