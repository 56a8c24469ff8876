/** Examines nodes' errors: whether the simulation caused them, and whether they are helpful. */

import { isError } from "../../../host/base/realms.js";
import { StorageError } from "../../../host/traits/storage.js";
import { DiskError } from "./mount.js";

/** The most nested causes of an error that are examined. */
const MAX_CAUSES = 8;

/** Whether an injected disk error is among an error's causes. A short lack of file descriptors excuses no failure. */
export function isSimulated(error: unknown): boolean {
  for (let cause = error, depth = 0; isError(cause) && depth < MAX_CAUSES; cause = cause.cause, depth++) {
    if (cause instanceof DiskError) return cause.code !== "EMFILE";
  }
  return false;
}

/** Checks a storage error: it must name the file or directory, and say what to do. */
export function checkErrorMessage(error: unknown, directory: string): string | undefined {
  if (!(error instanceof StorageError)) return `not a StorageError: ${describeError(error)}`;
  if (error.message.includes(directory) && /\. [A-Z].*\.$/s.test(error.message)) return undefined;
  return `names no file, or no way out: ${error.message}`;
}

export function describeError(error: unknown): string {
  return isError(error) ? (error.stack ?? error.message) : String(error);
}
