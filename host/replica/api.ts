/** A running replica, as a program sees it. The types of its commands and queries follow from the machine's definition. */

import type { Machine } from "../machine/machine.js";
import type { InputSchema } from "../machine/schema.js";
import type { RaftNode } from "../node/raft-node.js";
import type { SnapshotInfo } from "../storage/snapshot/store.js";
import type { NodeId } from "../traits/transport.js";
import type { CommandOptions } from "./calls/command-options.js";
import type { CallerOption, CallOptions } from "./calls/limits.js";
import type { QueryOptions } from "./calls/queries.js";
import type { LeaderWork } from "./cluster/leadership.js";
import type { Member } from "./cluster/membership.js";
import type { ChangeEventOf, Listener, ReplicaEvents } from "./events.js";
import type { OutboxOptions } from "./outbox/options.js";

/** For each handler, a function that takes its input and resolves with its result. */
export type Callers<Handlers, Options> = {
  readonly [Name in keyof Handlers]: Handlers[Name] extends (state: never, ...rest: infer Rest) => infer Result
    ? undefined extends Rest[0]
      ? (input?: Rest[0], options?: Options) => Promise<Awaited<Result>>
      : (input: Rest[0], options?: Options) => Promise<Awaited<Result>>
    : never;
};

/** For each query, a function that takes its input and yields its results. */
export type Watchers<Handlers, Options> = {
  readonly [Name in keyof Handlers]: Handlers[Name] extends (state: never, ...rest: infer Rest) => infer Result
    ? undefined extends Rest[0]
      ? (input?: Rest[0], options?: Options) => AsyncGenerator<Awaited<Result>, void>
      : (input: Rest[0], options?: Options) => AsyncGenerator<Awaited<Result>, void>
    : never;
};

/** A call's options, with `caller` only for a machine that declares one. */
type WithCaller<Options, Caller> = unknown extends Caller ? Options : Options & CallerOption<Caller>;
type CallerIn<M> = M extends { readonly caller?: InputSchema<infer Caller, unknown> | undefined } ? Caller : unknown;

/** `Symbol.asyncDispose`, for a program whose TypeScript knows it. */
export type AsyncDispose = SymbolConstructor extends { readonly asyncDispose: infer Key extends symbol } ? Key : never;

/**
 * The type of a machine's replicas.
 * @example const replicas: Replica<typeof bank>[] = [];
 */
export type Replica<M extends Pick<Machine<unknown, unknown, unknown>, "commands" | "queries"> = Machine> =
  ReplicaMembers<M["commands"], M["queries"], CallerIn<M>> & Record<AsyncDispose, () => Promise<void>>;

/** The properties and methods of a running replica. To name the type of a machine's replica, use `Replica`. */
export interface ReplicaMembers<C, Q, Caller = unknown> {
  /**
   * The machine's commands. Each works on any member and takes effect exactly once, in the order of this replica's calls. It rejects with the
   * command's own error, or with a RaftError whose `definite` says whether it certainly did not take effect.
   * @example await replica.commands.transfer({ from: "treasury", to: "ada", amount: 100 }, { timeout: 5000 });
   */
  readonly commands: Callers<C, WithCaller<CommandOptions, Caller>>;
  /**
   * The machine's queries, linearizable unless asked otherwise.
   * @example await replica.queries.balance("ada", { consistency: "local" });
   */
  readonly queries: Callers<Q, WithCaller<QueryOptions, Caller>>;
  /**
   * Live queries: the result now, and then each different one. A slow reader gets the latest. The loop ends when the signal is aborted or the
   * replica stops, and throws if the query does.
   * @example for await (const balance of replica.watch.balance("ada", { signal })) show(balance);
   */
  readonly watch: Watchers<Q, WithCaller<QueryOptions, Caller>>;
  readonly id: NodeId;
  /** The address at which the other members reach this one; empty if it has none. */
  readonly address: string;
  readonly isLeader: boolean;
  /** Whether the cluster has removed this member. The replica then gives the notice "removed", and stops. */
  readonly isRemoved: boolean;
  /** Whether this member should get traffic, as `/readyz` reports it: it knows a leader, has caught up, and its disk works. */
  readonly isReady: boolean;
  /** Why this member is not ready for traffic; undefined if it is. */
  readonly unreadyReason: string | undefined;
  /** The leader's id; 0 while none is known. */
  readonly leader: NodeId;
  readonly members: readonly Member[];
  /** The version of the machine that the cluster runs, as far as this member knows; 0 before it knows any. */
  readonly version: number;
  /** The underlying Raft node, for its status, snapshots and membership changes. */
  readonly node: RaftNode<void>;
  /** Resolves when the replica has stopped, for any reason. */
  readonly stopped: Promise<void>;
  /**
   * Adds a listener.
   * @returns a function that removes it
   * @example replica.on("leader", ({ leader }) => console.log(`member ${leader} leads`));
   */
  on<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name, ChangeEventOf<C>>): () => void;
  /**
   * Removes a listener.
   * @example replica.off("change", render);
   */
  off<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name, ChangeEventOf<C>>): void;
  /**
   * Runs `work` each time this replica becomes the leader and has caught up. Resolves when the replica stops or the
   * signal is aborted, and rejects if `work` fails before its own signal is aborted.
   *
   * Catch errors inside `work`: an uncaught error crashes this process, and then each new leader in turn. For mail and
   * webhooks, use {@link outbox}.
   * @example
   * await replica.whileLeader(async (signal, token) => {
   *   for await (const _ of setInterval(1000, undefined, { signal })) await sweep(token).catch(console.error);
   * });
   */
  whileLeader(work: LeaderWork, options?: { readonly signal?: AbortSignal }): Promise<void>;
  /**
   * While this replica leads, sends each item of the query `pending` at least once, and records the outcome with the
   * command `done` or `failed`. Call it once on every member. It ends with the replica.
   * @throws {TypeError | RangeError} for a bad option, or a second outbox on one query
   * @example
   * replica.outbox({ pending: "unsent", send: sendMail, done: "sent", failed: "notSent" });
   */
  outbox<Commands, Queries, Pending extends keyof Queries, Done extends keyof Commands>(
    // With `C` and `Q` here, a replica would not be assignable to the type of one with fewer commands.
    this: { readonly commands: Commands; readonly queries: Queries },
    options: OutboxOptions<Commands, Queries, Pending, Done>,
  ): void;
  /**
   * Writes a backup of everything acknowledged before the call to a new file, which the `restore` option accepts.
   * Commands keep running. `timeout` limits the wait for a leader.
   * @example const { index, bytes } = await replica.backup("bank.backup");
   */
  backup(file: string, options?: CallOptions): Promise<SnapshotInfo>;
  /**
   * Removes this member from the cluster, and stops it.
   * @example await replica.leave();
   */
  leave(options?: CallOptions): Promise<void>;
  /**
   * Stops the replica, which stays a member. It first gives pending commands and outbox items a moment to complete, and
   * hands over the leadership.
   * @example await replica.stop();
   */
  stop(): Promise<void>;
}
