/** Makes a replica's store from the functions of a durable machine. */

import { expectWhole, isBytes } from "../base/checks.js";
import { createSha256 } from "../base/system.js";
import { TIME_SLICER } from "../base/time-slicer.js";
import { streamOf } from "./byte-stream.js";
import { checkData, encodeData } from "./codec.js";
import type { DurableDefinition, DurableEnvironment } from "./durable-definition.js";
import {
  type CommandIsolation,
  type Digest,
  type Durability,
  isPromise,
  type MaybePromise,
  type StateStore,
  type StoreEnvironment,
  type TransactionKind,
  type Undo,
} from "./machine.js";
import type { Pin } from "./pin.js";
import type { Rules } from "./rules.js";
import { type SqliteDatabase, selectNumber } from "./sqlite/driver.js";
import { type Columns, columnsOf } from "./sqlite/schema/columns.js";
import { isStoreFailure } from "./store-errors.js";

/** A store up to this size is copied into memory for the dry run of a migration. */
const MAX_COPIED_BYTES = 64 << 20;

/** The largest database whose rehearsed migration is compared. Commands wait while it is hashed. */
const MAX_COMPARED_REHEARSAL_BYTES = 64 << 20;

/** The key under which a definition has its {@link Isolation}. `sqliteStore` has one. */
export const ISOLATION = Symbol.for("metalraft.isolation");

/** The key of a durable machine's definition. The command line reads it from the application's copy of the library. */
export const DEFINITION = Symbol.for("metalraft.definition");

/** A snapshot or a digest has ended early, because the store was reopened. It may be repeated. */
export class StoreReopenedError extends Error {
  override readonly name = "StoreReopenedError";
  constructor() {
    super("the store was reopened for a migration, or with the code of another bundle");
  }
}

/** The further functions of a store that keeps commands, queries and digests apart. */
export interface Isolation<Store> {
  /** Sets the kind of the next transaction. */
  announce(store: Store, kind: TransactionKind, owner: StoreOwner<Store>): void;
  batch<Result>(store: Store, apply: () => Promise<Result>): Promise<Result>;
  undoCommand(store: Store): void;
  pin(store: Store, pin: Pin): void;
  followRules(store: Store, rules: Rules, owner: StoreOwner<Store>): Promise<void> | undefined;
  read(store: Store, query: () => unknown): Promise<unknown>;
  view(store: Store): StoreView<Store> | undefined;
  isFirstState(store: Store): boolean;
  verifyIndexes(store: Store): Promise<void>;
  markMalformed(store: Store): Promise<void>;
  keepAside(store: Store): void;
  release(store: Store): string;
  /** Calls `use` with an empty scratch directory inside `parent`. Both are undefined for a replica in memory. */
  withScratch(parent: string | undefined, use: (directory: string | undefined) => Promise<void>): Promise<void>;
}

/** Lets a migration replace the store, as one that runs on a copy does. */
export interface StoreOwner<Store> {
  /** Ends the snapshots and digests that are being read. */
  abandonReads(): Promise<void>;
  use(store: Store): void;
}

/** A view of the store as of one moment, while commands continue. */
export interface StoreView<Store> {
  readonly store: Store;
  /** Whether the application reads the store itself, and not this view. */
  isBypassed(): boolean;
  /** Rejects if the store is damaged in a part that no digest reads. */
  verify(): Promise<void>;
  close(): void;
}

type Definition<Store> = DurableDefinition<Store, unknown, unknown> & { readonly [ISOLATION]?: Isolation<Store> };

