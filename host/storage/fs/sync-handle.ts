/** Syncs a `FileHandle` by its descriptor. Yarn's Plug'n'Play replaces that class with one whose `sync` throws. */

import { fsync } from "node:fs";
import type { FileHandle } from "node:fs/promises";

/** Makes a file durable. The handle must stay open until the promise has settled. */
export function syncHandle({ fd }: FileHandle): Promise<void> {
  return new Promise((resolve, reject) => fsync(fd, (error) => (error ? reject(error) : resolve())));
}
