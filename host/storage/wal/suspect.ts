/**
 * A record of entries with a wrong checksum. That checksum still identifies the original bytes. So the record can be put together from
 * copies that are unverified themselves: nodes that each have another bad entry in the same record heal each other.
 */

import { concat } from "../../base/bytes.js";
import { Entry, EntryKindName } from "../../core/abi.js";
import { entriesIn, entrySizeAt } from "../../core/entry.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { SuspectRecord } from "../../traits/repair.js";
import { openStored, PAGE_BYTES, readSectors } from "../fs/bad-sectors.js";
import type { FileSystem } from "../fs/file-system.js";
import { findFlippedBit, getInteger, isRecordSound, RECORD_ALIGNMENT, RECORD_HEADER_BYTES } from "./format.js";

/** Combinations that are tried. Each one has a chance of 2^-32 to pass the checksum by accident. */
const MAX_COMBINATIONS = 64;
/** Entries that are placed in all attempts together. */
const MAX_PLACEMENTS = 1 << 20;
/** Stands in for an entry that was not found. No real one has term 0. */
const PLACEHOLDER = new Uint8Array(Entry.size);
/** The usual size of a run of fragments. */
const RUN_BYTES = 256 * 1024;

export interface RecordLocation {
  readonly file: string;
  readonly offset: number;
  readonly size: number;
}

/** The bytes at a location; zeros where the file has none. */
export function readLocation(fs: FileSystem, { file, offset, size }: RecordLocation): Uint8Array {
  const opened = openStored(fs, file);
  try {
    const bytes = new Uint8Array(size);
    readSectors(opened, bytes, offset, fs.sectorBytes);
    return bytes;
  } finally {
    opened.close();
  }
}

export class Suspect implements SuspectRecord {
  constructor(
    private readonly fs: FileSystem,
    private readonly location: RecordLocation,
    readonly first: number,
  ) {}

  get length(): number {
    return this.location.size - RECORD_HEADER_BYTES;
  }

  readAll(): Uint8Array {
    return readLocation(this.fs, this.location).subarray(RECORD_HEADER_BYTES);
  }

