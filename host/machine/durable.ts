/** Machines that keep their state in a store of their own, such as a database. */

import { expectText, kindOf } from "../base/checks.js";
import type { DurableDefinition, DurableEnvironment } from "./durable-definition.js";
import { DEFINITION, ISOLATION, initialColumnsOf, storeOf } from "./durable-store.js";
import {
  type Commands,
  type CommandsFor,
  checkDefinition,
  type Digest,
  expectKnownFields,
  isPromise,
  type KnownNames,
  type Machine,
  type MaybePromise,
  type Queries,
  type QueriesFor,
  type TaggedDefinition,
} from "./machine.js";
import type { GivenCallerOf, InputSchema, Inputs, NoInputs, WithInputs } from "./schema.js";
import { digestTables, MIGRATORS_TABLES } from "./sqlite/digest.js";
import type { Executable, Queryable } from "./sqlite/driver.js";
import { isAboutKeys } from "./sqlite/schema/foreign-keys.js";
import { expectMigrations, needsSteps, parseMigrations, runMigrations } from "./sqlite/schema/migration-list.js";
import { runningScripts } from "./sqlite/schema/scripts.js";

export type { DurableDefinition, DurableEnvironment };

const FUNCTIONS = {
  open: true,
  appliedIndex: true,
  transaction: true,
  snapshot: true,
  restore: true,
  digest: false,
  close: false,
  initial: false,
  migrate: false,
  isFatal: false,
};

/**
 * Defines a state machine whose store outlives the process. Commands and queries get the store, and may be `async`.
 * @example
 * const jobs = defineDurableMachine({
 *   name: "jobs",
 *   open: ({ directory }) => openDatabase(directory),
 *   appliedIndex: (db) => db.readIndex(),
 *   transaction: (db, index, apply) => db.atomically(async () => { await apply(); await db.writeIndex(index); }),
 *   snapshot: (db) => db.dump(),
 *   restore: (db, snapshot) => db.load(snapshot),
 *   commands: { push: (db, body: string) => db.insert(body) },
 * });
 */
export function defineDurableMachine<
  Store,
  C extends Commands<Store, never, never>,
  Q extends Queries<Store, never> = Record<never, never>,
  I extends Inputs = NoInputs,
  S extends InputSchema | undefined = undefined,
  D extends string = string,
  T extends string = string,
>(
  definition: DurableDefinition<
    Store,
    C & CommandsFor<Store, NoInfer<I>, NoInfer<S>>,
    Q & QueriesFor<Store, NoInfer<I>, NoInfer<S>>,
    I,
    S
  > &
    KnownNames<D, I, C, Q> &
    TaggedDefinition<T, C, Q, I, S>,
): Machine<Store, WithInputs<C, I>, WithInputs<Q, I>, GivenCallerOf<S>>;
export function defineDurableMachine<Store, C extends Commands<Store>, Q extends Queries<Store>>(
  given: DurableDefinition<Store, C, Q>,
): Machine<Store, C, Q> {
  const { definition, migrations } = expandMigrations(given);
  const base = checkDefinition(definition, FUNCTIONS, ["atomic", "strict", "migrations"]);
  const strict = checkStrict(definition);
  const digest = digestOf(definition, strict);
  const machine: Machine<Store, C, Q> = {
    ...base,
    initial: (store) => after(definition.initial?.(store), store),
    isDurable: true,
    isAtomic: checkAtomic(definition),
    isAtomicByDefault: definition.atomic === undefined && ISOLATION in definition,
    strict,
    digest,
    migrations,
    needsSteps: migrations && ((fromVersion) => needsSteps(migrations, fromVersion)),
    initialColumns(directory, onOpened) {
      const read = (kind?: "trial bootstrap" | "migration") => initialColumnsOf(definition, kind, directory, onOpened);
      if (machine.needsSteps?.(0) !== true) return read();
      // A cluster may have run and checked several scripts as one, and a list that has run cannot be corrected.
      return read("trial bootstrap").catch((error: unknown) =>
        isAboutKeys(error) ? read("migration").catch(() => Promise.reject(error)) : Promise.reject(error),
      );
    },
    async openStore({ directory, hasLog, id, isTransient, notice }) {
      const environment = { id, directory: await directory(), hasLog, isTransient, notice };
      return storeOf(definition, await definition.open(environment), environment, newestDigestOf(machine));
    },
  };
  Object.assign(machine, { [DEFINITION]: definition });
  if (definition.migrate === undefined) return machine;
  const migrate = (store: Store, from: number) => {
    const isDue =
      migrations !== undefined || runningScripts.get(store as object)?.admitsFunction(base.version) !== false;
    return isDue ? after(definition.migrate?.(store, from), store) : store;
  };
  return { ...machine, migrate };
}

