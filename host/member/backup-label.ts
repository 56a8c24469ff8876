/**
 * The label that says whose state a backup holds. A backup is a snapshot's file (storage/snapshot/format.ts). A replica's backup has
 * this label before the image; the key-value server's has none.
 *
 *   4 bytes   "MRBK". No configuration begins like that
 *   u8        format, 1
 *   u8        1 for a durable machine, otherwise 0
 *   u32       length of the machine's name, then the name in UTF-8
 */

import { FieldReader, FieldWriter } from "../base/bytes.js";
import { StorageError } from "../traits/storage.js";

const MAGIC = 0x4b42524d;
const FORMAT = 1;

export interface BackupOwner {
  /** The machine's full name. */
  readonly machine: string;
  readonly isDurable: boolean;
}

export interface BackupLabel extends BackupOwner {
  /** The label's length, which is the offset of the snapshot's image in the backup. */
  readonly bytes: number;
}

export function encodeLabel({ isDurable, machine }: BackupOwner): Uint8Array {
  const writer = new FieldWriter();
  writer.u32(MAGIC);
  writer.u8(FORMAT);
  writer.u8(Number(isDurable));
  writer.value(new TextEncoder().encode(machine));
  return writer.finish();
}

/**
 * Decodes the label at the start of a backup.
 * @param start the first bytes of a backup's contents
 * @returns undefined if it is not a replica's backup
 * @throws {StorageError} if a later release wrote it
 */
export function decodeLabel(start: Uint8Array, file: string): BackupLabel | undefined {
  const reader = new FieldReader(start);
  if (reader.u32() !== MAGIC) return undefined;
  const format = reader.u8();
  if (reader.isShort) throw incompleteBackup(file);
  if (format !== FORMAT) throw new StorageError(`${file} is a backup of format ${format}: upgrade metalraft`, file);
  const isDurable = reader.u8() === 1;
  const machine = new TextDecoder().decode(reader.part());
  return { machine, isDurable, bytes: start.length - reader.left };
}

/** The error for a backup whose checksums are correct, but cover only a part of a state. */
export function incompleteBackup(file: string): StorageError {
  const cause = "its download was probably cut short, so use another backup";
  return new StorageError(`${file} does not hold a whole state: ${cause}`, file);
}
