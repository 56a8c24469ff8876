/** Warns of a stored state that may not have the shape which the program expects. The types promise that shape, so nothing else would tell. */

import { shortList } from "../../base/short-list.js";
import type { Machine } from "../../machine/machine.js";
import type { ProgramContext } from "../context.js";

const MAX_NAMED_FIELDS = 10;

export class StateChecks {
  constructor(private readonly context: ProgramContext) {}

  /** Warns if a loaded snapshot may not fit the program. `stateVersion` is the version whose shape it had. */
  loaded(stateVersion: number): void {
    const { migrate, name, version } = this.context.interpreter.versions.machine;
    if (stateVersion === 0) return;
    if (stateVersion < version && migrate === undefined) {
      const message =
        `version ${version} of machine "${name}" takes a state of version ${stateVersion} as it is, because it has no migrate. If the state has ` +
        `changed its shape or meaning since then, stop now, and start the backup or snapshot with a program that has migrate and previous`;
      this.context.notices.once({ kind: "not-migrated", message });
    }
    this.checkFields();
  }

  /** Warns of fields of `initial` that a migrated state lacks. A durable machine's `initial` cannot be asked. */
  checkFields(): void {
    const { interpreter, store } = this.context;
    const { machine } = interpreter.versions;
    if (store.durability !== undefined) return;
    const missing = missingFields(machine.initial?.(undefined), store.state);
    if (missing.length === 0) return;
    const names = shortList(
      missing.map((path) => JSON.stringify(path)),
      ", ",
      MAX_NAMED_FIELDS,
    );
    const message =
      `the stored state of machine "${machine.name}" lacks ${names}, which initial() has. initial() runs only for a new cluster: ` +
      "add a field with a higher version, and a migrate that sets it";
    this.context.notices.once({ kind: "fields-missing", message });
  }

  /** Warns if a durable machine has `previous` and no digest: a wrong `previous` could write other rows unnoticed. */
  checkDigest(machine: Machine): void {
    const { isDurable, previous } = this.context.machine;
    if (isDurable !== true || previous === undefined || machine.digest !== undefined) return;
    const message =
      `version ${machine.version} of machine "${machine.name}" has no digest, so members whose stores differ go unnoticed while it is ` +
      "active: give it strict: true, or a digest of its own. That needs no new version";
    this.context.notices.once({ kind: "digest-missing", message });
  }
}

/**
 * The paths of the fields that `initial` has and `stored` lacks. An inner object that is empty, or has keys of its own, counts as a
 * dictionary, from which commands may delete.
 */
export function missingFields(initial: unknown, stored: unknown, prefix = "", seen = new Set<object>()): string[] {
  if (!isPlainObject(initial) || !isPlainObject(stored) || seen.has(initial)) return [];
  seen.add(initial);
  const isDictionary = () => {
    const keys = Object.keys(stored);
    return keys.length === 0 || keys.some((key) => !Object.hasOwn(initial, key));
  };
  const entries = Object.entries(initial).filter(([, value]) => value !== undefined);
  if (entries.length === 0 || (prefix !== "" && isDictionary())) return [];
  return entries.flatMap(([key, value]) =>
    Object.hasOwn(stored, key) ? missingFields(value, stored[key], `${prefix}${key}.`, seen) : [prefix + key],
  );
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === "[object Object]";
}
