/** One group's log in memory: its state, and the terms and locations of its entries in the shared log. */

import { Entry, EntryKind } from "../../core/abi.js";
import { entriesIn } from "../../core/entry.js";
import { TermRuns } from "../../storage/wal/log-index.js";
import { LogState } from "../../storage/wal/log-state.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { IndexRange, Span } from "../../traits/repair.js";
import { ConfigurationTag, configurationTag, type Head } from "../heads/head.js";
import { type Chunk, type Link, linkTo, partOf, type Run } from "./chunk.js";
import { BODY, GROUP_BYTES } from "./format.js";
import { RecordLocations } from "./record-locations.js";

/** Reads the entries of a run. The chunks are valid until the next call. */
export type RunReader = (run: Run) => readonly Chunk[];

export class GroupLog {
  readonly state = new LogState();
  readonly locations = new RecordLocations();
  readonly isExact = true;
  readonly #terms = new TermRuns();
  /** The ranges of lost entries, for which the log has only placeholder records. */
  #holes: IndexRange[] = [];
  /** Copies of lost entries from peers, by index, until the group is written again. */
  #patches: Map<number, Uint8Array> | undefined;
  /** The intact configuration entries. */
  #configurations: EntryPosition[] = [];
  #liveBytes: number;

  constructor(
    readonly group: number,
    /** Index of the envelope with the checkpoint at which the group's records begin. */
    readonly origin: number,
    /** The bytes of shared log before the group's checkpoint. */
    readonly position: number,
    /** The checkpoint's note on the owner of this log. */
    readonly note: Uint8Array,
  ) {
    this.#liveBytes = GROUP_BYTES + note.length;
  }

  /** Bytes that a checkpoint and copies of the entries would take. A partly removed record counts as a whole. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  get head(): Head {
    const { compacted, known, last, term, vote } = this.state;
    const { group, origin } = this;
    const configuration = this.#configurationTag;
    return {
      group,
      known,
      term,
      vote,
      isVoteKnown: true,
      compacted,
      last,
      lastTerm: this.#lastTerm,
      origin,
      configuration,
    };
  }

  /** The link that the next entry will have to the last one. */
  get link(): Link {
    return linkTo(this.state.last + 1, this.#lastTerm);
  }

  /** Whether the log on disk lacks entries. */
  get isDamaged(): boolean {
    return this.#holes.length > 0;
  }

  truncate(from: number): void {
    this.state.truncate(from);
    this.locations.truncate(this.state.last + 1);
    this.#terms.truncate(this.state.last + 1);
    this.#shrink();
  }

  /**
   * Records entries that were written in an envelope of `size` bytes, with a chunk for each intact one. The caller has
   * checked that they follow the last entry.
   */
  append(chunks: readonly Chunk[], envelope: number, size: number): void {
    this.locations.push(this.state.last + 1, envelope, size - BODY);
    for (const { bytes, first, last, term } of chunks) {
      this.#terms.push(first, term);
      if (bytes === undefined) {
        const adjacent = this.#holes.at(-1)?.last === first - 1 ? this.#holes.pop() : undefined;
        this.#holes.push({ first: adjacent?.first ?? first, last });
      } else if (bytes[Entry.kind] === EntryKind.CONFIGURATION) this.#configurations.push({ index: first, term });
      this.state.last = last;
    }
    this.#liveBytes += size;
  }

  compact(index: number): void {
    this.state.compact(index);
    this.#terms.compact(index);
    if (this.state.lastIndex === 0) {
      this.locations.clear();
      this.#terms.truncate(0);
    }
    this.#shrink();
  }

  isHole(index: number): boolean {
    return this.#holes.some(({ first, last }) => first <= index && index <= last);
  }

  patch(first: number, entries: Uint8Array): void {
    this.#patches ??= new Map();
    let index = first;
    for (const entry of entriesIn(entries))
      if (this.isHole(index++)) this.#patches.set(index - 1, Uint8Array.from(entry));
  }

  patchAt(index: number): Uint8Array | undefined {
    return this.#patches?.get(index);
  }

  /** All entries; those that are lost and not patched have spans of their own. */
  spans(): Span[] {
    const spans = this.#terms.spans(this.state.compacted, this.state.last);
    if (!this.isDamaged) return spans;
    const isLost = (index: number) => this.isHole(index) && this.patchAt(index) === undefined;
    const parts: Span[] = [];
    for (const span of spans) {
      for (let from = span.first, to = from; to <= span.last; to++) {
        if (to < span.last && isLost(to + 1) === isLost(from)) continue;
        parts.push({ ...partOf(span, from, to), isLost: isLost(from) });
        from = to + 1;
      }
    }
    return parts;
  }

  /** The log from the compaction point on. */
  *chunks(read: RunReader): Generator<Chunk> {
    const { compacted, last: end } = this.state;
    for (const found of this.#terms.spans(compacted, end)) {
      const span = { ...found, followsSnapshot: found.parent === undefined };
      for (let first = span.first; first <= span.last; ) {
        const { bytes, envelope, last } = this.locations.find(first, end);
        const isHole = this.isHole(first);
        // Patches are single entries.
        const part = partOf(span, first, isHole && this.#patches !== undefined ? first : Math.min(last, span.last));
        if (isHole) yield { ...part, bytes: this.patchAt(first) };
        else yield* read({ ...part, envelope, size: BODY + bytes });
        first = part.last + 1;
      }
    }
  }

  get #lastTerm(): number {
    return this.state.lastIndex === 0 ? 0 : this.#terms.last;
  }

  get #configurationTag(): number {
    const newest = this.#configurations.at(-1);
    if ((this.#holes.at(-1)?.last ?? 0) > (newest?.index ?? 0)) return ConfigurationTag.unknown;
    return newest === undefined ? ConfigurationTag.none : configurationTag(newest);
  }

  #shrink(): void {
    const { compacted, last: end } = this.state;
    this.#configurations = this.#configurations.filter(({ index }) => compacted < index && index <= end);
    this.#holes = this.#holes
      .map(({ first, last }) => ({ first: Math.max(first, compacted + 1), last: Math.min(last, end) }))
      .filter(({ first, last }) => first <= last);
    for (const index of this.#patches?.keys() ?? []) if (!this.isHole(index)) this.#patches?.delete(index);
    const { bytes, records } = this.locations.sizeFrom(compacted + 1);
    this.#liveBytes = GROUP_BYTES + this.note.length + bytes + records * BODY;
  }
}
