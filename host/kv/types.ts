/**
 * The requests and results of the store: ordered keys with revisions and leases, with the same meaning as in etcd's v3 API.
 *
 * Keys and values are bytes. Results must not be modified, and may be kept.
 *
 * Revisions, versions and log indexes are numbers, and stay below 2^48. So a 64-bit operand that is saturated to 2^53 compares exactly.
 * Leases are bigint, because clients choose their ids from all 63 bits.
 */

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

export interface Lease {
  readonly id: bigint;
  /** Seconds until the lease ends unless it is renewed. */
  readonly ttl: number;
}
