/** Damage on a host of groups. Neither peers nor `metalraft recover` repair it, so its errors have a hint of their own. */

import { withoutHint } from "../../storage/wal/errors.js";
import { DamageError } from "../../traits/storage.js";

export const GROUP_DAMAGE_HINT =
  "A host of groups is not repaired from its peers. Start a host with a new id and an empty folder, and replace this one with it in " +
  "each group (replaceMember). Never start this id with any other folder: it would have forgotten its votes";

/** Gives an error about damage that hint, and returns any other as it is. */
export function withGroupHint<E>(error: E): E | DamageError {
  if (!(error instanceof DamageError)) return error;
  return new DamageError(`${withoutHint(error)}. ${GROUP_DAMAGE_HINT}.`, error.file, error.offset);
}
