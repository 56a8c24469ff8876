/**
 * Reads a database as one file, as of one moment. A reader in another program keeps SQLite from moving pages out of its write-ahead log. Those pages
 * are read from there, so nothing waits for that reader. The log's layout is part of SQLite's file format:
 *
 *   header of 32 bytes | frame | frame ...        frame: u32 page number (big-endian, from 1), 20 more bytes, the page
 */

import { readSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { TIME_SLICER } from "../../base/time-slicer.js";
import { type Queryable, selectNumber, valuesOf } from "./driver.js";

/** The size of the pieces in which the database is read: a multiple of every page size. */
const PIECE_BYTES = 1 << 20;
const WAL_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;

export interface Image {
  readonly bytes: number;
  readonly pageBytes: number;
  /** The number of write-ahead log frames that belong to the image; 0 if the database's file has all pages. */
  readonly frames: number;
}

/** Notes the extent of the database as of now. It stays valid during a read transaction begun before this call. */
export function captureImage(db: Queryable): Image {
  const [busy, logged = 0, moved] = valuesOf(db.prepare("PRAGMA wal_checkpoint(PASSIVE)").get()).map(Number);
  if (busy !== 0) throw new Error("another program is checkpointing the database");
  const pageBytes = selectNumber(db, "PRAGMA page_size");
  const frames = logged === moved ? 0 : logged;
  return { bytes: selectNumber(db, "PRAGMA page_count") * pageBytes, pageBytes, frames };
}

export async function* readImage(file: FileHandle, walPath: string, image: Image): AsyncGenerator<Uint8Array> {
  const { bytes, frames, pageBytes } = image;
  const wal = frames === 0 ? undefined : await open(walPath, "r");
  try {
    const moved = wal && (await locatePages(wal, image));
    for (let start = 0; start < bytes; start += PIECE_BYTES) {
      const piece = new Uint8Array(Math.min(PIECE_BYTES, bytes - start));
      // Deno's asynchronous read closes a duplicate of the descriptor, which releases SQLite's locks on the database.
      await fill(file, piece, start, "Deno" in globalThis);
      for (let at = 0; wal !== undefined && at < piece.length; at += pageBytes) {
        const offset = moved?.get(start + at);
        if (offset !== undefined) await fill(wal, piece.subarray(at, at + pageBytes), offset, true);
      }
      yield piece;
    }
  } finally {
    await wal?.close();
  }
}

/**
 * By a page's offset in the database, the offset of its newest copy in the log. The log is read synchronously, as SQLite
 * does: with a tick for each frame, commands would lengthen it many times over meanwhile.
 */
async function locatePages(wal: FileHandle, { frames, pageBytes }: Image): Promise<Map<number, number>> {
  const offsets = new Map<number, number>();
  const pageNumber = Buffer.alloc(4);
  for (let frame = 0; frame < frames; frame++) {
    const at = WAL_HEADER_BYTES + frame * (FRAME_HEADER_BYTES + pageBytes);
    await fill(wal, pageNumber, at, true);
    if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
    offsets.set((pageNumber.readUInt32BE() - 1) * pageBytes, at + FRAME_HEADER_BYTES);
  }
  return offsets;
}

/** Reads until `into` is full or the file ends. */
async function fill(file: FileHandle, into: Uint8Array, position: number, isSync: boolean): Promise<void> {
  for (let at = 0, bytesRead = 1; at < into.length && bytesRead > 0; at += bytesRead) {
    if (isSync) bytesRead = readSync(file.fd, into, at, into.length - at, position + at);
    else ({ bytesRead } = await file.read(into, at, into.length - at, position + at));
  }
}
