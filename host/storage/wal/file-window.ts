/**
 * A part of a file in memory, which moves along as the file is read. Small records do not cost a system call each, and
 * a file of any size needs only as much memory as its largest record.
 */

import { describeBadSector, PAGE_BYTES, readSectors } from "../fs/bad-sectors.js";
import type { WalFile } from "../fs/file-system.js";
import { isRecordHeader, isRecordSound, RECORD_HEADER_BYTES, recordSize } from "./format.js";

/** Bytes read at a time. */
export const WINDOW_BYTES = 256 * 1024;
const OUTSIDE = -1;

export class FileWindow {
  bytes = new Uint8Array(0);
  view = new DataView(this.bytes.buffer);
  private file: WalFile | undefined;
  /** The window holds the bytes [from, to) of the file. */
  private from = 0;
  private to = 0;
  /** The offsets of the file's unreadable sectors, as far as it was read. */
  private readonly badSectors = new Set<number>();

  constructor(private readonly sectorBytes = PAGE_BYTES) {}

  /** Switches to another file, or to none. */
  use(file: WalFile | undefined): void {
    this.file = file;
    this.from = 0;
    this.to = 0;
    this.badSectors.clear();
  }

  /** The offset of an unreadable sector among the bytes [from, to) that were read so far. */
  findBadSector(from: number, to = Number.POSITIVE_INFINITY): number | undefined {
    for (const sector of this.badSectors) if (sector < to && sector + this.sectorBytes > from) return sector;
    return undefined;
  }

  /** Adds the next unreadable sector, if there is one, to the description of the damage at `offset`. */
  explain(offset: number, what: string): string {
    const sector = this.findBadSector(offset);
    return sector === undefined ? what : `${what}; ${describeBadSector(sector)}`;
  }

  /**
   * Makes sure that the window holds `length` bytes from `offset` on. It reads the file only below `limit`, and reads
   * nothing twice: below `limit`, the file must not change.
   * @returns their position in `bytes`, valid until the next call; -1 if the file does not have them below `limit`.
   */
  locate(offset: number, length: number, limit: number): number {
    if (offset + length > limit) return OUTSIDE;
    if (offset < this.from || offset + length > this.to) this.move(offset, length, limit);
    return offset + length <= this.to ? offset - this.from : OUTSIDE;
  }

  /** A copy of the bytes that {@link locate} would find; empty if the file does not have them. */
  copy(offset: number, length: number, limit: number): Uint8Array {
    const at = this.locate(offset, length, limit);
    return at === OUTSIDE ? new Uint8Array(0) : new Uint8Array(this.bytes.subarray(at, at + length));
  }

  private move(offset: number, length: number, limit: number): void {
    const size = Math.max(length, WINDOW_BYTES);
    // The buffer has the size of a window, unless a single record needs more.
    if (this.bytes.length !== size) {
      this.bytes = new Uint8Array(size);
      this.view = new DataView(this.bytes.buffer, 0, size);
    }
    this.from = offset;
    this.to = offset;
    if (this.file === undefined) return;
    const into = this.bytes.subarray(0, Math.min(size, limit - offset));
    const read = readSectors(this.file, into, offset, this.sectorBytes);
    this.to = offset + read.length;
    for (const sector of read.badSectors) this.badSectors.add(sector);
  }
}

/** @returns the position in the window of the record at `offset`; -1 unless it is sound and ends below `limit` */
export function locateRecord(window: FileWindow, offset: number, limit: number, salt: number): number {
  const header = window.locate(offset, RECORD_HEADER_BYTES, limit);
  if (header < 0 || !isRecordHeader(window.view, header, salt, offset)) return -1;
  const size = recordSize(window.view, header);
  const at = window.locate(offset, size, limit);
  const isRead = at >= 0 && window.findBadSector(offset, offset + size) === undefined;
  return isRead && isRecordSound(window.bytes, window.view, at) ? at : -1;
}
