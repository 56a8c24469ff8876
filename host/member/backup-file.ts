/** The file of a backup, for every kind of member. It is written whole or not at all, and checked to its end before it is used. */

import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { SQLITE_MAGIC } from "../machine/sqlite/header.js";
import { CheckedFileSystem } from "../storage/fs/checked-file-system.js";
import type { FileSystem } from "../storage/fs/file-system.js";
import { NodeFileSystem } from "../storage/fs/node-file-system.js";
import { SnapshotFile } from "../storage/snapshot/file.js";
import {
  BLOCK_BYTES,
  BLOCK_STRIDE,
  blockChecksum,
  CHECKSUM_BYTES,
  encodeHeader,
  hasSnapshotMagic,
} from "../storage/snapshot/format.js";
import type { SnapshotInfo } from "../storage/snapshot/store.js";
import { FileWriter } from "../storage/snapshot/writer.js";
import type { EntryPosition } from "../traits/machine.js";
import { DamageError, StorageError } from "../traits/storage.js";
import { type BackupOwner, decodeLabel } from "./backup-label.js";

const IMPORT_HINT =
  "To import it into a new cluster of replicas, copy it to machine/state.db in one member's empty data directory, " +
  "and start that member first, without restore";

/** Says why a backup cannot be written under this name; undefined if it can. */
export function checkBackupName(file: string): string | undefined {
  if (file === "") return "the name of the file is empty: choose one";
  if (!existsSync(dirname(file)))
    return `cannot write ${file}: there is no directory ${dirname(file)}. Create it, or choose another name`;
  return existsSync(file) ? `${file} is there already: move it away, or choose another name` : undefined;
}

/** The name of a backup until it is complete. It is unique, even if other backups run at the same time. */
export function partialNameOf(file: string): string {
  return `${file}.${randomBytes(4).toString("hex")}.part`;
}

/**
 * Writes a backup to a new file. On a failure, it throws a StorageError, and leaves nothing behind.
 * @param verify may refuse the partial file by throwing, before that gets its final name
 */
export async function writeBackup(
  file: string,
  position: EntryPosition,
  pieces: AsyncIterable<Uint8Array>,
  partial = partialNameOf(file),
  verify?: () => void,
): Promise<SnapshotInfo> {
  const expectNew = () => {
    const problem = checkBackupName(file);
    if (problem !== undefined) throw new StorageError(problem, file);
  };
  expectNew();
  const names = { directory: dirname(file), partial, final: file };
  const writer = new FileWriter(
    new CheckedFileSystem(new NodeFileSystem()),
    names,
    position,
    () => undefined,
    () => {
      verify?.();
      expectNew();
    },
  );
  try {
    for await (const piece of pieces) await writer.write(piece);
    return await writer.commit();
  } catch (error) {
    await writer.abort();
    throw error;
  }
}

/** The bytes of the file that {@link writeBackup} would write, for a download. */
export async function* backupFilePieces(
  info: SnapshotInfo,
  contents: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield encodeHeader(info);
  let [block, number, filled] = [Buffer.alloc(BLOCK_STRIDE), 0, 0];
  for await (const piece of contents) {
    for (let rest = piece; rest.length > 0; ) {
      const size = Math.min(BLOCK_BYTES, info.bytes - number * BLOCK_BYTES);
      if (size <= 0) throw new RangeError(`the backup is longer than its ${info.bytes} bytes`);
      const part = rest.subarray(0, size - filled);
      block.set(part, CHECKSUM_BYTES + filled);
      filled += part.length;
      rest = rest.subarray(part.length);
      if (filled < size) continue;
      const whole = block.subarray(0, CHECKSUM_BYTES + size);
      whole.writeUInt32LE(blockChecksum(info, number, whole.subarray(CHECKSUM_BYTES)));
      yield whole;
      [block, number, filled] = [Buffer.alloc(BLOCK_STRIDE), number + 1, 0];
    }
  }
}

/**
 * Opens a backup. The caller checks the rest of it before use, and closes it.
 * @param owner undefined for the key-value server
 * @throws {StorageError} if its start is damaged, or it belongs to another kind of member or another machine
 */
export function openBackup(
  file: string,
  owner: BackupOwner | undefined,
  fileSystem: FileSystem = new NodeFileSystem(),
): SnapshotFile {
  const backup = openAnyBackup(file, fileSystem);
  try {
    const start = new Uint8Array(BLOCK_BYTES);
    const found = decodeLabel(start.subarray(0, backup.read(0, start)), file);
    if (found?.machine !== owner?.machine || found?.isDurable !== owner?.isDurable)
      throw new StorageError(`${file} ${describeMismatch(found, owner)}`, file);
    return backup;
  } catch (error) {
    backup.close();
    throw error;
  }
}

/** Whether a file begins like a backup, or like something that is easily taken for one. */
export function resemblesBackup(file: string): boolean {
  const start = startOf(new CheckedFileSystem(new NodeFileSystem()), file);
  return hasSnapshotMagic(start) || isSqlite(start) || decodeLabel(start, file) !== undefined;
}

/** Like {@link openBackup}, for a backup of any owner. */
export function openAnyBackup(file: string, fileSystem: FileSystem = new NodeFileSystem()): SnapshotFile {
  const checked = new CheckedFileSystem(fileSystem);
  try {
    return SnapshotFile.open(checked, file);
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    const start = startOf(checked, file);
    if (isSqlite(start)) throw new StorageError(`${file} is a SQLite database, and not a backup. ${IMPORT_HINT}`, file);
    if (decodeLabel(start, file) === undefined) throw error;
    const reason = `${file} is the stream that GET /v1/backup sends to metalraft backup, without the header and checksums of a backup`;
    throw new StorageError(`${reason}: take a new one with metalraft backup FILE, or with replica.backup()`, file);
  }
}

function isSqlite(start: Uint8Array): boolean {
  return new TextDecoder().decode(start.subarray(0, SQLITE_MAGIC.length)) === SQLITE_MAGIC;
}

function startOf(fileSystem: FileSystem, name: string): Uint8Array {
  const [file, start] = [fileSystem.open(name, "read"), new Uint8Array(BLOCK_BYTES)];
  try {
    return start.subarray(0, file.read(start, 0));
  } finally {
    file.close();
  }
}

function describeMismatch(found: BackupOwner | undefined, wanted: BackupOwner | undefined): string {
  const [theirs, own] = [found, wanted].map(
    (each) => each && `${each.isDurable ? "durable " : ""}machine "${each.machine}"`,
  );
  if (theirs === undefined) return `is no backup of ${own}, but a key-value server's backup or a snapshot`;
  if (own === undefined) return `is a replica's backup of ${theirs}, for the option restore of startReplica`;
  return `is a backup of ${theirs}, and this is ${own}`;
}
