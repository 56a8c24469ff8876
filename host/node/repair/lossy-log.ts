/** The log that is left of a damaged node when no peer can repair it: all intact entries, and an empty entry in place of each lost one. */

import { Entry, EntryKind } from "../../core/abi.js";
import type { SnapshotInfo } from "../../storage/snapshot/store.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { IndexRange } from "../../traits/repair.js";
import type { Salvaged } from "./salvaged.js";

/** Empty entries in one run. */
const RUN_ENTRIES = 4096;

interface Part extends IndexRange {
  readonly term: number;
}

export class LossyLog {
  /** The newest intact snapshot. */
  readonly snapshot: SnapshotInfo | undefined;
  readonly head: EntryPosition;
  /** The entries that become empty. */
  readonly dropped: IndexRange[] = [];
  /** Whether the damage may have taken entries after the head. */
  readonly hasLostTail: boolean;
  readonly #salvaged: Salvaged;
  /** In ascending order. */
  readonly #parts: Part[] = [];

  constructor(salvaged: Salvaged) {
    this.#salvaged = salvaged;
    const { bound, commit, snapshots, spans } = salvaged.own;
    [this.snapshot] = snapshots;
    const base = this.snapshot ?? { index: 0, term: 0 };
    // From the newest span to the oldest: a later write replaces an earlier one, and terms never fall along a log.
    let next = { index: bound.index + 1, term: bound.term };
    for (const span of spans.toReversed()) {
      const part = {
        first: Math.max(span.first, base.index + 1),
        last: Math.min(span.last, next.index - 1),
        term: span.term,
      };
      if (part.first > part.last || part.term > next.term || part.term < base.term) continue;
      this.#parts.unshift(part);
      next = { index: part.first, term: part.term };
    }
    let last = base.index;
    for (const part of this.#parts) {
      if (part.first > last + 1) this.dropped.push({ first: last + 1, last: part.first - 1 });
      last = part.last;
    }
    // A lost snapshot may be all there was. Its indexes are not used again.
    if (commit > last) this.dropped.push({ first: last + 1, last: commit });
    this.head = {
      index: Math.max(last, commit),
      term: this.#parts.at(-1)?.term ?? Math.max(base.term, Number(commit > 0)),
    };
    this.hasLostTail = bound.index > this.head.index;
  }

  /** The entries after the snapshot, up to the head. */
  *entries(): Generator<Uint8Array> {
    let last = this.snapshot?.index ?? 0;
    for (const part of this.#parts) {
      yield* emptyEntries(part.first - 1 - last, part.term);
      yield* this.#salvaged.read(part);
      last = part.last;
    }
    yield* emptyEntries(this.head.index - last, this.head.term);
  }
}

function* emptyEntries(count: number, term: number): Generator<Uint8Array> {
  for (let left = count; left > 0; left -= RUN_ENTRIES) {
    const run = new Uint8Array(Math.min(left, RUN_ENTRIES) * Entry.size);
    const view = new DataView(run.buffer);
    for (let at = 0; at < run.length; at += Entry.size) {
      view.setBigUint64(at + Entry.term, BigInt(term), true);
      view.setUint8(at + Entry.kind, EntryKind.NOOP);
    }
    yield run;
  }
}
