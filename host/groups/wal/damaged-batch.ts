/**
 * A damaged record of version 1. It holds the carriers of a whole batch, of any groups, and one checksum covers them all. Most of its entries
 * are intact. Other hosts' copies tell which, in two ways, even if those copies are unverified themselves:
 *
 * - With the copies in place of its bad entries, the record has its checksum again. That verifies all of it.
 * - An entry equals a copy, and the record's damage is known to lie elsewhere. A wrong entry would need a second damage here, and the same
 *   one on the other host.
 */

import { Entry, EntryFrame, EntryKindName } from "../../core/abi.js";
import { entrySizeAt } from "../../core/entry.js";
import { getInteger } from "../../storage/wal/format.js";
import type { SuspectRecord } from "../../traits/repair.js";
import type { Chunk } from "./chunk.js";
import { BODY, decodeUnsealedHeader, viewOf } from "./format.js";

/** Combinations that are tried for one set of copies. Each one has a chance of 2^-32 to pass the checksum by accident. */
const MAX_COMBINATIONS = 64;

/** A carrier with entries. Nothing in it is verified. */
export interface UnverifiedRun {
  readonly group: number;
  readonly first: number;
  /** The entries are at the bytes [from, to) of the record's body. */
  readonly from: number;
  readonly to: number;
  /** As far as they are well-formed. */
  readonly entries: readonly Uint8Array[];
  /** So many of them lie apart from the damage that was found. 0 if none was found. */
  readonly apart: number;
  /** It was found by a search after malformed bytes, so it may be a part of a client's data. */
  readonly isSearched: boolean;
}

export class DamagedBatch {
  readonly runs: readonly UnverifiedRun[];
  readonly #suspect: SuspectRecord;
  readonly #bytes: Uint8Array;
  /** The runs of the bytes as they are; none unless all headers of carriers are well-formed. */
  readonly #frame: readonly UnverifiedRun[];
  /** The other hosts' versions of each entry, by "group/index". */
  readonly #copies = new Map<string, Uint8Array[]>();

