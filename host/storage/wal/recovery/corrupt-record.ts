/** A record of entries with a wrong checksum. Its bytes are never used as entries, but they bound what the node may have acknowledged. */

import { Entry } from "../../../core/abi.js";
import { entriesIn } from "../../../core/entry.js";
import type { EntryPosition } from "../../../traits/machine.js";
import type { CorruptRecord } from "../../../traits/repair.js";
import { openStored, readSectors } from "../../fs/bad-sectors.js";
import type { FileSystem } from "../../fs/file-system.js";
import { findFlippedBit, getInteger, isRecordSound, RECORD_HEADER_BYTES } from "../format.js";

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

export class StoredCorruptRecord implements CorruptRecord {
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

  /** Whether the record held these entries: with them in place of its body, its checksum is right. */
  held(entries: Uint8Array): boolean {
    if (entries.length !== this.length) return false;
    const record = readLocation(this.fs, this.location);
    record.set(entries, RECORD_HEADER_BYTES);
    return isRecordSound(record, new DataView(record.buffer), 0);
  }

  /**
   * The position of the record's last entry, if its body consists of well-formed entries.
   * @param body by default the record's own, if one flipped bit explains the checksum. Other damage that passes for one
   *   would also have to leave well-formed entries
   */
  findEnd(body = this.withBitCorrected()): EntryPosition | undefined {
    const entries = [...entriesIn(body ?? new Uint8Array(0))];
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
