/**
 * The store, as every protocol sees it: ordered keys with revisions, watches and leases, with the same meaning as in
 * etcd's v3 API. A protocol only translates: it parses, calls {@link StoreService}, and answers. This interface
 * decides what a request means, once for all protocols.
 *
 * Keys and values are bytes. Results must not be modified, and may be kept.
 *
 * Revisions, versions and log indexes are numbers: with one write per microsecond, they reach 2^53 after 285 years.
 * Leases are bigint, because clients choose their ids from all 63 bits.
 */

import type { MemoryBudget } from "../base/memory-budget.js";
import type { ServerRuntime } from "../server/environment/runtime.js";
import type { Caller } from "../server/net/caller.js";
import type { Submitter } from "../server/service/submitter.js";
import type { PasswordlessChange, Rules } from "./auth/auth-store.js";
import type { Identity, Need } from "./auth/authorize.js";
import type { StoreError } from "./errors.js";
import type { KeyRange } from "./key-range.js";

export type { KeyRange } from "./key-range.js";

export interface KeyValue {
  readonly key: Uint8Array;
  /** Empty if only keys were requested, and in an event that deletes the key. */
  readonly value: Uint8Array;
  /** The revision that created the key; 0 in an event that deletes it. */
  readonly createRevision: number;
  /** The revision that last changed the key. */
  readonly modRevision: number;
  /** How many times the key was set since it was created, from 1; 0 in an event that deletes it. */
  readonly version: number;
  /** The lease that the key is attached to; 0n for none. */
  readonly lease: bigint;
  /** Bytes of key and value together. Reading this copies neither. */
  readonly dataBytes: number;
}

/** The state of the store when the result was made. */
export interface Header {
  /** The node that answered. */
  readonly member: number;
  /** The store's revision: that of the latest write that the result reflects. */
  readonly revision: number;
  readonly term: number;
}

export interface CallOptions {
  /** Who asks. Where the cluster has users, nobody is served without it. */
  readonly caller?: Caller | undefined;
  /** The deadline for the answer, by the runtime's `now()`. By default, the service's own limit. */
  readonly deadline?: number | undefined;
  /** Aborted when the answer is no longer needed. A proposed write may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /** Asked between two attempts to reach a leader: whether to refuse the call now, before its deadline. */
  readonly givesUp?: (() => boolean) | undefined;
}

/**
 * The freshness of a read. "linearizable": it sees every write that was acknowledged before the read began. "lease":
 * the same, but relies on clocks if the cluster's plan allows that. "serializable": the state of this node, without
 * contact to any other.
 */
export type ReadFreshness = "linearizable" | "lease" | "serializable";

export type SortTarget = "key" | "version" | "create" | "mod" | "value";

export interface RangeRequest extends KeyRange {
  /** Read at this revision; 0 or omitted for the latest. */
  readonly revision?: number | undefined;
  /** The maximum number of keys; 0 or omitted for no limit. */
  readonly limit?: number | undefined;
  readonly sort?: { readonly target: SortTarget; readonly descending: boolean } | undefined;
  readonly countOnly?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Keys whose revisions are outside these bounds are omitted from the result, but still counted. 0 for no bound. */
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

export interface RangeResult {
  readonly kvs: readonly KeyValue[];
  /** The number of keys in the range, whatever the limit. */
  readonly count: number;
  /** Whether keys were omitted because of the limit. */
  readonly more: boolean;
}

export interface PutRequest {
  readonly key: Uint8Array;
  /** Must be empty with `ignoreValue`. */
  readonly value: Uint8Array;
  /** Attach the key to this lease; 0n or omitted for none. Must be none with `ignoreLease`. */
  readonly lease?: bigint | undefined;
  /** Return the previous entry of the key. */
  readonly prevKv?: boolean | undefined;
  /** Keep the key's present value, or its lease: the key must exist. */
  readonly ignoreValue?: boolean | undefined;
  readonly ignoreLease?: boolean | undefined;
}

export interface PutResult {
  /** The previous entry of the key, if it was requested and the key existed. */
  readonly prevKv?: KeyValue | undefined;
}

export interface DeleteRangeRequest extends KeyRange {
  readonly prevKv?: boolean | undefined;
}

export interface DeleteRangeResult {
  readonly deleted: number;
  /** The previous entries of the deleted keys, if they were requested. */
  readonly prevKvs: readonly KeyValue[];
}

/**
 * A condition on a key, or on every key of a range. A missing key, or an empty range, counts as one key with version
 * 0, revisions 0 and no lease; comparing its value always fails.
 */
export type Compare = KeyRange & { readonly result: "equal" | "greater" | "less" | "notEqual" } & (
    | { readonly target: "version" | "create" | "mod"; readonly operand: number }
    | { readonly target: "value"; readonly operand: Uint8Array }
    | { readonly target: "lease"; readonly operand: bigint }
  );

export type TxnOperation =
  | { readonly kind: "range"; readonly request: RangeRequest }
  | { readonly kind: "put"; readonly request: PutRequest }
  | { readonly kind: "deleteRange"; readonly request: DeleteRangeRequest }
  | { readonly kind: "txn"; readonly request: TxnRequest };

/** Carries out `success` if all of `compare` are true, otherwise `failure`: atomically, in one revision. */
export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly TxnOperation[];
  readonly failure: readonly TxnOperation[];
}

