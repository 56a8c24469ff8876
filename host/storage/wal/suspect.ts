/**
 * The bytes of a log that no checksum vouches for. A wrong checksum still identifies the original bytes. So a record can be put together from
 * copies that are unverified themselves: nodes that each have other bad entries in the same record heal each other.
 */

import { Entry } from "../../core/abi.js";
import { entriesIn } from "../../core/entry.js";
import type { EntryPosition } from "../../traits/machine.js";
import type { DamagedRegion, Fragment, SuspectRecord } from "../../traits/repair.js";
import { openStored, PAGE_BYTES, readSectors } from "../fs/bad-sectors.js";
import type { FileSystem } from "../fs/file-system.js";
import { align, digestOf, guesses } from "../mending/reassembly.js";
import {
  beginRecord,
  encodeMark,
  findFlippedBit,
  getInteger,
  RECORD_ALIGNMENT,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordDurable,
  recordSize,
  resemblesRecordHeader,
  sealRecord,
} from "./format.js";

/** No more of a region is read. */
const MAX_REGION_BYTES = 16 << 20;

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
}

function termOf(entry: Uint8Array): number {
  return getInteger(new DataView(entry.buffer, entry.byteOffset), Entry.term);
}

/** The facts about a bad record that do not depend on its own bytes. */
export interface RecordContext {
  readonly salt: number;
  /** The durable offset in the last sound record before it. */
  readonly durable: number;
  /** Whether the bytes from this offset on could pass for a torn write, once those before it are sound. */
  readonly mayBeTorn: (offset: number) => boolean;
}

/** A bad record, up to the next record header that names an index. */
export class Region implements DamagedRegion {
  next: number | undefined;
  /** The bytes of the region; at least those of `location`. */
  #size: number;
  /** The sizes that the record may have had, and whether the damage after it needs a mark. */
  readonly #ends: readonly { readonly size: number; readonly needsMark: boolean }[];
  /** The digest of the last copies that did not mend it. */
  #tried: string | undefined;

  /** @param location ends at the next record header */
  constructor(
    private readonly fs: FileSystem,
    private readonly location: RecordLocation,
    readonly first: number,
    private readonly context: RecordContext,
  ) {
    this.#size = location.size;
    const header = new DataView(readLocation(fs, { ...location, size: RECORD_HEADER_BYTES }).buffer);
    // A sector may have taken the end of the header. If it has taken the length too, the checksum is gone.
    const toNext = resemblesRecordHeader(header, 0, context.salt, location.offset) ? location.size : 0;
    this.#ends = [...new Set([recordSize(header, 0), toNext])]
      .filter((size) => size > RECORD_HEADER_BYTES && size <= Math.min(location.size, MAX_REGION_BYTES))
      .map((size) => ({ size, needsMark: context.mayBeTorn(location.offset + size) }));
  }

  get length(): number {
    return Math.max(0, Math.min(this.#size, MAX_REGION_BYTES) - RECORD_HEADER_BYTES);
  }

  /** Takes a later bad record of unknown index, and the records in between. */
  extend({ file, offset, size }: RecordLocation): void {
    if (file === this.location.file) this.#size = offset + size - this.location.offset;
  }

  read(): Fragment {
    const bytes = readLocation(this.fs, { ...this.location, size: RECORD_HEADER_BYTES + this.length });
    const next = this.#size > MAX_REGION_BYTES ? undefined : this.next;
    return { first: this.first, next, bytes: bytes.subarray(RECORD_HEADER_BYTES) };
  }

  async mend(copies: readonly Fragment[]): Promise<boolean> {
    const digest = digestOf(copies);
    if (digest === this.#tried || this.#ends.length === 0) return false;
    this.#tried = digest;
    const versions = align(copies);
    return this.restore((body) => guesses(body, [{ from: 0, to: body.length, first: this.first, versions }]));
  }

  /**
   * Writes the first guess in place that has the record's checksum. The rest of the header is made anew, because it may be damaged too.
   * @param guess takes the damaged body
   * @returns whether the record is intact now
   */
  async restore(guess: (body: Uint8Array) => Iterable<Uint8Array>): Promise<boolean> {
    const { offset } = this.location;
    const { salt } = this.context;
    for (const { needsMark, size } of this.#ends) {
      const record = readLocation(this.fs, { ...this.location, size });
      const view = new DataView(record.buffer);
      const checksum = view.getUint32(0, true);
      // A batch begins here, or after a mark that was not durable yet, or before the previous record.
      const durables = new Set([recordDurable(view, 0), offset, offset - RECORD_HEADER_BYTES, this.context.durable]);
      beginRecord(view, 0, RecordKind.entries, size - RECORD_HEADER_BYTES, this.first);
      for (const body of guess(record.slice(RECORD_HEADER_BYTES))) {
        record.set(body, RECORD_HEADER_BYTES);
        for (const durable of [...durables].filter((each) => each <= offset)) {
          sealRecord(record, view, 0, { salt, offset, durable });
          if (view.getUint32(0, true) !== checksum) continue;
          await this.#write(record, needsMark);
          return true;
        }
        await this.fs.pause?.();
      }
    }
    return false;
  }

  /** @param needsMark a mark at the end of the file goes first. It says that the damaged bytes after the record were durable */
  async #write(record: Uint8Array, needsMark: boolean): Promise<void> {
    const { fs, location } = this;
    const { sectorBytes = PAGE_BYTES } = fs;
    const file = fs.open(location.file, "update");
    // To write a part of a sector, the system would have to read the rest.
    const patch = async (bytes: Uint8Array, at: number) => {
      const offset = at - (at % sectorBytes);
      const end = Math.min(Math.ceil((at + bytes.length) / sectorBytes) * sectorBytes, file.size());
      const before = readLocation(fs, { file: location.file, offset, size: Math.max(end, at + bytes.length) - offset });
      const after = before.slice();
      after.set(bytes, at - offset);
      // A power failure during this write must not take the intact entries.
      const isNew = (byte: number, i: number) => byte !== before[i] || offset + i >= end;
      const [first, last] = [Math.max(0, after.findIndex(isNew)), after.findLastIndex(isNew)];
      const from = first - (first % sectorBytes);
      await file.write(after.subarray(from, last - (last % sectorBytes) + sectorBytes), offset + from);
      await file.sync();
    };
    try {
      const end = Math.ceil(file.size() / RECORD_ALIGNMENT) * RECORD_ALIGNMENT;
      if (needsMark) await patch(encodeMark(this.context.salt, end), end);
      await patch(record, location.offset);
    } finally {
      file.close();
    }
  }
}
