/**
 * Guesses the original entries of a damaged record from the fragments of all logs. Nothing here verifies: a wrong guess fails the record's
 * checksum.
 *
 * Damage changes bytes, but moves none. So one pass goes through all fragments side by side, entry by entry. Where one of them is damaged,
 * the others say how long its entry was. Only lost record headers shift a fragment against the others, so it may have several cursors.
 *
 *     node 1   header | 1 | 2 | ###### | 5 | ###### | 8 |
 *     node 2   header | 1 | ###### | 4 | 5 | 6 | 7 | ####
 *     node 3   ############## | 3 | header | ###### | 8 |
 */

import { portableCrc32c } from "../../base/portable-crc32c.js";
import { Entry, EntryFrame, EntryKindName } from "../../core/abi.js";
import { entrySizeAt } from "../../core/entry.js";
import type { Fragment } from "../../traits/repair.js";

/** Guesses for one record. Each has a chance of 2^-32 to pass the checksum by accident. */
const MAX_GUESSES = 256;
/** Per fragment. */
const MAX_CURSORS = 8;
/** After damage, so many places that look like an entry get a cursor. A record header or a value may look like one too. */
const RESTARTS = 3;
/** Damage that begins in the mark before a record leaves that record's header at the start of the fragment. */
const MARK_BYTES = 32;
/** An equal entry is looked for so many bytes ahead. */
const SEARCH_BYTES = 64 * 1024;

/** The weight of a cursor. One that was counted from a known index has 1. A guessed one gains weight while other logs agree with it. */
const Trust = { verified: 3, counted: 1, matched: 0.6, reliable: 0.25, guessed: 0.1, dropped: 0.06 } as const;
/** The cost of a jump between fragments, and of any choice but the best. Other costs are log2 of a ratio of weights. */
const Cost = { jump: 4, choice: 0.25 } as const;

interface Cursor {
  readonly at: number;
  readonly trust: number;
  /** Stays the same while the cursor moves. */
  readonly id: { readonly maxTrust: number };
}

/** One reading of an entry. */
interface Version {
  readonly bytes: Uint8Array;
  /** The best weight that each source gives it. */
  readonly votes: Map<Fragment["source"], number>;
  readonly cursors: Set<object>;
}

/** The versions of each entry, by index. */
export type Versions = ReadonlyMap<number, readonly Version[]>;

/** The bytes [from, to) of a record's body, which hold the entries from `first` on. */
export interface Slot {
  readonly from: number;
  readonly to: number;
  readonly first: number;
  readonly versions: Versions;
}

/** @returns undefined unless a well-formed entry begins at this offset, and ends by `limit` */
export function entryAt(bytes: Uint8Array, at: number, limit = bytes.length): Uint8Array | undefined {
  if (at + EntryFrame.HEADER > limit) return undefined;
  // Most offsets fail here, which is cheap.
  if (bytes[at + Entry.reserved8] !== 0) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, EntryFrame.HEADER);
  const term = Number(view.getBigUint64(Entry.term, true));
  const isPossible = term > 0 && Number.isSafeInteger(term) && view.getUint32(Entry.kind, true) in EntryKindName;
  const end = at + entrySizeAt(view, 0);
  return isPossible && end <= limit ? bytes.subarray(at, end) : undefined;
}

export function isEqual(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}

/** Tells whether fragments are new. */
export function digestOf(fragments: readonly Fragment[]): string {
  return fragments
    .map(({ bytes, first, isVerified, next, source }) => [source, first, next, isVerified, portableCrc32c(bytes)])
    .join();
}

/** A fragment, and the places where its next entry may begin. */
class Reader {
  cursors: Cursor[] = [];
  /** The places whose index is known: the start, and the longest chain of entries that reaches the end. */
  readonly anchors: { readonly index: number; readonly at: number }[];
  readonly bytes: Buffer;
  readonly source: Fragment["source"];
  readonly #trust: number;
  /** For each aligned offset, the first one from there on at which an entry seems to begin. */
  readonly #starts: Uint32Array;