export type TxnOperationResult =
  | { readonly kind: "range"; readonly result: RangeResult }
  | { readonly kind: "put"; readonly result: PutResult }
  | { readonly kind: "deleteRange"; readonly result: DeleteRangeResult }
  | { readonly kind: "txn"; readonly result: TxnResult };

export interface TxnResult {
  readonly succeeded: boolean;
  /** One for each operation that was carried out, in their order. */
  readonly results: readonly TxnOperationResult[];
}

export interface LeaseGrantRequest {
  /** In seconds, from 1. */
  readonly ttl: number;
  /** 0n or omitted: the service chooses one. */
  readonly id?: bigint | undefined;
}

export interface Lease {
  readonly id: bigint;
  /** Seconds until the lease ends unless it is renewed. */
  readonly ttl: number;
}

export interface LeaseTimeToLive {
  readonly id: bigint;
  /** Remaining seconds, and parts of one; -1 if there is no such lease. */
  readonly ttl: number;
  /** The `ttl` with which the lease was granted; 0 if there is none. */
  readonly grantedTtl: number;
  /** The attached keys, if they were requested. */
  readonly keys: readonly Uint8Array[];
}

export interface WatchEvent {
  readonly kind: "put" | "delete";
  readonly kv: KeyValue;
  /** The previous entry of the key, if it was requested and existed, and the event is after the compacted revision. */
  readonly prevKv?: KeyValue | undefined;
}

export interface WatchRequest extends KeyRange {
  /** The watch's id, not yet used on its stream; by default, the stream chooses one. */
  readonly id?: number | undefined;
  /** The first revision whose events are sent; 0 or omitted for future events only. A negative one is refused. */
  readonly startRevision?: number | undefined;
  readonly prevKv?: boolean | undefined;
  /** Events that are not sent. */
  readonly noPut?: boolean | undefined;
  readonly noDelete?: boolean | undefined;
  /** Send "progress" from time to time if there are no events. */
  readonly progressNotify?: boolean | undefined;
  /** Allow the events of one revision in several messages if there are many. */
  readonly fragment?: boolean | undefined;
}

/** Why a watch cannot be created, for programs. */
export type WatchProblem = "duplicate id" | "empty range" | "negative revision" | "not capable" | "not allowed";

export type WatchMessage = { readonly header: Header } & (
  | { readonly kind: "created"; readonly id: number }
  /**
   * Events of whole revisions, in order. If `fragment` is true, the next message has more events of the last
   * revision.
   */
  | { readonly kind: "events"; readonly id: number; readonly events: readonly WatchEvent[]; readonly fragment: boolean }
  /** The watch has received all events up to the header's revision; if `id` is -1, all watches of the stream have. */
  | { readonly kind: "progress"; readonly id: number }
  /** The watch has ended, or was never created. */
  | {
      readonly kind: "canceled";
      readonly id: number;
      /** If events that the watch needs are compacted, the first revision from which a watch is still possible. */
      readonly compactRevision?: number | undefined;
      /** Why it was not created. */
      readonly reason?: string | undefined;
      readonly problem?: WatchProblem | undefined;
      /** The client may not watch these keys, or no longer. */
      readonly error?: StoreError | undefined;
    }
);

/**
 * Several watches that share one sequence of messages. Messages are made on request, from the store's history. So a
 * slow reader costs no memory. It misses nothing unless a compaction removes events that it needs; then its watch
 * ends with that reason.
 */
export interface WatchStream {
  /** Adds a watch. A message says whether it was created. */
  create(request: WatchRequest): void;
  /** Ends a watch; a "canceled" message confirms it. Does nothing if there is no watch with this id. */
  cancel(id: number): void;
  /** Requests a "progress" message with id -1 for the moment when all watches are synced. None comes if a watch starts later. */
  requestProgress(): void;
  /** The next message, as soon as there is one; undefined once the stream is closed. Only one call at a time. */
  next(): Promise<WatchMessage | undefined>;
  /** Takes the next messages, as long as they differ from this one only in their id. @returns its id, and theirs */
  alike(message: WatchMessage): number[];
  /** Ends all watches; pending calls return undefined. */
  close(): void;
}

export interface StoreStatus {
  readonly header: Header;
  /** How many bytes of memory the store takes, and how many of them are in use. */
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** With this many bytes in use, nothing more is added. */
  readonly quotaBytes: number;
  readonly keys: number;
  readonly compactRevision: number;
  /** The leader's id; 0 if none is known. */
  readonly leader: number;
  /** The last applied and the last committed log entry. */
  readonly appliedIndex: number;
  readonly committedIndex: number;
  readonly isLearner: boolean;
}

export interface StoreHash {
  readonly header: Header;
  /** Equal on all members for the same revision. */
  readonly hash: number;
  readonly hashRevision: number;
  readonly compactRevision: number;
}