  withBitCorrected(): Uint8Array | undefined {
    const record = readLocation(this.fs, this.location);
    const bit = findFlippedBit(record);
    if (bit === undefined) return undefined;
    record[bit >>> 3] = (record[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
    return record.subarray(RECORD_HEADER_BYTES);
  }

  /** Its last entry, if one flipped bit explains the checksum. Other damage that passes for one would also have to leave well-formed entries. */
  findEnd(): EntryPosition | undefined {
    const entries = [...entriesIn(this.withBitCorrected() ?? new Uint8Array(0))];
    const terms = entries.map(termOf);
    const isFilled = entries.reduce((sum, { length }) => sum + length, 0) === this.length;
    const isOrdered = terms.every((term, i) => term >= (terms[i - 1] ?? 1));
    const term = terms.at(-1);
    return isFilled && isOrdered && term !== undefined ? { index: this.first + terms.length - 1, term } : undefined;
  }

  async mend(copies: readonly Uint8Array[]): Promise<boolean> {
    const damaged = readLocation(this.fs, this.location);
    const entries = copies.map((run) => [...entriesIn(run)]);
    const mended = combine(damaged, entries);
    if (mended === undefined) return false;
    // A power failure during this write must not take the intact entries.
    const first = mended.findIndex((byte, i) => byte !== damaged[i]);
    const last = mended.findLastIndex((byte, i) => byte !== damaged[i]);
    // To write a part of a sector, the system would have to read the rest.
    const { sectorBytes = PAGE_BYTES } = this.fs;
    const sectorStart = (at: number) => at - ((this.location.offset + at) % sectorBytes);
    const from = Math.max(0, sectorStart(first));
    const to = sectorStart(last) + sectorBytes;
    const file = this.fs.open(this.location.file, "update");
    try {
      await file.write(mended.subarray(from, to), this.location.offset + from);
      await file.sync();
    } finally {
      file.close();
    }
    return true;
  }
}

/** 0 for a placeholder, or in a sector of zeros. */
function termOf(entry: Uint8Array): number {
  return getInteger(new DataView(entry.buffer, entry.byteOffset), Entry.term);
}

/**
 * A depth-first search over the versions of each entry.
 * @returns a record whose checksum is right
 */
function combine(damaged: Uint8Array, copies: readonly (readonly Uint8Array[])[]): Uint8Array | undefined {
  const record = damaged.slice();
  const view = new DataView(record.buffer);
  const versions = (at: number, nth: number) => {
    const [own] = entriesIn(damaged.subarray(at));
    const all = [...copies.map((entries) => entries[nth]), own].filter(
      (entry): entry is Uint8Array => entry !== undefined && termOf(entry) > 0,
    );
    const count = (entry: Uint8Array) => all.filter((other) => Buffer.compare(entry, other) === 0).length;
    const distinct = all.filter((entry, i) => all.findIndex((other) => Buffer.compare(entry, other) === 0) === i);
    // The stack takes the most common version first.
    const candidates = distinct
      .filter((entry) => at + entry.length <= record.length)
      .sort((a, b) => count(a) - count(b));
    return candidates.map((entry) => ({ at, nth, entry }));
  };
  const stack = versions(RECORD_HEADER_BYTES, 0);
  for (let placed = 0, tried = 0; placed < MAX_PLACEMENTS && tried < MAX_COMBINATIONS; placed++) {
    const next = stack.pop();
    if (next === undefined) break;
    record.set(next.entry, next.at);
    const end = next.at + entrySizeAt(view, next.at);
    if (end < record.length) stack.push(...versions(end, next.nth + 1));
    else if (isRecordSound(record, view, 0)) return record;
    else tried++;
  }
  return undefined;
}

interface Region {
  readonly location: RecordLocation;
  /** The index in the header at its start. */
  readonly first: number | undefined;
  /** The index in the next header of entries. */
  next?: number;
  /** The bounds of its entries, by index. */
  entries?: Map<number, readonly [from: number, to: number]>;
}

/**
 * The unverified entries in the damaged regions of a log, for the peers' suspect records. A wrong guess here only fails their checksum.
 *
 *     header | entries, counted from its index | bad sectors | entries, counted back from the next index | next record
 */
export class Fragments {
  readonly #regions: Region[] = [];

  constructor(private readonly fs: FileSystem) {}

  /** Takes the next damaged region. */
  add(location: RecordLocation, first: number | undefined): void {
    if (first !== undefined) this.continueAt(first);
    this.#regions.push({ location, first });
  }

  /** Takes the index of the next record of entries. */
  continueAt(index: number): void {
    const region = this.#regions.at(-1);
    if (region !== undefined) region.next ??= index;
  }

  /** Entries and placeholders from `index` on. Empty if no region may have it. */
  read(index: number): Uint8Array {
    const region =
      this.#regions.findLast(({ first = Infinity, next = Infinity }) => first <= index && index < next) ??
      this.#regions.find(({ next = 0 }) => index < next);
    if (region === undefined) return new Uint8Array(0);
    const bytes = readLocation(this.fs, region.location);
    region.entries ??= findEntries(bytes, region);
    const run: Uint8Array[] = [];
    for (let i = index, size = 0; size < RUN_BYTES; i++) {
      const bounds = region.entries.get(i);
      if (bounds === undefined && i >= (region.next ?? 0)) break;
      const entry = bounds === undefined ? PLACEHOLDER : bytes.subarray(...bounds);
      run.push(entry);
      size += entry.length;
    }
    return concat(run);
  }
}

function findEntries(bytes: Uint8Array, { first, next }: Region): NonNullable<Region["entries"]> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  /** The end of the entry that seems to begin here. */
  const endOf = (at: number) => {
    if (at + Entry.size > bytes.length) return undefined;
    const term = getInteger(view, at + Entry.term);
    const isHeader = term > 0 && Number.isSafeInteger(term) && view.getUint32(at + Entry.kind, true) in EntryKindName;
    const end = at + entrySizeAt(view, at);
    return isHeader && end <= bytes.length ? end : undefined;
  };
  const entries: NonNullable<Region["entries"]> = new Map();
  const walk = (from: number, index: number) => {
    for (let i = index, at = from, end = endOf(at); end !== undefined; i++, at = end, end = endOf(at))
      entries.set(i, [at, end]);
  };
  // The number of entries from an offset to the end of the region.
  const counts = new Map([[bytes.length, 0]]);
  let longest = { at: bytes.length, count: 0 };
  for (let at = bytes.length - Entry.size; at >= RECORD_HEADER_BYTES; at -= RECORD_ALIGNMENT) {
    const count = counts.get(endOf(at) ?? -1);
    if (count === undefined) continue;
    counts.set(at, count + 1);
    if (count >= longest.count) longest = { at, count: count + 1 };
  }
  if (next !== undefined) walk(longest.at, next - longest.count);
  if (first !== undefined) walk(RECORD_HEADER_BYTES, first);
  return entries;
}