  constructor({ bytes, first, isVerified, next, source }: Fragment) {
    this.source = source;
    const words = Math.floor(bytes.length / EntryFrame.ALIGNMENT);
    this.bytes = Buffer.from(bytes.buffer, bytes.byteOffset, words * EntryFrame.ALIGNMENT);
    this.#trust = isVerified === true ? Trust.verified : Trust.counted;
    this.#starts = new Uint32Array(words + 1).fill(this.bytes.length);
    const counts = new Map([[this.bytes.length, 0]]);
    let longest = { at: 0, count: 0 };
    for (let word = words - 1; word >= 0; word--) {
      const at = word * EntryFrame.ALIGNMENT;
      const entry = entryAt(this.bytes, at);
      this.#starts[word] = entry === undefined ? this.#startFrom(at + EntryFrame.ALIGNMENT) : at;
      const count = entry && counts.get(at + entry.length);
      if (count === undefined) continue;
      counts.set(at, count + 1);
      if (count >= longest.count) longest = { at, count: count + 1 };
    }
    this.anchors = [{ index: first, at: 0 }];
    if (!this.#isBoundary(0) && this.#isBoundary(MARK_BYTES)) this.anchors.push({ index: first, at: MARK_BYTES });
    if (next !== undefined && longest.count > 0) this.anchors.push({ index: next - longest.count, at: longest.at });
  }

  /** Adds the cursors that begin at this index, and keeps the best. */
  prepare(index: number): void {
    const all = [...this.cursors];
    for (const { at } of this.anchors.filter((anchor) => anchor.index === index))
      all.push({ at, trust: this.#trust, id: { maxTrust: this.#trust } });
    // The damage may hide record headers, and so end earlier than the count says.
    const isInStep = all.some(({ at, trust }) => trust >= Trust.reliable && this.#isBoundary(at));
    for (let { at } of isInStep ? [] : all.filter((cursor) => !this.#isBoundary(cursor.at))) {
      for (let i = 0; i < RESTARTS && at < this.bytes.length; i++) {
        at = this.#startFrom(at + EntryFrame.ALIGNMENT);
        all.push(guessAt(at));
      }
    }
    const alive = all.filter(({ at, trust }) => at < this.bytes.length && trust > Trust.dropped);
    this.cursors = alive
      .sort((a, b) => b.trust - a.trust)
      .filter((cursor) => alive.find(({ at }) => at === cursor.at) === cursor)
      .slice(0, MAX_CURSORS);
  }

  vote(versions: Version[]): void {
    for (const { at, id, trust } of this.cursors) {
      const bytes = entryAt(this.bytes, at);
      if (bytes === undefined) continue;
      const version = versions.find((other) => isEqual(other.bytes, bytes)) ?? add(versions, bytes);
      // Damage that has hit the next header may begin in this entry. And a word of padding before a header can look like a header.
      const isClear = this.#isBoundary(at + bytes.length) && !this.#isBoundary(at + EntryFrame.ALIGNMENT);
      const weight = isClear ? trust : 0.4 * trust;
      version.votes.set(this.source, Math.max(weight, version.votes.get(this.source) ?? 0));
      version.cursors.add(id);
    }
  }

  /** Moves past an entry, of which this version is the likeliest. */
  advance({ bytes, votes }: Version): void {
    const isSupported = [...votes].some(([source, weight]) => source !== this.source && weight >= Trust.reliable);
    const moved = this.cursors.flatMap(({ at, id, trust }) => {
      const own = entryAt(this.bytes, at);
      if (own === undefined || !isSupported) return this.#past({ at, id, trust }, bytes, own);
      const next = isEqual(own, bytes) ? Math.min(id.maxTrust, 1.3 * trust) : 0.55 * trust;
      return this.#past({ at, id, trust: next }, bytes, own);
    });
    const from = this.cursors[0]?.at;
    if (from !== undefined && isSupported && !votes.has(this.source)) {
      const found = this.bytes.subarray(from, from + bytes.length + SEARCH_BYTES).indexOf(bytes);
      if (found >= 0 && found % EntryFrame.ALIGNMENT === 0) moved.push(guessAt(from + found + bytes.length));
    }
    this.cursors = moved;
  }

  /** An entry of another size has a damaged length, or belongs to another log. */
  #past(cursor: Cursor, likeliest: Uint8Array, own: Uint8Array | undefined): Cursor[] {
    const sizes = [likeliest.length];
    if (own !== undefined && this.#isBoundary(cursor.at + own.length)) sizes.push(own.length);
    return sizes.map((size) => ({ ...cursor, at: cursor.at + size }));
  }

  #startFrom(at: number): number {
    return this.#starts[at / EntryFrame.ALIGNMENT] ?? this.bytes.length;
  }

  #isBoundary(at: number): boolean {
    return this.#startFrom(at) === at;
  }
}

function guessAt(at: number): Cursor {
  return { at, trust: Trust.guessed, id: { maxTrust: Trust.matched } };
}

function add(versions: Version[], bytes: Uint8Array): Version {
  const version = { bytes, votes: new Map(), cursors: new Set<object>() };
  versions.push(version);
  return version;
}

function weightOf({ votes }: Version): number {
  return [...votes.values()].reduce((sum, weight) => sum + weight, 0);
}

/** If no two fragments agree on an entry, most of them may still agree on each of its bytes. */
function addMajority(versions: Version[], readers: readonly Reader[], size: number): void {
  const voters = readers.filter(({ bytes, cursors }) => (cursors[0]?.at ?? bytes.length) + size <= bytes.length);
  if (voters.length < 3 || versions.some((version) => weightOf(version) > 1.5 * Trust.counted)) return;
  const copies = voters.map(({ bytes, cursors }) => bytes.subarray(cursors[0]?.at));
  const bytes = new Uint8Array(size);
  for (let at = 0; at < size; at++) {
    const common = copies.find((copy) => copies.some((other) => other !== copy && other[at] === copy[at]));
    if (common === undefined) return;
    bytes[at] = common[at] ?? 0;
  }
  if (entryAt(bytes, 0)?.length !== size) return;
  const version = versions.find((other) => isEqual(other.bytes, bytes)) ?? add(versions, bytes);
  for (const voter of voters) {
    version.votes.set(voter.source, Math.max((voter.cursors[0]?.trust ?? 0) / 2, version.votes.get(voter.source) ?? 0));
    version.cursors.add(voter.cursors[0]?.id ?? {});
  }
}

/** Gives the entries in the fragments their indexes. Each step moves all cursors ahead. */
export function align(fragments: readonly Fragment[]): Versions {
  const starts = fragments.map((fragment) => new Reader(fragment));
  const anchors = starts.flatMap((reader) => reader.anchors.map(({ index }) => ({ index, reader })));
  anchors.sort((a, b) => b.index - a.index);
  const steps = fragments.reduce((sum, { bytes }) => sum + bytes.length / EntryFrame.HEADER + 2, 0);
  const table = new Map<number, Version[]>();
  const active = new Set<Reader>();
  for (let index = 0, step = 0; step < steps; index++, step++) {
    if (active.size === 0) index = anchors.at(-1)?.index ?? Number.NaN;
    if (Number.isNaN(index)) break;
    while (anchors.at(-1)?.index === index) active.add(anchors.pop()?.reader as Reader);
    const readers = [...active];
    const versions: Version[] = [];
    for (const reader of readers) {
      reader.prepare(index);
      reader.vote(versions);
    }
    for (const size of new Set(versions.map(({ bytes }) => bytes.length))) addMajority(versions, readers, size);
    // A damaged length can lead to a later entry, but hardly into the entry itself.
    const hasSwallowed = ({ bytes }: Version) =>
      versions.some((other) => weightOf(other) >= Trust.reliable && entryAt(bytes, other.bytes.length) !== undefined);
    const swallowed = new Set(versions.filter(hasSwallowed));
    versions.sort((a, b) => Number(swallowed.has(a)) - Number(swallowed.has(b)) || weightOf(b) - weightOf(a));
    table.set(index, versions);
    for (const reader of readers) {
      if (versions[0] === undefined) reader.cursors = [];
      else reader.advance(versions[0]);
      if (reader.cursors.length === 0) active.delete(reader);
    }
  }
  return table;
}

/** A version in its place. */
interface Placement {
  readonly version: Version;
  readonly slot: number;
  readonly at: number;
  readonly index: number;
  /** The placements that can follow, the best first, and their costs above the best. Set when they are first needed. */
  choices?: readonly Choice[];
}

interface Choice {
  readonly placement: Placement;
  readonly cost: number;
}

/** A guess: the choices in which it does not take the best, the last one first. Its cost is that of them all. */
interface Detour extends Choice {
  readonly previous: Detour | undefined;
}

/** Whether no fragment has these versions one after the other, and one of them is a guess or of another term. */
function isJump(from: Version, to: Version): boolean {
  if ([...to.cursors].some((id) => from.cursors.has(id))) return false;
  const termOf = ({ bytes }: Version) => bytes.subarray(Entry.term, Entry.length);
  return Math.min(weightOf(from), weightOf(to)) < Trust.reliable || !isEqual(termOf(from), termOf(to));
}

/** The ways to fill the slots, as a graph of placements. */
class Layouts {
  readonly #placements = new Map<Version, Placement[]>();

  constructor(private readonly slots: readonly Slot[]) {}

  isLast({ at, slot, version }: Placement): boolean {
    return slot === this.slots.length - 1 && at + version.bytes.length === this.slots[slot]?.to;
  }

  /** The choices after a placement, or at the start. */
  after(previous: Placement | undefined): readonly Choice[] {
    if (previous?.choices !== undefined) return previous.choices;
    const end = previous === undefined ? 0 : previous.at + previous.version.bytes.length;
    const continues = previous !== undefined && end < (this.slots[previous.slot]?.to ?? 0);
    const nth = (previous?.slot ?? -1) + Number(!continues);
    const slot = this.slots[nth];
    if (slot === undefined) return [];
    const [at, index] = continues ? [end, previous.index + 1] : [slot.from, slot.first];
    const rated = (slot.versions.get(index) ?? [])
      .filter(({ bytes }) => at + bytes.length <= slot.to)
      .map((version) => ({
        version,
        cost: Cost.jump * Number(continues && isJump(previous.version, version)) - Math.log2(weightOf(version)),
      }))
      .sort((a, b) => a.cost - b.cost);
    const choices = rated.map(({ cost, version }, i) => ({
      placement: this.#intern({ version, slot: nth, at, index }),
      cost: i === 0 ? 0 : Cost.choice + cost - (rated[0]?.cost ?? 0),
    }));
    if (previous !== undefined) previous.choices = choices;
    return choices;
  }

  #intern(placement: Placement): Placement {
    const known = this.#placements.get(placement.version) ?? [];
    const same = known.find(({ at }) => at === placement.at);
    if (same === undefined) this.#placements.set(placement.version, [...known, placement]);
    return same ?? placement;
  }
}

/** The body with all its slots filled, in up to {@link MAX_GUESSES} ways, the likeliest first. Each is valid until the next. */
export function* guesses(damaged: Uint8Array, slots: readonly Slot[]): Generator<Uint8Array> {
  const layouts = new Layouts(slots);
  const body = Uint8Array.from(damaged);
  let open: Detour[] = layouts.after(undefined).map((choice) => ({ ...choice, previous: undefined }));
  // A dead end counts too, so that the search ends.
  for (let tried = 0; tried < MAX_GUESSES; tried++) {
    const guess = open.shift();
    if (guess === undefined) return;
    const ceiling = open.length < MAX_GUESSES ? Number.POSITIVE_INFINITY : (open.at(-1)?.cost ?? 0);
    let last = guess.placement;
    for (let next = layouts.after(last); next[0] !== undefined; next = layouts.after(last)) {
      for (const { cost, placement } of next.slice(1))
        if (guess.cost + cost < ceiling) open.push({ placement, cost: guess.cost + cost, previous: guess });
      last = next[0].placement;
    }
    open = open.sort((a, b) => a.cost - b.cost).slice(0, MAX_GUESSES);
    if (!layouts.isLast(last)) continue;
    // Each detour takes the best choices up to the next one.
    for (let detour: Detour | undefined = guess, end = body.length; detour !== undefined; detour = detour.previous) {
      let each: Placement | undefined = detour.placement;
      for (; each !== undefined && each.at < end; each = layouts.after(each)[0]?.placement)
        body.set(each.version.bytes, each.at);
      end = detour.placement.at;
    }
    yield body;
  }
}
