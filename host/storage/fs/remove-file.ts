/**
 * Removes a file so that others need not wait for the disk. A file system frees the space of a large file at once, and holds up all writes
 * meanwhile: for 0.15 s on ext4 if the file has 270 MB. So the space is freed in steps.
 */

import { type FileHandle, open, unlink } from "node:fs/promises";
import { isWindows } from "./windows.js";

const STEP_BYTES = 8 << 20;

export async function removeFile(file: string): Promise<void> {
  // On Windows, the name of an open file may stay until it is closed.
  const handle = isWindows() ? undefined : await openIfPossible(file);
  try {
    await unlink(file);
    // If this fails, all that is left is freed when the file is closed.
    if (handle !== undefined) await free(handle).catch(() => undefined);
  } finally {
    await handle?.close();
  }
}

/** Opens a file for writing; undefined if that fails, because a removable file need not be writable. */
function openIfPossible(file: string): Promise<FileHandle | undefined> {
  return open(file, "r+").catch(() => undefined);
}

async function free(handle: FileHandle): Promise<void> {
  const { nlink, size } = await handle.stat();
  // Under another name, the file remains.
  if (nlink > 0) return;
  for (let left = size - STEP_BYTES; left > 0; left -= STEP_BYTES) await handle.truncate(left);
}