/** Wraps an open durable store as a {@link StateStore}. `newest` is undefined if no version has a digest. */
export function storeOf<Store>(
  first: Definition<Store>,
  opened: Store,
  environment: DurableEnvironment,
  newest?: Digest,
): StateStore<Store> {
  let definition = first;
  const reads = new OpenReads();
  const owner: StoreOwner<Store> = {
    abandonReads: () => reads.abandon(),
    use(state) {
      store.state = state;
    },
  };
  const durability: Durability = {
    appliedIndex: async () => {
      const index = await definition.appliedIndex(store.state);
      expectWhole(`appliedIndex() of machine "${definition.name}"`, index, 0, Number.MAX_SAFE_INTEGER);
      return index;
    },
    transaction: (index, apply, kind = "command") => {
      definition[ISOLATION]?.announce(store.state, kind, owner);
      return definition.transaction(store.state, index, apply);
    },
    isFatal: (error) => {
      try {
        return definition.isFatal?.(error, store.state) ?? isStoreFailure(error);
      } catch {
        // The application's test need not expect every value that a command can throw.
        return isStoreFailure(error);
      }
    },
    isolation: isolationOf(first[ISOLATION], () => store.state, owner),
  };
  async function* readSnapshot(resume: () => void) {
    yield* await definition.snapshot(store.state, resume);
  }
  let isOpen = true;
  const store: StateStore<Store> = {
    state: opened,
    durability,
    snapshot: (resume) => reads.track(readSnapshot(resume)),
    restore: async (snapshot) => {
      store.state = (await definition.restore(store.state, snapshot)) ?? store.state;
    },
    rehearse: async (migrate) => {
      const index = (await durability.appliedIndex()) + 1;
      if (durability.isolation === undefined)
        return rehearseAndRestore(store, (apply) => durability.transaction(index, apply), migrate);
      await durability.transaction(index, async () => void (await migrate(store.state)), "rehearsal");
      // A transaction that fails has undone itself.
      return async () => undefined;
    },
    reopen: async (machine) => {
      await reads.abandon();
      await store.close?.();
      definition = Reflect.get(machine, DEFINITION);
      store.state = await definition.open({ ...environment, isReopened: true });
      isOpen = true;
      Object.assign(durability, { isolation: isolationOf(definition[ISOLATION], () => store.state, owner) });
    },
    close: async () => {
      if (!isOpen) return;
      isOpen = false;
      await definition.close?.(store.state);
    },
  };
  if (newest !== undefined)
    store.comparedState = (resume, digest = newest) => {
      // Only the built-in digest is known to consist of tables.
      const parts = digest.method === "" ? undefined : {};
      store.comparedParts = parts;
      const read: Digest["read"] = (...args) => noteTables(digest.read(...args) as Iterable<unknown>, parts ?? {});
      return reads.track(readDigest(definition, parts ? { ...digest, read } : digest, store.state, resume));
    };
  // The comparison after the activation reports a digest that fails.
  if (first[ISOLATION] !== undefined)
    store.hashRehearsed = (db, digest) => hashDatabase(definition, db as SqliteDatabase, digest).catch(() => undefined);
  return store;
}

/** The snapshots and digests that read a store while its commands continue. */
class OpenReads {
  readonly #open = new Set<AsyncGenerator<Uint8Array>>();

