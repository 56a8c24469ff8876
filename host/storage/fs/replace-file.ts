/** Files that are replaced as a whole. */

import { dirname } from "node:path";
import { CheckedFileSystem } from "./checked-file-system.js";
import { withDescriptor } from "./descriptors.js";
import type { FileSystem, WalFile } from "./file-system.js";
import { NodeFileSystem } from "./node-file-system.js";

const UNFINISHED = ".new";

/** The name that a file has once it is complete. */
export function finalName(name: string): string {
  return name.endsWith(UNFINISHED) ? name.slice(0, -UNFINISHED.length) : name;
}

/**
 * Writes a file, replacing the one with the same name. After a power failure at any moment, either the old file or the
 * new one is there; once this has resolved, it is the new one. The file gets its name only when its contents are on
 * disk.
 * @throws {StorageError} that says what to do
 */
export function replaceFile(file: string, contents: string | Uint8Array, fileSystem?: FileSystem): Promise<void> {
  const fs = new CheckedFileSystem(fileSystem ?? new NodeFileSystem());
  const bytes = typeof contents === "string" ? new TextEncoder().encode(contents) : contents;
  return replaceFileWith(fs, file, (opened) => opened.write(bytes, 0));
}

/** Like {@link replaceFile}, with the contents that a function writes. */
export async function replaceFileWith(
  fs: FileSystem,
  file: string,
  write: (opened: WalFile) => Promise<void>,
): Promise<void> {
  const unfinished = file + UNFINISHED;
  const opened = await withDescriptor(fs, () => fs.open(unfinished, "create"));
  try {
    await write(opened);
    await opened.sync();
  } finally {
    opened.close();
  }
  fs.rename(unfinished, file);
  await fs.syncFolder(dirname(file));
}
