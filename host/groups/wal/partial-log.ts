/**
 * The partial log of a group in a log with gaps: its newest known head, and the runs of entries that were found. A gap may hide a truncation,
 * so the runs are separate facts. An index and a term identify an entry, and each run names the term before it. So the runs are the group's
 * log if they form a chain from the head back to the compaction point.
 */

import { ConfigurationTag, EMPTY_HEAD, type Head, UNBOUNDED } from "../heads/head.js";
import { type Chunk, type Link, linkTo, partOf, type Run } from "./chunk.js";
import type { GroupRecord } from "./format.js";
import type { RunReader } from "./group-log.js";

export class PartialLog {
  head: Head;
  note: Uint8Array = new Uint8Array(0);
  liveBytes = 0;
  readonly isDamaged = true;
  #runs: Run[] = [];
  /** The entry after the last one that was read. Records of version 1 do not state their link. */
  #next: { readonly index: number; readonly link: Link } | undefined;
  /** Whether the copies of a checkpoint are being read. The last one has the term of the head. */
  #isCopying = false;

  /** Begins a group of which nothing is known yet. See GroupLog for the parameters. */
  constructor(
    readonly group: number,
    readonly origin = 0,
    readonly position = 0,
  ) {
    this.head = { ...EMPTY_HEAD, group, isVoteKnown: false, last: UNBOUNDED, origin };
  }

  /** Whether the group has lost nothing. */
  get isExact(): boolean {
    return this.head.isVoteKnown && this.#chain().isWhole;
  }

  /** The entries that were found, in the order of terms, and then of indexes. */
  *chunks(read: RunReader): Generator<Chunk> {
    const { isWhole, runs } = this.#chain();
    for (const run of isWhole ? runs : this.#distinctRuns()) yield* read(run);
  }

  /** Takes the group's next record. */
  take(record: GroupRecord, envelope: number): void {
    if (record.type === "append" || record.type === "truncate") this.#forgetConfiguration();
    const { head } = this;
    this.liveBytes += record.size;
    if (record.type === "append" || record.type === "copy") {
      for (const chunk of record.chunks) this.#takeChunk(chunk, record, envelope);
      return;
    }
    this.#isCopying = record.type === "checkpoint";
    if (record.type === "hardState") {
      this.head = { ...head, known: true, term: record.term, vote: record.vote, isVoteKnown: true };
    } else if (record.type === "checkpoint" || record.type === "partial") {
      const isSameEnd = this.#isCopying && record.head.last === head.last && head.last > record.head.compacted;
      this.head = { ...record.head, lastTerm: isSameEnd ? head.lastTerm : record.head.lastTerm, origin: this.origin };
      this.note = record.note;
      // A gap may hide the removal of a group with the same number.
      if (record.type === "checkpoint" && !record.head.known) this.forgetBefore(envelope);
      this.#continueAfter(record.head.compacted, 0);
    } else if (record.type === "truncate") this.#truncate(record.index);
    else if (record.type === "compact") this.#compact(record.index);
  }

  /** Records a gap in the shared log, in which records of any group may be lost. */
  gap({ hidesVotes }: { readonly hidesVotes: boolean }): void {
    this.#forgetConfiguration();
    this.adopt({ ...this.head, isVoteKnown: this.head.isVoteKnown && !hidesVotes, last: UNBOUNDED, lastTerm: 0 });
  }

  /** Takes the head that the table of heads has for the group at this point. */
  adopt(head: Head): void {
    this.head = head;
    this.#next = undefined;
    this.#isCopying = false;
  }

  /** Drops the runs before this envelope, which may be those of a removed group with the same number. */
  forgetBefore(origin: number): void {
    this.#runs = this.#runs.filter(({ envelope }) => envelope >= origin);
  }

  /** Marks the last configuration entry as unknown. Only the table of heads knows it. */
  #forgetConfiguration(): void {
    this.head = { ...this.head, configuration: ConfigurationTag.unknown };
  }

