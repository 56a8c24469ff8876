/**
 * The terms of entries that have left the window. For each of the newest terms, a row has the index where it begins. That is
 * enough to find where two logs part, however long they are, because they part where their terms differ.
 *
 * Rows are sorted by index and by term. The last one has the term of the entry just before the window. Terms before the first row
 * are unknown. There is always at least one row: at the start, the index and term of the snapshot.
 */

import { Node } from "../abi/node";
import { PlanLimit } from "../abi/plan";
import { TermStart } from "../abi/term-start";
import { termsOf } from "./arena";

const ROW_BYTES: u32 = 16;

// @ts-ignore: decorator
@inline
function rowAt(n: Node, i: u32): TermStart {
  return changetype<TermStart>(termsOf(n) + <usize>i * ROW_BYTES);
}

/** The lowest index whose term is known. */
// @ts-ignore: decorator
@inline
export function lowestKnown(n: Node): u64 {
  return rowAt(n, 0).index;
}

/** The term of the entry just before the window. */
// @ts-ignore: decorator
@inline
export function newestTerm(n: Node): u64 {
  return rowAt(n, n.termCount - 1).term;
}

/** Replaces all rows with one, for the position after which the log begins. */
export function beginTerms(n: Node, index: u64, term: u64): void {
  n.termCount = 1;
  rowAt(n, 0).index = index;
  rowAt(n, 0).term = term;
}

/** Records the term of an entry that leaves the window. A full table loses its oldest row. */
export function recordTerm(n: Node, index: u64, term: u64): void {
  if (newestTerm(n) == term) return;
  if (n.termCount == PlanLimit.TERMS) {
    n.termCount--;
    memory.copy(termsOf(n), termsOf(n) + ROW_BYTES, n.termCount * ROW_BYTES);
  }
  const row = rowAt(n, n.termCount);
  row.index = index;
  row.term = term;
  n.termCount++;
}

/** The term at an index before the window, at or above `lowestKnown`. */
export function termBefore(n: Node, index: u64): u64 {
  let i = n.termCount - 1;
  while (rowAt(n, i).index > index) i--;
  return rowAt(n, i).term;
}

/** Forgets the terms of the entries from `from` on, which are removed. `from` is above `lowestKnown`. */
export function forgetTerms(n: Node, from: u64): void {
  while (rowAt(n, n.termCount - 1).index >= from) n.termCount--;
}

/** The highest index up to `index`, which lies before the window, whose term is at most `term` or unknown. */
export function skipTerms(n: Node, index: u64, term: u64): u64 {
  for (let i = <i32>n.termCount - 1; i >= 0; i--) {
    const row = rowAt(n, i);
    if (row.index > index) continue;
    if (row.term <= term) break;
    index = row.index - 1;
  }
  return index;
}
