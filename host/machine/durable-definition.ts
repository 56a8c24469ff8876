/** The definition of a machine that keeps its state in a store of its own. */

import type { BaseDefinition, MaybePromise, StoreEnvironment } from "./machine.js";
import type { InputSchema, NoInputs } from "./schema.js";

type Bytes = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** The member and the directory for which a durable machine opens its store. */
export interface DurableEnvironment extends Pick<StoreEnvironment, "hasLog" | "isTransient" | "notice"> {
  /** The member's id. */
  readonly id: number;
  /** An existing directory for the store's files, inside the replica's `data`; undefined if the replica lives in memory. */
  readonly directory: string | undefined;
  /** Set if the store is being reopened after a switch of bundles, so its integrity check can be skipped. */
  readonly isReopened?: boolean;
}

/**
 * The argument of `defineDurableMachine`: a store, with its commands and queries. The replica calls one function at a
 * time, and waits for the promise of each.
 */
export interface DurableDefinition<Store, C, Q, I = NoInputs, S = InputSchema>
  extends BaseDefinition<C, Q, Store, I, S> {
  /**
   * With `sqliteStore`: whether a command that throws is rolled back; default true. With false, statements before the
   * error keep their effect. Without bundles, changing it on a running cluster needs a new `version`.
   */
  readonly atomic?: boolean;
  /**
   * With `sqliteStore`: a migration fails if it leaves out a table or column that `initial` creates, and a member whose
   * database lacks one is not ready. `except` lists tables that may be incomplete, and may differ between members.
   * Switching it on needs no new `version`.
   */
  readonly strict?: boolean | { readonly except?: readonly string[] };
  /**
   * With `sqliteStore`, in place of `version`, `initial` and `migrate`: SQL scripts that each run once, in order. The
   * machine's version is the length of the list. A release is refused unless its list begins with the migrations that
   * have already run.
   * @example migrations: ["CREATE TABLE jobs (body TEXT)", "ALTER TABLE jobs ADD priority INTEGER"]
   */
  readonly migrations?: readonly string[];
  /** Opens the store, or creates it. */
  open(environment: DurableEnvironment): MaybePromise<Store>;
  /** The index of the last transaction that the store holds; 0 if it is new. The machine gets only later commands. */
  appliedIndex(store: Store): MaybePromise<number>;
  /**
   * Calls `apply`, which runs a batch of commands, and stores their changes and `index` atomically. It need not fsync,
   * because writes lost in a crash are replayed from the log. `apply` returns a promise only if a command does.
   */
  transaction(store: Store, index: number, apply: () => MaybePromise<void>): unknown;
  /** The whole store, with its index, as a stream. Commands wait until the stream ends, or until `resume` is called. */
  snapshot(store: Store, resume: () => void): MaybePromise<Bytes>;
  /**
   * Durably replaces the store's contents with a snapshot. If the stream throws or the process dies, the old contents
   * must remain.
   * @returns the new store object, if it has changed
   */
  restore(store: Store, snapshot: AsyncIterable<Uint8Array>): MaybePromise<NoInfer<Store> | undefined> | Promise<void>;
  /**
   * The store's contents, or a hash of them, in a form that is equal on all members at one index. Members compare it from time to time;
   * `sqliteStore` has one built in, and other stores are not compared without it. Commands wait until it has been read, or until `resume` is called.
   * @returns plain data, or an iterable of it, such as all rows in a fixed order. It may be asynchronous
   */
  digest?(store: Store, resume: () => void): unknown;
  close?(store: Store): unknown;
  /** Fills the store of a new cluster, inside a transaction. */
  initial?(store: Store): unknown;
  /** Changes the store of an older version into one of this version, inside a transaction. It needs `previous`. */
  migrate?(store: Store, fromVersion: number): unknown;
  /**
   * Whether a command's error means that this member's store has failed. If so, the replica stops, and applies the
   * command again after a restart. Any other error is returned to the caller, and must be deterministic. Default:
   * system call errors and SQLite I/O errors.
   */
  isFatal?(error: unknown, store: Store): boolean;
}
