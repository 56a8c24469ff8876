/** Machines that keep their state in a store of their own, such as a database. */

import { kindOf } from "../base/checks.js";
import type { DurableDefinition, DurableEnvironment } from "./durable-definition.js";
import { ISOLATION, initialColumnsOf, storeOf } from "./durable-store.js";
import {
  type Commands,
  type CommandsFor,
  checkDefinition,
  isPromise,
  type KnownNames,
  type Machine,
  type MaybePromise,
  type Queries,
  type QueriesFor,
  type TaggedDefinition,
} from "./machine.js";
import type { GivenCallerOf, InputSchema, Inputs, NoInputs, WithInputs } from "./schema.js";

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
  definition: DurableDefinition<Store, C, Q>,
): Machine<Store, C, Q> {
  const base = checkDefinition(definition, FUNCTIONS, ["atomic"]);
  const machine: Machine<Store, C, Q> = {
    ...base,
    initial: (store) => after(definition.initial?.(store), store),
    isDurable: true,
    isAtomic: checkAtomic(definition),
    initialColumns: () => initialColumnsOf(definition),
    openStore: async ({ directory, hasLog, id, notice }) =>
      storeOf(definition, await definition.open({ id, directory: await directory(), hasLog, notice })),
  };
  if (definition.migrate === undefined) return machine;
  return { ...machine, migrate: (store, from) => after(definition.migrate?.(store as Store, from), store as Store) };
}

function checkAtomic(definition: { readonly name: string; readonly atomic?: unknown }): boolean {
  const { atomic = false, name } = definition;
  if (typeof atomic !== "boolean")
    throw new TypeError(`atomic of machine "${name}" is ${kindOf(atomic)}: give true or false`);
  if (!atomic || ISOLATION in definition) return atomic;
  throw new TypeError(
    `atomic of machine "${name}" needs sqliteStore: with another store, let each command undo its changes before it throws`,
  );
}

/** Stays synchronous unless the work is not: some stores allow no `await` in a transaction. */
function after<Store>(work: unknown, store: Store): MaybePromise<Store> {
  return isPromise(work) ? Promise.resolve(work).then(() => store) : store;
}
