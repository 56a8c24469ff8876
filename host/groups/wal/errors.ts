/** The errors of a host of groups. `metalraft recover` does not read its directory, so they have hints of their own. */

import { COPY_HINT, withoutHint } from "../../storage/wal/errors.js";
import { DamageError, StorageError } from "../../traits/storage.js";

/** The hint for damage that no peer has repaired. */
export const GROUP_DAMAGE_HINT =
  "If a group's other members form a majority, replace this one with a host of a new id (replaceMember); otherwise use " +
  "GroupHost.recover. Never start this id with any other directory: it would have forgotten its votes";

/** Gives a DamageError the hint for groups, and returns any other error as it is. */
export function withGroupHint<E>(error: E): E | DamageError {
  if (!(error instanceof DamageError)) return error;
  return new DamageError(`${withGroupCopyHint(withoutHint(error))}. ${GROUP_DAMAGE_HINT}.`, error.file, error.offset);
}

/** Replaces the hint about copied directories with one that does not mention backups, which groups lack. */
export function withGroupCopyHint(damage: string): string {
  return damage.replace(COPY_HINT, "a directory that was copied while its host ran looks like this");
}

/** @param violation what is wrong with that envelope */
export function foreignLog(directory: string, envelope: number, violation: string): StorageError {
  const what = `entry ${envelope} of the log in ${directory} ${violation}`;
  return new StorageError(
    `${what}: this is not the log of a group host. Give the host a directory of its own.`,
    directory,
  );
}
