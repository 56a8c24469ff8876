/**
 * The check that a replica's backup holds a whole state. Checksums cannot show that, because `metalraft backup`
 * computes them from the bytes that have arrived. A frame is a u32 length and that many bytes:
 *
 *   label | configuration | frame of the head | frames of the keys, if any, up to an empty one | state
 *
 * A plain state consists of frames, and a SQLite database names its length. Two cuts do not show: one exactly between
 * two frames of a plain state, and one in the snapshot of another store, which may have any format.
 */

import { FieldReader } from "../../base/bytes.js";
import { decodeData } from "../../machine/codec.js";
import type { Machine } from "../../machine/machine.js";
import { hasPlainStore } from "../../machine/plain.js";
import { databaseBytes, SqliteHeader } from "../../machine/sqlite/header.js";
import { decodeLabel, incompleteBackup } from "../../member/backup-label.js";
import { splitImage } from "../../storage/snapshot/image.js";
import type { BackupContents } from "../parts.js";

/** The CBOR major types of an array, a map and a tag. */
const CONTAINER_TYPES = [4, 5, 6];
/** The first byte of a CBOR array of two items. */
const CBOR_PAIR = 0x82;

/**
 * Reads a replica's backup to its end. Throws a StorageError if it is damaged or incomplete.
 * @param machine without it, a state's first seven bytes show whether it is plain, and a shorter one counts as cut
 */
export function checkReplicaBackup(backup: BackupContents, machine?: Machine): void {
  const start: Uint8Array = backup.pieces().next().value ?? new Uint8Array(0);
  const label = decodeLabel(start, backup.name);
  const image = label && splitImage(start.subarray(label.bytes));
  if (label === undefined || image === undefined) throw incompleteBackup(backup.name);
  const cursor = cursorAtState(backup, label.bytes + image.configuration.length);
  const stateBytes = cursor.left;
  if (label.isDurable) {
    if (stateBytes < databaseBytes(cursor.read(Math.min(stateBytes, SqliteHeader.size))))
      throw incompleteBackup(backup.name);
  } else if (machine === undefined || hasPlainStore(machine)) skipPlainState(cursor);
  cursor.skip(cursor.left);
}

/** Whether the state in a snapshot begins like a plain one. Throws if the snapshot is damaged. */
export function holdsPlainState(snapshot: BackupContents): boolean {
  const image = splitImage(snapshot.pieces().next().value ?? new Uint8Array(0));
  if (image === undefined) throw incompleteBackup(snapshot.name);
  const cursor = cursorAtState(snapshot, image.configuration.length);
  // An encrypted database begins with a random salt, so two bytes alone would match once in 65,536 times.
  if (cursor.left < 6 || cursor.u32() > cursor.left) return false;
  const [pair, id] = cursor.read(2);
  return pair === CBOR_PAIR && id === 0;
}

function cursorAtState(contents: BackupContents, headOffset: number): Cursor {
  const cursor = new Cursor(contents);
  cursor.skip(headOffset);
  const head = decodeData(cursor.read(cursor.u32())) as { readonly deduplication?: boolean };
  if (head.deduplication) for (let length = cursor.u32(); length > 0; length = cursor.u32()) cursor.skip(length);
  return cursor;
}

/** Skips the frames of a state if it is plain. The first frame of such a state is the CBOR of `[0, container]`. */
function skipPlainState(cursor: Cursor): void {
  const prefixBytes = 3;
  const rest = cursor.u32() - prefixBytes;
  const [pair, id, container = 0] = cursor.read(prefixBytes);
  if (rest < 0 || pair !== CBOR_PAIR || id !== 0 || !CONTAINER_TYPES.includes(container >> 5)) return;
  cursor.skip(rest);
  while (cursor.left > 0) cursor.skip(cursor.u32());
}

/** A position in a backup's contents. Moving it verifies the checksums, and throws beyond the end. */
class Cursor {
  left: number;
  readonly #pieces: Iterator<Uint8Array>;
  #piece: Uint8Array = new Uint8Array(0);

  constructor(private readonly backup: BackupContents) {
    this.left = backup.info.bytes;
    this.#pieces = backup.pieces();
  }

  u32(): number {
    return new FieldReader(this.read(4)).u32();
  }

  read(length: number): Uint8Array {
    const bytes = new Uint8Array(Math.min(length, this.left));
    this.skip(length, bytes);
    return bytes;
  }

  skip(length: number, copy?: Uint8Array): void {
    if (length > this.left) throw incompleteBackup(this.backup.name);
    this.left -= length;
    for (let done = 0; done < length; ) {
      if (this.#piece.length === 0) this.#piece = this.#pieces.next().value;
      const part = this.#piece.subarray(0, length - done);
      copy?.set(part, done);
      this.#piece = this.#piece.subarray(part.length);
      done += part.length;
    }
  }
}