  constructor(suspect: SuspectRecord) {
    this.#suspect = suspect;
    this.#bytes = suspect.readAll();
    const raw = parse(this.#bytes);
    const corrected = parse(suspect.withBitCorrected() ?? new Uint8Array(1));
    this.#frame = raw.hasAllCarriers ? raw.runs : [];
    if (corrected.isWellFormed) this.runs = corrected.runs;
    else this.runs = raw.isWellFormed ? raw.runs.map((run) => ({ ...run, apart: 0 })) : raw.runs;
  }

  /** The index of its first carrier. */
  get first(): number {
    return this.#suspect.first;
  }

  /**
   * Notes other versions of a group's entries.
   * @param copies each begins at the index `first`
   * @returns whether any is new
   */
  offer(group: number, first: number, copies: readonly (readonly Uint8Array[])[]): boolean {
    const end = first + Math.max(0, ...copies.map(({ length }) => length));
    let isNew = false;
    for (const run of this.runs.filter((each) => each.group === group)) {
      const limit = Math.min(end, run.first + (run.to - run.from) / EntryFrame.HEADER);
      for (let index = Math.max(first, run.first); index < limit; index++) {
        const versions = copies.flatMap((entries) => entries[index - first] ?? []);
        const known = this.#copiesOf(group, index);
        if (versions.every((version) => known.some((other) => isEqual(version, other)))) continue;
        this.#copies.set(`${group}/${index}`, [...known, ...versions.map((version) => Uint8Array.from(version))]);
        isNew = true;
      }
    }
    return isNew;
  }

  /** @returns whether the copies have given the record its checksum. It is intact in its file then */
  async mend(): Promise<boolean> {
    for (const body of this.#combinations()) {
      if (!isEqual(body, this.#bytes) && (await this.#suspect.mend([body]))) return true;
    }
    return false;
  }

  /** The entries of a run that a copy confirms. */
  confirmed({ apart, entries, first, group }: UnverifiedRun): Chunk[] {
    const chunks: Chunk[] = [];
    for (const [i, bytes] of entries.slice(0, apart).entries()) {
      const index = first + i;
      if (!this.#copiesOf(group, index).some((copy) => isEqual(copy, bytes))) continue;
      const previous = chunks.at(-1);
      const parent = previous?.last === index - 1 ? previous.term : index === 1 ? 0 : undefined;
      chunks.push({ first: index, last: index, term: getInteger(viewOf(bytes), Entry.term), parent, bytes });
    }
    return chunks;
  }

  #copiesOf(group: number, index: number): readonly Uint8Array[] {
    return this.#copies.get(`${group}/${index}`) ?? [];
  }

  /** A depth-first search over the versions of each entry, the most common one first. Each result is valid until the next. */
  *#combinations(): Generator<Uint8Array> {
    const body = this.#bytes.slice();
    const versions = (run: UnverifiedRun, nth: number, at: number, index: number) => {
      const all = [entryAt(this.#bytes, at, run.to) ?? [], this.#copiesOf(run.group, index)].flat();
      const count = (entry: Uint8Array) => all.filter((other) => isEqual(entry, other)).length;
      return all
        .filter((entry, i) => at + entry.length <= run.to && all.findIndex((other) => isEqual(entry, other)) === i)
        .sort((a, b) => count(a) - count(b))
        .map((entry) => ({ run, nth, at, index, entry }));
    };
    const begin = (nth: number) => {
      const run = this.#frame[nth];
      return run === undefined ? [] : versions(run, nth, run.from, run.first);
    };
    const stack = begin(0);
    for (let placed = 0, tried = 0; placed < body.length && tried < MAX_COMBINATIONS; placed++) {
      const next = stack.pop();
      if (next === undefined) return;
      const { at, entry, index, nth, run } = next;
      body.set(entry, at);
      if (at + entry.length < run.to) stack.push(...versions(run, nth, at + entry.length, index + 1));
      else if (nth + 1 < this.#frame.length) stack.push(...begin(nth + 1));
      else {
        tried++;
        yield body;
      }
    }
  }
}

/** Finds the carriers in a record's body, also after malformed bytes. */
function parse(bytes: Uint8Array) {
  const runs: UnverifiedRun[] = [];
  let hasAllCarriers = true;
  let hasAllEntries = true;
  for (let at = 0; at < bytes.length; ) {
    const header = decodeUnsealedHeader(bytes.subarray(at));
    if (header === undefined) {
      hasAllCarriers = false;
      at += EntryFrame.ALIGNMENT;
      continue;
    }
    const { first, group, size } = header;
    const from = at + BODY;
    at += size;
    if (first === undefined) continue;
    const entries: Uint8Array[] = [];
    let end = from;
    for (let entry = entryAt(bytes, end, at); entry !== undefined; entry = entryAt(bytes, end, at)) {
      entries.push(entry);
      end += entry.length;
    }
    hasAllEntries &&= end === at;
    // Damage that has hit a header may begin in the entry before it.
    const isBeforeDamage = end < at || (at < bytes.length && decodeUnsealedHeader(bytes.subarray(at)) === undefined);
    const apart = Math.max(0, entries.length - Number(isBeforeDamage));
    runs.push({ group, first, from, to: at, entries, apart, isSearched: !hasAllCarriers });
  }
  return { runs, hasAllCarriers, isWellFormed: hasAllCarriers && hasAllEntries };
}

/** @returns undefined unless a well-formed entry begins at this offset, and ends by `limit` */
function entryAt(bytes: Uint8Array, at: number, limit: number): Uint8Array | undefined {
  if (at + EntryFrame.HEADER > limit) return undefined;
  const view = viewOf(bytes);
  const term = getInteger(view, at + Entry.term);
  const isPossible = term > 0 && Number.isSafeInteger(term) && view.getUint32(at + Entry.kind, true) in EntryKindName;
  const end = at + entrySizeAt(view, at);
  return isPossible && end <= limit ? bytes.subarray(at, end) : undefined;
}

function isEqual(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}
