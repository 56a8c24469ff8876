/** The errors of the write-ahead log. Each names the file and says what happened and what to do. */

import { DamageError } from "../../traits/storage.js";

/** The hint for damage that no peer repairs. */
export const DAMAGE_HINT =
  "Nothing was changed. If the other members form a majority, remove this member, empty the directory and add it again under a new " +
  "id; otherwise use metalraft recover. Never start it under its old id with any other directory: it would have " +
  "forgotten its vote";

/** The hint for intact files that do not fit together. */
export const COPY_HINT =
  "a directory that was copied while its node ran looks like this: make copies with replica.backup() or metalraft backup";

/** The message of an error about damage, without the hint and the full stop. */
export function withoutHint({ message }: Error): string {
  return message.replace(`. ${DAMAGE_HINT}.`, "");
}

export function describeDamage(file: string, offset: number, what: string): string {
  return `${file} is damaged at byte ${offset}: ${what}`;
}

export function describeMissingLog(directory: string): string {
  return `${directory} has had a log, but all its segments (wal-*.log) are missing`;
}

/** The error for a directory that once had a log, and now has no segment. */
export function missingLog(directory: string, description = describeMissingLog(directory)): DamageError {
  return new DamageError(`${description}. ${DAMAGE_HINT}.`, directory);
}

/** The error for damaged data at an offset of a file. */
export function damage(file: string, offset: number, what: string): DamageError {
  return new DamageError(`${describeDamage(file, offset, what)}. ${DAMAGE_HINT}.`, file, offset);
}