/** Somebody was allowed something. */
export interface Permit {
  /** That of the rules, 0 where there are no users. What is written to the log says it: see store/guard.ts. */
  readonly revision: number;
  readonly identity: Identity;
}

/** Who may do what: the one place where that is decided, for requests of the store and for all others. */
export interface AccessControl {
  /** Whether the caller may do all of this: there is an answer at once where the cluster has no users, and usually also where it
   * has. Rejects with a {@link StoreError} if they may not. */
  allow(needs: () => readonly Need[], options: CallOptions): Permit | Promise<Permit>;
}

/** A change of users and roles, as it is asked for: passwords are hashed before anything is proposed. */
export type UserOrder =
  | PasswordlessChange
  | { readonly kind: "enable" }
  /** Without a password the user is known by a certificate alone. */
  | { readonly kind: "addUser" | "changePassword"; readonly user: string; readonly password: string | undefined };

/** Users, their roles, and what the roles allow. */
export interface UserService {
  change(order: UserOrder, options?: CallOptions): Promise<{ readonly header: Header }>;
  /** The present rules, for who may see them. */
  rules(need: Need, options?: CallOptions): Promise<{ readonly header: Header; readonly rules: Rules }>;
  /** A token that says who its bearer is, for a while, to any node. */
  logIn(
    name: string,
    password: string,
    options?: CallOptions,
  ): Promise<{ readonly header: Header; readonly token: string }>;
}

/** Every call rejects only with a {@link StoreError}. */
export interface StoreService {
  readonly access: AccessControl;
  readonly users: UserService;
  /** The clock of all deadlines, and the timers. */
  readonly runtime: ServerRuntime;
  /** The one total for the memory that is held for clients. */
  readonly budget: MemoryBudget;
  /** The one write path. */
  readonly submitter: Submitter;

  /** Whether this node serves clients: not in the first moment after its start, and never if it is a witness or was removed. */
  readonly isReady: boolean;
  /** Whether this node has been without a leader for so long that it is probably cut off, and others have one. */
  readonly isCutOff: boolean;
  /**
   * For protocols, before they begin anything: resolves when this node serves clients. Rejects with "ErrUnhealthy" or
   * "ErrNotSupportedForLearner" if they have to ask another node.
   * @param needsState whether it is about keys, leases or users
   */
  ready(needsState: boolean, options?: CallOptions): Promise<void>;
  /** Whether this node was removed from the cluster. */
  readonly isRemoved: boolean;
  /** Calls somebody when this node was removed from the cluster: what lasts has to end. */
  whenRemoved(listener: () => void): void;

  range(request: RangeRequest, options?: RangeOptions): Promise<RangeResult & { readonly header: Header }>;
  /**
   * Like {@link range}, in pieces, for large results. All pieces are of the same revision, and `more` and `count` of
   * the last one are for the whole. A sorted result, or one limited by revision, comes in one piece.
   */
  rangeStream(request: RangeRequest, options?: RangeOptions): AsyncIterable<RangeResult & { readonly header: Header }>;
  put(request: PutRequest, options?: CallOptions): Promise<PutResult & { readonly header: Header }>;
  deleteRange(
    request: DeleteRangeRequest,
    options?: CallOptions,
  ): Promise<DeleteRangeResult & { readonly header: Header }>;
  txn(request: TxnRequest, options?: CallOptions): Promise<TxnResult & { readonly header: Header }>;
  /**
   * Compacts the history below `revision`, which itself stays readable. With `physical` it waits until the memory is
   * free.
   */
  compact(
    revision: number,
    options?: CallOptions & { readonly physical?: boolean },
  ): Promise<{ readonly header: Header }>;

  watch(options?: Pick<CallOptions, "caller">): WatchStream;

  leaseGrant(request: LeaseGrantRequest, options?: CallOptions): Promise<Lease & { readonly header: Header }>;
  /** Ends a lease and deletes its keys. */
  leaseRevoke(id: bigint, options?: CallOptions): Promise<{ readonly header: Header }>;
  /** Renews the lease for its whole time to live. The `ttl` of the result is 0 if there is no such lease. */
  leaseKeepAlive(id: bigint, options?: CallOptions): Promise<Lease & { readonly header: Header }>;
  leaseTimeToLive(
    id: bigint,
    options?: CallOptions & { readonly keys?: boolean },
  ): Promise<LeaseTimeToLive & { readonly header: Header }>;
  leases(options?: CallOptions): Promise<{ readonly header: Header; readonly leases: readonly bigint[] }>;

  status(): StoreStatus;
  /** Why nothing can be added now; undefined if there is room. Deleting and compacting make room. */
  spaceProblem(): StoreError | undefined;
  /** A hash of all keys and their history from the last compaction up to `revision`; 0 or omitted for the latest. */
  hash(revision?: number): Promise<StoreHash>;
}

export interface RangeOptions extends CallOptions {
  /** "linearizable" by default. */
  readonly freshness?: ReadFreshness | undefined;
}
