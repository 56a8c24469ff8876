/** The file operations that differ on Windows. */

import * as fs from "node:fs";
import { codeOf } from "../../base/fs-errors.js";
import { withDescriptor } from "./descriptors.js";
import type { FileSystem } from "./file-system.js";
import { syncHandle } from "./sync-handle.js";

/** The errors of a file system that cannot flush a directory, or of a path that may not be written. */
const NO_FLUSH = ["EPERM", "EACCES", "EISDIR", "EINVAL", "ENOTSUP"];
/** The errors while another handle is open on a file. */
export const IN_USE = ["EPERM", "EACCES", "EBUSY"];
/** ms between the attempts to rename. */
const RENAME_PAUSES = [1, 4, 15, 60, 250, 1000];

export function isWindows(): boolean {
  return process.platform === "win32";
}

/** Makes a file durable. It is opened for writing, because Windows flushes no other handles. */
async function flush(path: string): Promise<void> {
  const handle = await fs.promises.open(path, "r+");
  await syncHandle(handle).finally(() => handle.close());
}

/**
 * Syncs directories where the system may refuse to. The file that was just renamed is then flushed instead. That commits the file system's
 * journal, and with it all earlier changes of names. Other changes become durable with the next sync of a file.
 */
export class WindowsDirectorySync {
  #renamed: string | undefined;

  constructor(
    private readonly flushDirectory = flush,
    private readonly flushFile = flush,
    private readonly timers: Pick<FileSystem, "after"> = {},
  ) {}

  renamed(file: string): void {
    this.#renamed = file;
  }

  async sync(directory: string): Promise<void> {
    const renamed = this.#renamed;
    this.#renamed = undefined;
    // Both steps are repeated here, because a repeated call would no longer know the file.
    try {
      await withDescriptor(this.timers, () => this.flushDirectory(directory));
    } catch (error) {
      if (!isRefusedFlush(error)) throw error;
      if (renamed !== undefined) await withDescriptor(this.timers, () => this.flushFile(renamed));
    }
  }
}

export function isRefusedFlush(error: unknown): boolean {
  return NO_FLUSH.includes(codeOf(error) ?? "");
}

/** Renames a file, and blocks to retry while it is in use: virus scanners open new files for a moment. */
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
