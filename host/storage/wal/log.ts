/**
 * The log as its caller sees it: everything written so far, durable or not. A write changes the state and the index at
 * once, and adds its record to the collecting batch.
 */

import { invariant } from "../../base/invariant.js";
import { Entry } from "../../core/abi.js";
import { entriesIn } from "../../core/entry.js";
import type { Span } from "../../traits/repair.js";
import { getInteger } from "./format.js";
import type { LogIndex } from "./log-index.js";
import type { LogState } from "./log-state.js";

export class Log {
  /** Number of writes since the log was opened. */
  written = 0;
  /** The entries whose records are damaged, by index: a copy from a peer, or undefined while there is none. */
  readonly patches = new Map<number, Uint8Array | undefined>();

  constructor(
    readonly state: LogState,
    readonly index: LogIndex,
  ) {}

  writeHardState(term: number, vote: number): void {
    this.index.collecting.addHardState(term, vote);
    this.state.setHardState(term, vote);
    this.written++;
  }

  truncate(from: number): void {
    this.index.collecting.addTruncate(from);
    this.state.truncate(from);
    this.index.truncate(this.state.last + 1);
    this.dropPatches();
    this.written++;
  }

  append(first: number, entries: Uint8Array): void {
    const violation = this.state.checkAppend(first);
    if (violation !== undefined) throw new Error(`append of ${violation}`);
    const { collecting, terms } = this.index;
    this.state.last += collecting.addEntries(first, entries);
    this.written++;
    if (collecting.lastTerm === terms.last) return;
    let index = first;
    for (const { buffer, byteOffset } of entriesIn(entries)) {
      terms.push(index++, getInteger(new DataView(buffer, byteOffset), Entry.term));
    }
  }

  compact(index: number): void {
    if (index <= this.state.compacted) return;
    this.index.collecting.addCompact(index);
    this.state.compact(index);
    if (this.state.lastIndex === 0) this.index.clear();
    this.index.terms.compact(index);
    this.dropPatches();
    this.written++;
  }

  isLost(index: number): boolean {
    return this.patches.has(index) && this.patches.get(index) === undefined;
  }

  /** Marks all entries of the damaged record that holds `index` as lost. */
  lose(index: number): void {
    const { first, last } = this.index.find(index, this.state.last);
    for (let lost = Math.max(first, this.state.compacted + 1); lost <= last; lost++) {
      if (!this.patches.has(lost)) this.patches.set(lost, undefined);
    }
  }

  patch(first: number, entries: Uint8Array): void {
    let index = first;
    for (const entry of entriesIn(entries))
      if (this.isLost(index++)) this.patches.set(index - 1, new Uint8Array(entry));
  }

  /** All entries; the lost ones have spans of their own. */
  spans(): Span[] {
    const spans = this.index.terms.spans(this.state.compacted, this.state.last);
    if (this.patches.size === 0) return spans;
    const parts: Span[] = [];
    for (const { first, last, parent, term } of spans) {
      for (let from = first, to = first; to <= last; to++) {
        const isLost = this.isLost(from);
        if (to < last && this.isLost(to + 1) === isLost) continue;
        parts.push({ first: from, last: to, term, parent: from === first ? parent : term, isLost });
        from = to + 1;
      }
    }
    return parts;
  }

  /** A copy for reading, made while the collecting batch is empty. */
  clone(): Log {
    invariant(this.index.collecting.end === 0, "a copy of the log lacks no write");
    const copy = new Log(this.state.clone(), this.index.clone());
    for (const [index, entry] of this.patches) copy.patches.set(index, entry);
    return copy;
  }

  private dropPatches(): void {
    const { compacted, last } = this.state;
    for (const index of this.patches.keys()) if (index <= compacted || index > last) this.patches.delete(index);
  }
}
