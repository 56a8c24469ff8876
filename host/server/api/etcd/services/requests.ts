/** The translation of etcd's key requests into those of the store's service. */

import { StoreError } from "../../../../kv/errors.js";
import type {
  Compare,
  DeleteRangeRequest,
  KeyRange,
  PutRequest,
  RangeRequest,
  SortTarget,
  TxnOperation,
  TxnRequest,
} from "../../../../kv/types.js";
import {
  CompareResult,
  CompareTarget,
  type Compare as EtcdCompare,
  type DeleteRangeRequest as EtcdDeleteRange,
  type PutRequest as EtcdPut,
  type RangeRequest as EtcdRange,
  type TxnRequest as EtcdTxn,
  type RequestOp,
  SortOrder,
} from "../messages.js";

const SORT_TARGETS: readonly SortTarget[] = ["key", "version", "create", "mod", "value"];
const SORT_ORDERS = [SortOrder.NONE, SortOrder.ASCEND, SortOrder.DESCEND];
const KEY_TARGET = 0;

const MAX_SAFE = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * A 64-bit integer as a number, clamped to ±(2^53 - 1). Revisions, versions, counts and TTLs stay below that, so the
 * result compares with each of them exactly as the integer does.
 */
export function saturate(value: bigint): number {
  return Number(value > MAX_SAFE ? MAX_SAFE : value < -MAX_SAFE ? -MAX_SAFE : value);
}

/** A revision or a limit, where negative values mean the same as 0. */
export function nonNegative(value: bigint): number {
  return Math.max(0, saturate(value));
}

export function keyRange(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  return { key, end: endOf(rangeEnd) };
}

function endOf(rangeEnd: Uint8Array): Uint8Array | undefined {
  return rangeEnd.length === 0 ? undefined : rangeEnd;
}

// Requests are written property by property: with a spread among the properties, making one takes 12 us.

/** @throws {StoreError} */
export function toRange(range: EtcdRange): RangeRequest {
  // No key is below a negative maximum. The store has no negative bounds, so it gets a minimum that no key reaches.
  const isEmpty = range.maxModRevision < 0n || range.maxCreateRevision < 0n;
  return {
    key: range.key,
    end: endOf(range.rangeEnd),
    sort: toSort(range),
    revision: nonNegative(range.revision),
    limit: nonNegative(range.limit),
    countOnly: range.countOnly,
    keysOnly: range.keysOnly,
    minModRevision: isEmpty ? Number.MAX_SAFE_INTEGER : nonNegative(range.minModRevision),
    maxModRevision: nonNegative(range.maxModRevision),
    minCreateRevision: nonNegative(range.minCreateRevision),
    maxCreateRevision: nonNegative(range.maxCreateRevision),
  };
}

/** Converts etcd's sort options. Keys are in ascending order anyway; another target without an order ascends too. */
function toSort({ sortOrder, sortTarget }: EtcdRange): RangeRequest["sort"] {
  const target = SORT_TARGETS[sortTarget];
  if (target === undefined || !SORT_ORDERS.includes(sortOrder)) {
    throw new StoreError("ErrInvalidSortOption", "there is no such order");
  }
  if (sortTarget === KEY_TARGET && sortOrder !== SortOrder.DESCEND) return undefined;
  return { target, descending: sortOrder === SortOrder.DESCEND };
}

export function toPut({ ignoreLease, ignoreValue, key, lease, prevKv, value }: EtcdPut): PutRequest {
  return { key, value, lease, prevKv, ignoreValue, ignoreLease };
}

export function toDeleteRange({ key, prevKv, rangeEnd }: EtcdDeleteRange): DeleteRangeRequest {
  return { key, end: endOf(rangeEnd), prevKv };
}

/** @throws {StoreError} */
export function toTxn({ compare, failure, success }: EtcdTxn): TxnRequest {
  return { compare: compare.map(toCompare), success: success.map(toOperation), failure: failure.map(toOperation) };
}

function toOperation({ request }: RequestOp): TxnOperation {
  if (request.case === "requestRange") return { kind: "range", request: toRange(request.value) };
  if (request.case === "requestPut") return { kind: "put", request: toPut(request.value) };
  if (request.case === "requestDeleteRange") return { kind: "deleteRange", request: toDeleteRange(request.value) };
  if (request.case === "requestTxn") return { kind: "txn", request: toTxn(request.value) };
  // As etcd says it of an operation that is none.
  throw new StoreError("ErrKeyNotFound", "an operation of the transaction is empty");
}

const RESULTS: Readonly<Record<number, Compare["result"]>> = {
  [CompareResult.EQUAL]: "equal",
  [CompareResult.GREATER]: "greater",
  [CompareResult.LESS]: "less",
  [CompareResult.NOT_EQUAL]: "notEqual",
};

function toCompare(compare: EtcdCompare): Compare {
  const { key, target, targetUnion: given } = compare;
  // An operand that is given for another target counts as missing.
  const integer = (name: "version" | "createRevision" | "modRevision" | "lease") =>
    given.case === name ? given.value : 0n;
  const end = endOf(compare.rangeEnd);
  const result = RESULTS[compare.result];
  if (result === undefined) throw new StoreError("ErrInvalidSortOption", "there is no such comparison");
  switch (target) {
    case CompareTarget.VERSION:
      return { key, end, result, target: "version", operand: saturate(integer("version")) };
    case CompareTarget.CREATE:
      return { key, end, result, target: "create", operand: saturate(integer("createRevision")) };
    case CompareTarget.MOD:
      return { key, end, result, target: "mod", operand: saturate(integer("modRevision")) };
    case CompareTarget.VALUE:
      return { key, end, result, target: "value", operand: given.case === "value" ? given.value : new Uint8Array(0) };
    case CompareTarget.LEASE:
      return { key, end, result, target: "lease", operand: integer("lease") };
    default:
      throw new StoreError("ErrInvalidSortOption", "there is nothing of this kind to compare");
  }
}
