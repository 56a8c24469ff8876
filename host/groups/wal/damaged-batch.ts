/**
 * A damaged record of version 1. It holds the carriers of a whole batch, of any groups, and one checksum covers them all. Most of its entries
 * are intact. Other hosts' copies tell which, in two ways, even if those copies are unverified themselves:
 *
 * - With the copies in place of its bad entries, the record has its checksum again. That verifies all of it.
 * - An entry equals a copy, and the record's damage is known to lie elsewhere. A wrong entry would need a second damage here, and the same
 *   one on the other host.
 */

import { Entry, EntryFrame } from "../../core/abi.js";
import { entriesIn } from "../../core/entry.js";
import { entryAt, guesses, isEqual, type Versions } from "../../storage/mending/reassembly.js";
import { getInteger } from "../../storage/wal/format.js";
import type { Region } from "../../storage/wal/suspect.js";
import type { Fragment, SuspectRecord } from "../../traits/repair.js";
import type { Chunk } from "./chunk.js";
import { BODY, decodeUnsealedHeader, viewOf } from "./format.js";

/** A carrier with entries. Nothing in it is verified. */
export interface UnverifiedRun {
  readonly group: number;
  readonly first: number;
  /** The entries are at the bytes [from, to) of the record's body. */
  readonly from: number;
  readonly to: number;
  readonly bytes: Uint8Array;
  /** As far as they are well-formed. */
  readonly entries: readonly Uint8Array[];
  /** So many of them lie apart from the damage that was found. 0 if none was found. */
  readonly apart: number;
  /** It was found by a search after malformed bytes, so it may be a part of a client's data. */
  readonly isSearched: boolean;
}

interface Orphan {
  readonly after: number;
  readonly bytes: Uint8Array;
}

export class DamagedBatch {
  readonly runs: readonly UnverifiedRun[];
  /** The bytes that no carrier's header claims, and the number of runs before them. They may be entries of any group. */
  readonly orphans: readonly Orphan[];
  /** The entries that equal another host's copy. */
  readonly #confirmed = new Set<Uint8Array>();

  /** @param suspect the same record, if its header and the next one are intact */
  constructor(
    private readonly region: Region,
    suspect: SuspectRecord | undefined,
  ) {
    const { bytes } = region.read();
    const raw = parse(bytes.subarray(0, suspect?.length ?? 0));
    const corrected = parse(suspect?.withBitCorrected() ?? new Uint8Array(1));
    const unlocated = (run: UnverifiedRun) => ({ ...run, apart: 0 });
    const located = raw.isWellFormed ? raw.runs.map(unlocated) : raw.runs;
    const rest = parse(bytes.subarray(suspect?.length ?? 0));
    const { orphans, runs } = corrected.isWellFormed ? corrected : { ...raw, runs: located };
    this.runs = [...runs, ...rest.runs.map(unlocated)];
    this.orphans = [...orphans, ...rest.orphans.map((orphan) => ({ ...orphan, after: runs.length + orphan.after }))];
  }

  /** The index of its first carrier. */
  get first(): number {
    return this.region.first;
  }

  /** Notes which entries of a group equal those at the start of another host's fragment. */
  compare(group: number, { bytes, first }: Fragment): void {
    const copies = [...entriesIn(bytes)];
    for (const run of this.runs.filter((each) => each.group === group)) {
      for (const [i, entry] of run.entries.slice(0, run.apart).entries()) {
        const copy = copies[run.first + i - first];
        if (copy !== undefined && isEqual(copy, entry)) this.#confirmed.add(entry);
      }
    }
  }

  /**
   * No other host has the headers of its carriers, so they must be intact.
   * @returns whether these versions of the groups' entries have given the record its checksum. It is intact in its file then
   */
  mend(versionsOf: (group: number) => Versions): Promise<boolean> {
    return this.region.restore((body) => {
      const { hasAllCarriers, runs } = parse(body);
      const slots = runs.map((run) => ({ ...run, versions: versionsOf(run.group) }));
      return hasAllCarriers ? guesses(body, slots) : [];
    });
  }

  /** The entries of a run that a copy confirms. */
  confirmed({ entries, first }: UnverifiedRun): Chunk[] {
    const chunks: Chunk[] = [];
    for (const [i, bytes] of entries.entries()) {
      const index = first + i;
      if (!this.#confirmed.has(bytes)) continue;
      const previous = chunks.at(-1);
      const parent = previous?.last === index - 1 ? previous.term : index === 1 ? 0 : undefined;
      chunks.push({ first: index, last: index, term: getInteger(viewOf(bytes), Entry.term), parent, bytes });
    }
    return chunks;
  }
}

/** The entries of a group in a sound carrier. */
export interface SoundRun {
  readonly carrier: number;
  readonly first: number;
  readonly next: number;
}

/** A group's entries in the damaged records. Its runs before and after an orphan tell which indexes that may have. */
export function fragmentsOf(group: number, batches: readonly DamagedBatch[], sound: readonly SoundRun[]): Fragment[] {
  const damaged = batches.flatMap(({ first: carrier, orphans, runs }) => {
    const own = runs.flatMap(({ bytes, entries, first, group: owner }, nth) =>
      owner === group ? [{ carrier, order: nth, bytes, first, next: first + entries.length }] : [],
    );
    return [...own, ...orphans.map(({ after, bytes }) => ({ carrier, order: after - 0.5, bytes }))];
  });
  const parts: (Partial<Fragment> & { carrier: number; order?: number })[] = [...sound, ...damaged];
  parts.sort((a, b) => a.carrier - b.carrier || (a.order ?? 0) - (b.order ?? 0));
  return parts.flatMap(({ bytes, first: stated }, i) => {
    if (bytes === undefined) return [];
    const first = stated ?? parts.findLast((part, j) => j < i && part.next !== undefined)?.next ?? 1;
    const next = parts.find((part, j) => j > i && part.first !== undefined)?.first;
    return stated === undefined && next === first
      ? []
      : [{ first, next: next !== undefined && next > first ? next : undefined, bytes }];
  });
}

/** Finds the carriers in a record's body, also after malformed bytes. */
function parse(bytes: Uint8Array) {
  const runs: UnverifiedRun[] = [];
  const orphans: Orphan[] = [];
  /** The end of the last carrier. */
  let claimed = 0;
  const addOrphan = (end: number) => {
    if (end - claimed > BODY) orphans.push({ after: runs.length, bytes: bytes.subarray(claimed, end) });
  };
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
    addOrphan(at);
    at += size;
    claimed = at;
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
    runs.push({
      group,
      first,
      from,
      to: at,
      bytes: bytes.subarray(from, at),
      entries,
      apart,
      isSearched: !hasAllCarriers,
    });
  }
  addOrphan(bytes.length);
  return { runs, orphans, hasAllCarriers, isWellFormed: hasAllCarriers && hasAllEntries };
}
