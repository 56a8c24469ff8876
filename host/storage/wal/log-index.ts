/**
 * The locations of the log's entries: in the segments, oldest first, then in the batch that is being written, then in the one
 * that is being collected. The records in all of these, in this order, contain the log without a gap.
 */

import type { EntryPosition } from "../../traits/machine.js";
import type { Span } from "../../traits/repair.js";
import { Batch } from "./batch.js";
import type { Segment } from "./segment.js";

/** A record that holds entries of the log. */
export interface RecordLocation {
  readonly source: Segment | Batch;
  /** Position of the record in the segment's file, or in the batch's buffer. */
  readonly offset: number;
  /** Index of its first entry. */
  readonly first: number;
  /** Index of its last entry that is still part of the log. */
  readonly last: number;
}

/** The first index of each term in the log: enough to know the term of every entry, in little memory. */
export class TermRuns {
  private readonly runs: { readonly first: number; readonly term: number }[] = [];

  /** Term of the last entry; 0 if there is none. */
  get last(): number {
    return this.runs.at(-1)?.term ?? 0;
  }

  push(index: number, term: number): void {
    if (term !== this.last) this.runs.push({ first: index, term });
  }

  truncate(from: number): void {
    while ((this.runs.at(-1)?.first ?? -1) >= from) this.runs.pop();
  }

  /** Forgets the terms that end before `index`. */
  compact(index: number): void {
    const kept = this.runs.findLastIndex(({ first }) => first <= index);
    this.runs.splice(0, Math.max(0, kept));
  }

  /** The entries after `compacted` up to `last`, as one span for each term. */
  spans(compacted: number, last: number): Span[] {
    const spans = this.runs.map(({ first, term }, i) => ({
      first: Math.max(first, compacted + 1),
      last: (this.runs[i + 1]?.first ?? last + 1) - 1,
      term,
      parent: first === 1 && compacted === 0 ? 0 : first <= compacted ? term : this.runs[i - 1]?.term,
    }));
    return spans.filter((span) => span.first <= span.last);
  }
}

export class LogIndex {
  readonly terms = new TermRuns();
  readonly segments: Segment[] = [];
  /** The last configuration entry up to the committing batch, even if it is gone since; index 0 if the segments had none. */
  configuration: EntryPosition = { index: 0, term: 0 };
  /** The batch that is being written; empty if there is none. */
  committing = new Batch();
  /** The batch that collects new writes. */
  collecting = new Batch();

  /** Swaps the collecting batch with the committing one, which must be empty. */
  swap(): Batch {
    const batch = this.collecting;
    this.collecting = this.committing;
    this.committing = batch;
    this.configuration = batch.configuration ?? this.configuration;
    return batch;
  }

  /** Removes everything that begins at or after `from`. */
  truncate(from: number): void {
    this.terms.truncate(from);
    for (const { index } of this.newestFirst()) {
      index.truncate(from);
      if (index.count > 0) return;
    }
  }

  clear(): void {
    this.terms.truncate(0);
    for (const { index } of this.newestFirst()) index.clear();
  }

  /** A copy for reading the segments and the committing batch, valid until that batch is reset. */
  clone(): LogIndex {
    const copy = new LogIndex();
    copy.segments.push(...this.segments.map((segment) => segment.clone()));
    copy.committing.bytes = this.committing.bytes;
    copy.committing.view = this.committing.view;
    copy.committing.index.copyFrom(this.committing.index);
    return copy;
  }

  /** The record with the entry at `index`, which is in the log; `last` is the log's last index. */
  find(index: number, last: number): RecordLocation {
    let end = last;
    for (let age = 0, source = this.source(0); source !== undefined; source = this.source(++age)) {
      const slot = source.index.find(index);
      if (slot >= 0) {
        const next = slot + 1;
        return {
          source,
          offset: source.index.offset(slot),
          first: source.index.first(slot),
          last: next < source.index.count ? source.index.first(next) - 1 : end,
        };
      }
      if (source.index.count > 0) end = source.index.first(0) - 1;
    }
    throw new Error(`entry ${index} is in the log but in no record`);
  }

  private *newestFirst(): Generator<Segment | Batch> {
    for (let age = 0, source = this.source(0); source !== undefined; source = this.source(++age)) yield source;
  }

  /** @param age 0 for the newest */
  private source(age: number): Segment | Batch | undefined {
    if (age < 2) return age === 0 ? this.collecting : this.committing;
    return this.segments.at(1 - age);
  }
}
