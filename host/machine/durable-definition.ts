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
  /** Set if the code of another bundle has just closed the store, so that the store needs no check. */
  readonly isReopened?: boolean;
}

/**
 * The argument of `defineDurableMachine`: a store, with its commands and queries. The replica calls one function at a
 * time, and waits for the promise of each.
 */
export interface DurableDefinition<Store, C, Q, I = NoInputs, S = InputSchema>
  extends BaseDefinition<C, Q, Store, I, S> {
  /**
   * With `sqliteStore`: a command that throws changes nothing. By default, its statements before the error remain. It is part of the
   * commands' behaviour, so a running cluster switches it on with a new `version`.
   */
  readonly atomic?: boolean;
  /**
   * With `sqliteStore`: members compare all their tables, unless the machine has its own `digest`. A migration fails if it leaves out a table
   * or column that `initial` creates, and a member whose database lacks one is not ready. `except` lists the tables that may differ.
   * Switching it on needs no new `version`.
   */
  readonly strict?: boolean | { readonly except?: readonly string[] };
  /**
   * With `sqliteStore`, in place of `version`, `initial` and `migrate`: SQL scripts that each run once, in this order.
   * The version is their number. A release is refused unless its list begins with the migrations that have run.
   * @example migrations: ["CREATE TABLE jobs (body TEXT)", "ALTER TABLE jobs ADD priority INTEGER"]
   */
  readonly migrations?: readonly string[];
  /** Opens the store, or creates it. */
  open(environment: DurableEnvironment): MaybePromise<Store>;
  /** The index of the last transaction that the store holds; 0 if it is new. The machine gets only later commands. */
  appliedIndex(store: Store): MaybePromise<number>;
  /**
   * Calls `apply`, which runs a batch of commands, and stores their changes together with `index`: all or nothing. It need not sync, because the log
   * has whatever a crash takes from the store. `apply` returns a promise only if a command does.
   */
  transaction(store: Store, index: number, apply: () => MaybePromise<void>): unknown;
  /** The whole store, with its index, as a stream. Commands wait until the stream ends, or until `resume` is called. */
  snapshot(store: Store, resume: () => void): MaybePromise<Bytes>;
  /**
   * Replaces the store's contents with a snapshot, durably. If the stream throws or the process ends, the old contents must remain.
   * @returns the store to use from now on, if that is another one
   */
  restore(store: Store, snapshot: AsyncIterable<Uint8Array>): MaybePromise<NoInfer<Store> | undefined> | Promise<void>;
  /**
   * The store's contents, or a hash of them, in a form that is equal on all members at one index. Members compare it from time to time;
   * without it or `strict`, they are not compared. Commands wait until it has been read, or until `resume` is called.
   * @returns plain data, or an iterable of it, such as all rows in a fixed order. It may be asynchronous
   */
  digest?(store: Store, resume: () => void): unknown;
  close?(store: Store): unknown;
  /** Fills the store of a new cluster, inside a transaction. */
  initial?(store: Store): unknown;
  /** Changes the store of an older version into one of this version, inside a transaction. It needs `previous`. */
  migrate?(store: Store, fromVersion: number): unknown;
  /**
   * Whether a command's error is a failure of this member's store. The replica then stops, and applies the command again after a restart. Any
   * other error goes to the caller, and must occur on all members alike. Default: errors of system calls, and SQLite's errors of I/O.
   */
  isFatal?(error: unknown, store: Store): boolean;
}
