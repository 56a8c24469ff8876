/**
 * Files and directories that a command needs only while it runs. They are removed with it, also when a signal ends it.
 */

import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeTree } from "../../base/file-tree.js";
import { statusOf } from "./child.js";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** Processes that still end may write into a directory while it is removed. */
const RETRIES = 5;
const RETRY_DELAY_MS = 100;

const paths = new Set<string>();

/** Makes a directory. Only for commands that return to the event loop: others would not notice signals any more.
 * @param name what it is for */
export function makeTemporaryDirectory(name: string): string {
  const directory = mkdtempSync(join(tmpdir(), `metalraft-${name}-`));
  removeAtEnd(directory);
  return directory;
}

/** Has a file or directory removed when the command ends, unless {@link removeTemporary} does it before. */
export function removeAtEnd(path: string): void {
  if (paths.size === 0) {
    process.on("exit", removeAll);
    for (const signal of SIGNALS) process.on(signal, leave);
  }
  paths.add(path);
}

/** Removes a file, or a directory with its contents, if it is still there. */
export function removeTemporary(path: string): void {
  removeWithRetries(path);
  paths.delete(path);
  if (paths.size > 0) return;
  process.off("exit", removeAll);
  for (const signal of SIGNALS) process.off(signal, leave);
}

function removeWithRetries(path: string): void {
  for (let retry = 1; retry <= RETRIES; retry++) {
    try {
      removeTree(path);
      return;
    } catch {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retry * RETRY_DELAY_MS);
    }
  }
  removeTree(path);
}

function removeAll(): void {
  for (const path of paths) removeTemporary(path);
}

function leave(signal: NodeJS.Signals): void {
  process.exit(statusOf(signal));
}
