/** The file operations that differ on Windows. */

import * as fs from "node:fs";
import { codeOf } from "../../base/fs-errors.js";

/** The errors of a file system that cannot flush a directory, or of a directory that may not be written. */
const NO_FLUSH = ["EPERM", "EACCES", "EISDIR", "EINVAL", "ENOTSUP"];
/** The errors while another handle is open on a file. */
const IN_USE = ["EPERM", "EACCES", "EBUSY"];
/** ms between the attempts to rename. */
const RENAME_PAUSES = [1, 4, 15, 60, 250, 1000];

export function isWindows(): boolean {
  return process.platform === "win32";
}

/** Windows flushes only handles with write access. Where it refuses even that, names are as durable as the file system's journal makes them. */
export async function syncDirectoryOnWindows(directory: string): Promise<void> {
  try {
    const handle = await fs.promises.open(directory, "r+");
    await handle.sync().finally(() => handle.close());
  } catch (error) {
    if (!NO_FLUSH.includes(codeOf(error) ?? "")) throw error;
  }
}

/** Windows replaces no open file, and virus scanners open new files for a moment. This blocks the thread while it waits for them. */
export function renameOnWindows(from: string, to: string): void {
  for (const pause of RENAME_PAUSES) {
    try {
      fs.renameSync(from, to);
      return;
    } catch (error) {
      if (!IN_USE.includes(codeOf(error) ?? "")) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pause);
  }
  fs.renameSync(from, to);
}
