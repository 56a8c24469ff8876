/**
 * A process may run out of file descriptors for a while, as in a burst of connections. The call that needs one fails before it has touched
 * the disk. So it can be repeated, unlike a failed write or sync.
 */

import { lacksDescriptor } from "../../base/fs-errors.js";
import { runAfter } from "../../base/next-tick.js";
import type { FileSystem } from "./file-system.js";

const RETRY_MS = 50;
/** How long to wait for a free file descriptor, in ms. A longer shortage is a leak, which only a restart ends. */
const MAX_WAIT_MS = 60_000;

/** Repeats a call that opens a file or a directory until a descriptor is free. */
export async function withDescriptor<T>(timers: Pick<FileSystem, "after">, call: () => T | Promise<T>): Promise<T> {
  for (let waited = 0; ; waited += RETRY_MS) {
    try {
      return await call();
    } catch (error) {
      if (!lacksDescriptor(error) || waited >= MAX_WAIT_MS) throw error;
    }
    await new Promise<void>((resolve) => (timers.after ?? runAfter).call(timers, RETRY_MS, resolve));
  }
}
