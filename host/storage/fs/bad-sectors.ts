/**
 * Reads past bad sectors. A disk usually reports a bad sector as an I/O error, which fails the whole read. The other sectors may hold the
 * only copy of an entry, so they are read one by one. The caller treats the bad ones as damage.
 */

import { codeOf } from "../../base/fs-errors.js";
import { isError } from "../../base/realms.js";
import { DamageError, StorageError } from "../../traits/storage.js";
import type { FileSystem, WalFile } from "./file-system.js";

/** The system's cache reads and writes whole pages, so a bad sector takes its page with it. */
export const PAGE_BYTES = 4096;
/** The byte that stands in for unreadable ones. Zeros would look like a torn write. */
const FILLER = 0xff;

export interface SectorRead {
  /** Bytes of the buffer that the file covers, readable or not. */
  readonly length: number;
  /** The file offsets of the unreadable sectors, in ascending order. */
  readonly badSectors: readonly number[];
}

/** Whether the error, or its cause, is an I/O error of the disk. */
export function isIoError(error: unknown): boolean {
  return codeOf(error) === "EIO" || (isError(error) && isIoError(error.cause));
}

/**
 * Opens a file that holds stored data, for reading.
 * @throws {DamageError} if it is gone, or opening it fails with an I/O error twice
 */
export function openStored(fs: FileSystem, name: string): WalFile {
  for (let attempt = 1; ; attempt++) {
    try {
      return fs.open(name, "read");
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      const { cause } = error;
      if (codeOf(cause) === "ENOENT") throw new DamageError(`${name} is missing`, name);
      if (!isIoError(cause)) throw error;
      if (attempt === 2) throw new DamageError(`the disk cannot open ${name} (EIO)`, name, undefined, { cause });
    }
  }
}

export function describeBadSector(offset: number): string {
  return `the disk cannot read the sector at byte ${offset} (EIO)`;
}

/** Like {@link WalFile.read}, but fills in the sectors that fail with an I/O error twice. Other errors are thrown. */
export function readSectors(file: WalFile, into: Uint8Array, at: number, sectorBytes = PAGE_BYTES): SectorRead {
  const whole = tryRead(file, into, at);
  if (whole !== undefined) return { length: whole, badSectors: [] };
  const length = Math.max(0, Math.min(into.length, file.size() - at));
  const badSectors: number[] = [];
  for (let sector = at - (at % sectorBytes); sector < at + length; sector += sectorBytes) {
    const from = Math.max(sector, at);
    const part = into.subarray(from - at, Math.min(sector + sectorBytes - at, length));
    if (tryRead(file, part, from) === part.length) continue;
    part.fill(FILLER);
    badSectors.push(sector);
  }
  return { length, badSectors };
}

/** @returns undefined after an I/O error */
function tryRead(file: WalFile, into: Uint8Array, at: number): number | undefined {
  try {
    return file.read(into, at);
  } catch (error) {
    if (isIoError(error)) return undefined;
    throw error;
  }
}

/** A whole file, read by {@link readSectors}; undefined if damage keeps it from being opened. */
export function readStored(fs: FileSystem, name: string): Uint8Array | undefined {
  let file: WalFile | undefined;
  try {
    file = openStored(fs, name);
    const bytes = new Uint8Array(file.size());
    return bytes.subarray(0, readSectors(file, bytes, 0, fs.sectorBytes).length);
  } catch (error) {
    if (error instanceof DamageError) return undefined;
    throw error;
  } finally {
    file?.close();
  }
}
