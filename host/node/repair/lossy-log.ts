/**
 * The log that is left when no repair is possible: the most up-to-date one that the intact entries belong to, with an empty entry in place
 * of each one that has no copy.
 */

import { Entry, EntryKind } from "../../core/abi.js";
import type { SnapshotInfo } from "../../storage/snapshot/store.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { IndexRange, Span } from "../../traits/repair.js";
import type { NodeId } from "../../traits/transport.js";
import { contains, type Inventory, newest } from "./inventory.js";
import type { Fetch, RepairPlan } from "./plan.js";
import type { Salvaged } from "./salvaged.js";

/** The maximum number of empty entries that are encoded in one run. */
const RUN_ENTRIES = 4096;

/** The ids of the sources that are not peers: the node's log and snapshots, and the copies that it has kept. */
export const OWN = -1;
const COPIES = -2;

type SourcedSpan = Span & { readonly from: NodeId };

/** Plans the best log that is left. Its fetches ascend, and may leave gaps. A peer's snapshot only covers a gap. */
export function planLossyLog(
  { log, own }: Pick<Salvaged, "own"> & { readonly log: Pick<Salvaged["log"], "copies"> },
  peers: ReadonlyMap<NodeId, Pick<Inventory, "spans" | "snapshots">> = new Map(),
): Omit<RepairPlan, "head"> {
  const sources = [[OWN, own], [COPIES, { spans: log.copies?.spans ?? [], snapshots: [] }], ...peers] as const;
  const spans = sources.flatMap(([from, source]) =>
    source.spans.map(({ first, isLost = false, last, parent, term }) => ({ from, first, last, term, parent, isLost })),
  );
  const snapshots = sources
    .flatMap(([from, source]) => source.snapshots.map((snapshot) => ({ ...snapshot, from })))
    .sort((a, b) => b.index - a.index);
  const after = (snapshot: RepairPlan["snapshot"]) => ({
    snapshot,
    fetches: fetchesAfter(snapshot ?? newest([]), spans),
  });
  const withOwn = after(snapshots.find(({ from }) => from === OWN));
  let reached = withOwn.snapshot?.index ?? 0;
  for (const { first, last } of withOwn.fetches) if (first === reached + 1) reached = last;
  return (snapshots[0]?.index ?? 0) > reached ? after(snapshots[0]) : withOwn;
}

/**
 * Walks from the newest entry down to the base, a term at a time.
 * @param all in the order of preference
 */
function fetchesAfter(base: EntryPosition, all: readonly SourcedSpan[]): Fetch[] {
  const spans = all.filter(({ last, term }) => last > base.index && term >= base.term);
  const intact = spans.filter(({ isLost }) => isLost !== true);
  const fetches: Fetch[] = [];
  for (let end = newestUpTo(Number.MAX_SAFE_INTEGER, intact); end.index > base.index; ) {
    const { term } = end;
    const ofTerm = (span: Span) => span.term === term;
    const startOf = ({ first, parent }: Span) => (parent === term ? first - 1 : first);
    const start = Math.min(end.index, ...spans.filter(ofTerm).map(startOf));
    const range = { first: Math.max(start, base.index + 1), last: end.index };
    fetches.unshift(...cover(range, intact.filter(ofTerm)));
    const index = start - 1;
    const parent = spans.find((span) => ofTerm(span) && span.first === start && span.parent !== undefined)?.parent;
    const earlier = intact.filter((span) => span.term < term);
    // Damage hides which entry came before. A kept copy was chosen when the peers could tell.
    const previous = parent ?? earlier.find((span) => span.from === COPIES && contains(span, index))?.term;
    end = previous === undefined ? newestUpTo(index, earlier) : { index, term: previous };
  }
  return fetches;
}

function newestUpTo(index: number, spans: readonly Span[]): EntryPosition {
  const begun = spans.filter(({ first }) => first <= index);
  return newest(begun.map(({ last, term }) => ({ index: Math.min(index, last), term })));
}

/** The parts of a range that these spans of one term hold, in ascending order. Each entry comes from the first span that has it. */
function cover(range: IndexRange, spans: readonly SourcedSpan[]): Fetch[] {
  const span = spans.find(({ first, last }) => first <= range.last && last >= range.first);
  if (span === undefined || range.first > range.last) return [];
  const first = Math.max(span.first, range.first);
  const last = Math.min(span.last, range.last);
  return [
    ...cover({ first: range.first, last: first - 1 }, spans),
    { from: span.from, term: span.term, first, last },
    ...cover({ first: last + 1, last: range.last }, spans),
  ];
}

/** The log that a directory holds by itself: its own intact entries, and the copies that it has kept. */
export class LossyLog {
  /** The newest intact snapshot. */
  readonly snapshot: SnapshotInfo | undefined;
  readonly head: EntryPosition;
  /** The entries that become empty. */
  readonly dropped: IndexRange[] = [];
  /** Whether the damage may have taken entries after the head. */
  readonly hasLostTail: boolean;
  /** The entries that come from the peers' copies. */
  readonly copied: IndexRange[];
  readonly #salvaged: Salvaged;
  /** The intact parts of the log, in ascending order. */
  readonly #parts: readonly Fetch[];

  constructor(salvaged: Salvaged) {
    this.#salvaged = salvaged;
    const { bound, commit } = salvaged.own;
    const { fetches, snapshot } = planLossyLog(salvaged);
    this.snapshot = snapshot;
    this.#parts = fetches;
    this.copied = fetches.filter(({ from }) => from === COPIES).map(({ first, last }) => ({ first, last }));
    const base = snapshot ?? { index: 0, term: 0 };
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