  #takeChunk(chunk: Chunk, { size, type }: GroupRecord, envelope: number): void {
    const { bytes, ...span } = chunk;
    const { first, last, term } = span;
    const isLinked = span.parent !== undefined || span.followsSnapshot === true;
    const link = isLinked || this.#next?.index !== first ? {} : this.#next.link;
    if (bytes !== undefined) {
      // A record is read once for each of its runs.
      const previous = this.#runs.at(-1);
      const isJoined = previous?.envelope === envelope && previous.term === term && previous.last === first - 1;
      if (isJoined) this.#runs[this.#runs.length - 1] = { ...previous, last };
      else this.#runs.push({ ...span, ...link, envelope, size });
    }
    this.#continueAfter(last, term);
    const { head } = this;
    if (type === "copy" && !(this.#isCopying && last === head.last)) return;
    // The record of a later term is in a gap. A vote in that term was never reported durable, or is flagged as unknown.
    const hardState = term > head.term ? { known: true, term, vote: 0 } : {};
    this.head = { ...head, ...hardState, last, lastTerm: term };
  }

  #truncate(from: number): void {
    const { head } = this;
    if (from > head.last) return;
    const last = Math.max(head.compacted, from - 1);
    const isEmpty = last === head.compacted;
    const run = this.#chain().runs.find((each) => each.first - 1 <= last && last <= each.last);
    const lastTerm = isEmpty ? 0 : ((run?.first === last + 1 ? run.parent : run?.term) ?? 0);
    this.head = { ...head, last, lastTerm };
    this.#runs = clip(this.#runs, last);
    if (isEmpty || lastTerm > 0) this.#continueAfter(last, lastTerm);
    else this.#next = undefined;
  }

  #compact(index: number): void {
    const { head } = this;
    if (index <= head.compacted) return;
    const isEmpty = index >= head.last;
    this.head = isEmpty ? { ...head, compacted: index, last: index, lastTerm: 0 } : { ...head, compacted: index };
    if (isEmpty) this.#continueAfter(index, 0);
  }

  #continueAfter(index: number, term: number): void {
    this.#next = { index: index + 1, link: linkTo(index + 1, term) };
  }

  /** One copy of each entry that may be in the log. */
  #distinctRuns(): Run[] {
    const distinct: Run[] = [];
    const { last, lastTerm } = this.head;
    const candidates = clip(this.#runs, last).filter(({ term }) => lastTerm === 0 || term <= lastTerm);
    for (const run of candidates.sort((a, b) => a.term - b.term || a.first - b.first || b.envelope - a.envelope)) {
      const previous = distinct.at(-1);
      const isSameTerm = previous?.term === run.term;
      const first = Math.max(run.first, this.head.compacted + 1, isSameTerm ? previous.last + 1 : 0);
      if (first > run.last) continue;
      const link = isSameTerm ? { parent: run.term } : {};
      distinct.push({ ...partOf(run, first, run.last), ...link, envelope: run.envelope, size: run.size });
    }
    return distinct;
  }

  /** The end of the log, as far back as it is unbroken. */
  #chain(): { readonly runs: Run[]; readonly isWhole: boolean } {
    const runs: Run[] = [];
    let index = this.head.last;
    let term: number | undefined = this.head.lastTerm;
    for (const run of this.#distinctRuns().reverse()) {
      if (run.term !== term || run.first > index || run.last < index) continue;
      runs.push({ ...run, last: index });
      index = run.first - 1;
      term = run.parent;
    }
    return { runs: runs.reverse(), isWhole: index <= this.head.compacted };
  }
}

/** The runs without their entries after `end`. */
function clip(runs: readonly Run[], end: number): Run[] {
  return runs.filter(({ first }) => first <= end).map((run) => (run.last <= end ? run : { ...run, last: end }));
}
