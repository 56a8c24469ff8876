/**
 * Finds a stored state that may not have the shape which the program expects. The types promise that shape, so nothing else would tell.
 *
 * A state in memory may lack a field of `initial` because a command has deleted it. But if the field is new since the
 * code that has run last, a migration was forgotten, and the new code is refused. The record keeps that code's fields,
 * and so does each snapshot, for a cluster that is restored from it.
 */

import { shortList } from "../../base/short-list.js";
import type { Machine } from "../../machine/machine.js";
import type { ProgramContext } from "../context.js";

const MAX_NAMED_FIELDS = 10;
/** The limits of the fields that the record keeps. More are data rather than a shape. */
const MAX_KEPT_FIELDS = 1000;
const MAX_DEPTH = 4;

export class StateChecks {
  constructor(private readonly context: ProgramContext) {}

  /**
   * Warns if a loaded snapshot may not fit the program. `stateVersion` is the version whose shape it had.
   * @throws if the program's own code would run on it without a migration that it needs
   */
  loaded(stateVersion: number, isDevelopment: boolean): void {
    const { interpreter, machine, record, store } = this.context;
    const { migrate, name, version } = interpreter.versions.machine;
    if (stateVersion === 0) return;
    if (record.facts.restoredIndex !== undefined && record.facts.initialFields === undefined)
      this.#inheritFields(stateVersion);
    // This member has missed an activation. Its rehearsal has checked the fields, and commands have run since.
    if (stateVersion > (record.facts.initialFields?.version ?? stateVersion)) this.noteFields();
    const gap = interpreter.versions.machine === machine && !isDevelopment && this.findNewFields(store.state);
    if (gap) throw new RangeError(gap);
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
    if (missing.length > 0)
      this.context.notices.once({ kind: "fields-missing", message: describeMissing(machine, missing) });
  }

  /** Records the fields of the running code's `initial`. Call this after a start, and after each activation. */
  noteFields(): void {
    const { interpreter, record, store } = this.context;
    const { lacksCode, machine, version } = interpreter.versions;
    if (store.durability !== undefined || lacksCode || version === 0) return;
    const paths = fieldsOf(machine.initial?.(undefined));
    const initialFields = paths.length > MAX_KEPT_FIELDS ? undefined : { version: machine.version, paths };
    interpreter.versions.initialFields = initialFields;
    if (JSON.stringify(initialFields) !== JSON.stringify(record.facts.initialFields))
      record.update({ initialFields }).catch(() => undefined);
  }

  /** Names the fields that the program's own `initial` has gained, and that a state in memory lacks. */
  findNewFields(state: unknown): string | undefined {
    const { machine, record, store } = this.context;
    const known = record.facts.initialFields?.paths;
    if (store.durability !== undefined || known === undefined) return undefined;
    const initial = machine.initial?.(undefined);
    const added = new Set(fieldsOf(initial));
    for (const path of known) added.delete(path);
    const missing = missingFields(initial, state).filter((path) => added.has(path));
    return missing.length === 0 ? undefined : describeMissing(machine, missing);
  }

  /** Records the fields of a backup's code. If the backup is too old to have them, a later version must lack none. */
  #inheritFields(stateVersion: number): void {
    const { interpreter, machine, record, store } = this.context;
    const none = stateVersion < machine.version ? { version: stateVersion, paths: [] } : undefined;
    const { initialFields = none } = interpreter.versions;
    if (store.durability === undefined) record.update({ initialFields }).catch(() => undefined);
  }

  /** Warns if the active version has no digest. Only a new cluster is refused for that. */
  checkDigest(): void {
    const { isComparable, lacksCode, machine } = this.context.interpreter.versions;
    if (!isComparable && !lacksCode)
      this.context.notices.once({ kind: "digest-missing", message: describeMissingDigest(machine) });
  }
}

export function describeMissingDigest({ name, version }: Machine): string {
  return (
    `version ${version} of machine "${name}" has no digest, so the members' stores cannot be compared: give it ` +
    'a function digest, which needs no new version, or start the members with compare: "never"'
  );
}

function describeMissing({ name }: Machine, paths: readonly string[]): string {
  const quoted = paths.map((path) => JSON.stringify(path));
  return (
    `the stored state of machine "${name}" lacks ${shortList(quoted, ", ", MAX_NAMED_FIELDS)}, which initial() has. ` +
    "initial() runs only for a new cluster: add a field with a higher version, and a migrate that sets it"
  );
}

function fieldsOf(value: unknown, prefix = "", depth = 0): string[] {
  if (!isPlainObject(value) || depth === MAX_DEPTH) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    inner === undefined ? [] : [prefix + key, ...fieldsOf(inner, `${prefix}${key}.`, depth + 1)],
  );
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
