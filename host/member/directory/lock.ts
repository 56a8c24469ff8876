/** The first step of a member's start: it locks its data directory, and makes sure that the directory is its own. */

import { expectOwnLog, type Owner } from "../../node/owner.js";
import { CheckedFileSystem } from "../../storage/fs/checked-file-system.js";
import { expectKind, kindsIn, type MemberKind } from "../../storage/fs/directory-kind.js";
import type { DirectoryLock, FileSystem } from "../../storage/fs/file-system.js";
import { OwnerFile } from "../../storage/fs/owner-file.js";

type Own = Pick<Owner, "cluster" | "id"> & { readonly kind: MemberKind };

/**
 * Creates the directory if necessary, and locks it.
 * @throws {StorageError} if it is in use, or belongs to another kind of member
 */
export async function lockDirectory(directory: string, own: Own, fileSystem: FileSystem): Promise<DirectoryLock> {
  const checked = new CheckedFileSystem(fileSystem);
  await checked.makeFolder(directory);
  const lock = await checked.lockWhenFree(directory);
  try {
    expectOwnDirectory(directory, own, fileSystem);
    return lock;
  } catch (error) {
    lock.release();
    throw error;
  }
}

/** Throws a StorageError if the directory exists, and belongs to another member. */
export function expectOwnDirectory(directory: string, own: Own, fileSystem: FileSystem): void {
  expectKind(own.kind, directory, fileSystem);
  const kinds = kindsIn(directory, fileSystem);
  // A replica's record names the machine, and so gives the better error.
  if (!kinds.includes("node") || kinds.includes("replica")) return;
  expectOwnLog(new OwnerFile(directory, fileSystem), { ...own, group: 0 });
}
