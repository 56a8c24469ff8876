/** The errors of the write-ahead log. Each names the file and says what happened and what to do. */

import { fileProblem } from "../../base/fs-errors.js";
import { StorageError } from "../../traits/storage.js";

/** What to do if the data on disk cannot be trusted. */
export const DAMAGE_HINT =
  "Nothing was changed. Restore the folder from a copy of this node's own storage, or remove the member from the " +
  "cluster, empty the folder and add it again as a new member; do not start it empty under its old id, because it " +
  "would have forgotten its vote";

/** The data on disk cannot be trusted. */
export function damage(file: string, offset: number, what: string): StorageError {
  return new StorageError(`${file} is damaged at byte ${offset}: ${what}. ${DAMAGE_HINT}.`, file, offset);
}

/** A call of the file system failed. @param next what to do once the cause is removed */
export function ioFailure(action: string, file: string, cause: unknown, next?: string): StorageError {
  if (cause instanceof StorageError) return cause;
  return new StorageError(fileProblem(action, file, cause, next), file, undefined, { cause });
}
