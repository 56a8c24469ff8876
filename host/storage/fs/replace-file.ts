/** Small files that are replaced as a whole. */

import { dirname } from "node:path";
import { CheckedFileSystem } from "./checked-file-system.js";
import type { FileSystem } from "./file-system.js";
import { NodeFileSystem } from "./node-file-system.js";

/**
 * Writes a file, replacing the one with the same name. After a power failure at any moment, either the old file or the
 * new one is there; once this has resolved, it is the new one. The file gets its name only when its contents are on
 * disk.
 * @throws {StorageError} that says what to do
 */
export async function replaceFile(file: string, text: string, fileSystem?: FileSystem): Promise<void> {
  const fs = new CheckedFileSystem(fileSystem ?? new NodeFileSystem());
  const unfinished = `${file}.new`;
  const opened = fs.open(unfinished, "create");
  try {
    await opened.write(new TextEncoder().encode(text), 0);
    await opened.sync();
  } finally {
    opened.close();
  }
  fs.rename(unfinished, file);
  await fs.syncFolder(dirname(file));
}