/** Turns the option `migrations` into the three fields that it replaces. */
function expandMigrations<Store, C, Q>(given: DurableDefinition<Store, C, Q>) {
  if (given?.migrations === undefined) return { definition: given };
  const what = `machine "${given.name}"`;
  if (!Reflect.has(given, ISOLATION))
    throw new TypeError(`${what}: "migrations" needs sqliteStore; with another store, use "version" and "migrate"`);
  for (const field of ["version", "initial", "migrate"] as const)
    if (given[field] !== undefined) throw new TypeError(`migrations of ${what} replaces ${field}: leave ${field} out`);
  const migrations = parseMigrations(what, given.migrations);
  expectMigrations(migrations, given.previous?.migrations);
  const migrate = (db: Store, fromVersion = 0) => runMigrations(db as Executable, migrations, fromVersion);
  return { definition: { ...given, version: migrations.length, initial: migrate, migrate }, migrations };
}

function checkAtomic(definition: { readonly name: string; readonly atomic?: unknown }): boolean {
  const { atomic = ISOLATION in definition, name } = definition;
  if (typeof atomic !== "boolean")
    throw new TypeError(`atomic of machine "${name}" is ${kindOf(atomic)}: give true or false`);
  if (!atomic || ISOLATION in definition) return atomic;
  throw new TypeError(
    `atomic of machine "${name}" needs sqliteStore: with another store, let each command undo its changes before it throws`,
  );
}

function checkStrict(definition: { readonly name: string; readonly strict?: unknown }): Machine["strict"] {
  const { name, strict = false } = definition;
  const what = `strict of machine "${name}"`;
  if (strict === false) return undefined;
  const options = strict === true ? {} : strict;
  if (typeof options !== "object" || options === null || Array.isArray(options))
    throw new TypeError(`${what} is ${kindOf(strict)}: give true, false or { except: ["table"] }`);
  expectKnownFields(what, options, ["except"]);
  const { except = [] }: { except?: readonly string[] } = options;
  if (!Array.isArray(except)) throw new TypeError(`except in ${what} is ${kindOf(except)}: give a list of tables`);
  for (const table of except) expectText(`a table in ${what}`, table);
  if (!(ISOLATION in definition)) throw new TypeError(`${what} needs sqliteStore: with another store, give a digest`);
  return { except: sortedNames(except) };
}

function digestOf(definition: { digest?: Digest["read"] }, strict: Machine["strict"]): Digest | undefined {
  if (definition.digest !== undefined) return { method: "", read: definition.digest.bind(definition) };
  if (!(ISOLATION in definition)) return undefined;
  const except = sortedNames([...MIGRATORS_TABLES, ...(strict?.except ?? [])]);
  // Only equal methods compare, so this text is a format. For a strict machine, it omits the migrators' tables.
  const method = `tables except ${JSON.stringify(strict?.except ?? except)}`;
  return { method, isImplicit: strict === undefined, read: (db) => digestTables(db as Queryable, except) };
}

function sortedNames(tables: readonly string[]): string[] {
  return [...new Set(tables.map((table) => table.toLowerCase()))].sort();
}

function newestDigestOf({ digest, previous }: Pick<Machine, "digest" | "previous">): Digest | undefined {
  return digest ?? (previous && newestDigestOf(previous));
}

/** Returns the store once `work` is done: synchronously unless that is a promise, as some stores allow no `await`. */
function after<Store>(work: unknown, store: Store): MaybePromise<Store> {
  return isPromise(work) ? Promise.resolve(work).then(() => store) : store;
}