  async *track(read: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
    this.#open.add(read);
    try {
      yield* read;
      // An abandoned generator ends as a complete one does.
      if (!this.#open.has(read)) throw new StoreReopenedError();
    } finally {
      this.#open.delete(read);
    }
  }

  async abandon(): Promise<void> {
    const reads = [...this.#open];
    this.#open.clear();
    await Promise.allSettled(reads.map((read) => read.return(undefined)));
  }
}

/**
 * The tables and columns that `initial` makes in a scratch database. See `Machine.initialColumns`.
 * @param kind the kind of the transaction; undefined for a rehearsal
 */
export async function initialColumnsOf<Store>(
  definition: Definition<Store>,
  kind: "trial bootstrap" | "migration" | undefined,
  parent: StoreEnvironment["directory"] | undefined,
  onOpened?: () => void,
): Promise<Columns | undefined> {
  if (definition.initial === undefined) return undefined;
  let columns: Columns | undefined;
  await definition[ISOLATION]?.withScratch(await parent?.(), async (directory) => {
    const environment = { id: 1, directory };
    const store = storeOf(definition, await definition.open(environment), environment);
    try {
      onOpened?.();
      const fill = async () => {
        await definition.initial?.(store.state);
        columns = columnsOf(store.state as SqliteDatabase);
      };
      await (kind ? store.durability?.transaction(1, fill, kind) : store.rehearse?.(fill));
    } finally {
      await store.close?.();
    }
  });
  return columns;
}

function isolationOf<Store>(
  hooks: Isolation<Store> | undefined,
  current: () => Store,
  owner: StoreOwner<Store>,
): CommandIsolation | undefined {
  if (hooks === undefined) return undefined;
  return {
    batch: (apply) => hooks.batch(current(), apply),
    undoCommand: () => hooks.undoCommand(current()),
    pin: (pin) => hooks.pin(current(), pin),
    followRules: (rules) => hooks.followRules(current(), rules, owner),
    read: (query) => hooks.read(current(), query),
    isFirstState: () => hooks.isFirstState(current()),
    verifyIndexes: () => hooks.verifyIndexes(current()),
    markMalformed: () => hooks.markMalformed(current()),
    keepAside: () => hooks.keepAside(current()),
    release: () => hooks.release(current()),
  };
}

/** The store could not be restored after the dry run of a migration, so it may hold that run's changes. */
export class RollbackError extends Error {
  override readonly name = "RollbackError";
}

/**
 * Does a dry run of a migration, in a transaction that then fails. A simple store changes its memory first and its file
 * last, and undoes nothing. So it also gets its own snapshot back, unless it is too large to be such a store.
 */
async function rehearseAndRestore<Store>(
  store: StateStore<Store>,
  transaction: (apply: () => MaybePromise<void>) => unknown,
  migrate: (state: Store) => unknown,
): Promise<Undo | undefined> {
  const copy = await copyOf(store);
  // Nothing could undo the rehearsal of a store that takes no snapshots.
  if (copy?.length === 0) return undefined;
  const undo = async () => copy && store.restore(streamOf(copy));
  let hasMigrated = false;
  const abort = () => {
    hasMigrated = true;
    throw new Error("the migration was only a rehearsal");
  };
  try {
    await transaction(() => {
      const migrating = migrate(store.state);
      return isPromise(migrating) ? migrating.then(abort) : abort();
    });
  } catch (error) {
    if (!hasMigrated) throw error;
  } finally {
    await undo().catch((cause) =>
      Promise.reject(new RollbackError("restore() has failed after a rehearsal", { cause })),
    );
  }
  return undo;
}

async function copyOf(store: Pick<StateStore, "snapshot">): Promise<Uint8Array[] | undefined> {
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of store.snapshot(() => undefined)) {
    bytes += piece.length;
    if (bytes > MAX_COPIED_BYTES) return undefined;
    pieces.push(new Uint8Array(piece));
  }
  return pieces;
}

/** Passes on the items of the built-in digest (sqlite/digest.ts), and notes each table's hash in `parts`. */
function* noteTables(items: Iterable<unknown>, parts: Record<string, string>): Generator<unknown> {
  let table = "";
  for (const item of items) {
    if (typeof item === "string") table = `table ${JSON.stringify(item)}`;
    else if (!ArrayBuffer.isView(item)) parts[table] = JSON.stringify(item);
    yield item;
  }
}

/** Yields a store's digest as bytes. A snapshot cannot replace it: equal databases differ in their bytes. */
async function* readDigest<Store>(
  definition: Definition<Store>,
  { read }: Digest,
  store: Store,
  resume: () => void,
): AsyncGenerator<Uint8Array> {
  const view = definition[ISOLATION]?.view(store);
  try {
    let isFirst = true;
    for await (const bytes of bytesOfDigest(definition, await read(view?.store ?? store, resume))) {
      if (isFirst && view?.isBypassed() === false) resume();
      isFirst = false;
      yield bytes;
    }
    resume();
    await view?.verify();
  } finally {
    view?.close();
  }
}

/** Hashes the digest of a database inside a transaction; undefined if commands would wait too long for that. */
async function hashDatabase(machine: { readonly name: string }, db: SqliteDatabase, digest: Digest | undefined) {
  const bytes = selectNumber(db, "PRAGMA page_count") * selectNumber(db, "PRAGMA page_size");
  if (bytes > MAX_COMPARED_REHEARSAL_BYTES) return undefined;
  const hash = createSha256();
  for await (const piece of bytesOfDigest(machine, await digest?.read(db, () => undefined))) {
    hash.update(piece);
    if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
  }
  return hash.digest().join();
}

async function* bytesOfDigest({ name }: { readonly name: string }, digest: unknown): AsyncGenerator<Uint8Array> {
  const subject = `digest() of machine "${name}"`;
  if (digest === undefined)
    throw new TypeError(`${subject} returned nothing: return the store's contents, or a hash of them`);
  const isIterable =
    typeof digest === "object" &&
    !isBytes(digest) &&
    [Symbol.iterator, Symbol.asyncIterator].some((key) => key in Object(digest));
  for await (const item of isIterable ? (digest as AsyncIterable<unknown>) : [digest]) {
    checkData(item, subject, "item");
    // Members may cut a stream of bytes at different offsets.
    yield isBytes(item) ? item : encodeData(item);
  }
}
