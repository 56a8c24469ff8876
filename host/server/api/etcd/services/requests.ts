/** Requests for keys, from etcd's form to the service's. */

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
const SORT_ORDERS: readonly number[] = Object.values(SortOrder);
const KEY_TARGET = 0;

export function keyRange(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  return { key, end: endOf(rangeEnd) };
}

function endOf(rangeEnd: Uint8Array): Uint8Array | undefined {
  return rangeEnd.length === 0 ? undefined : rangeEnd;
}

// Requests are written property by property: with a spread among the properties, making one takes 12 us.

/** @throws {StoreError} */
export function toRange(range: EtcdRange): RangeRequest {
  return {
    key: range.key,
    end: endOf(range.rangeEnd),
    sort: toSort(range),
    // Below 0 they mean what 0 means.
    revision: Math.max(0, range.revision),
    limit: Math.max(0, range.limit),
    countOnly: range.countOnly,
    keysOnly: range.keysOnly,
    minModRevision: Math.max(0, range.minModRevision),
    maxModRevision: Math.max(0, range.maxModRevision),
    minCreateRevision: Math.max(0, range.minCreateRevision),
    maxCreateRevision: Math.max(0, range.maxCreateRevision),
  };
}

/** Keys come in ascending order anyway; other targets are sorted by also if no order is given. */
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

function toOperation({ requestDeleteRange, requestPut, requestRange, requestTxn }: RequestOp): TxnOperation {
  if (requestRange !== undefined) return { kind: "range", request: toRange(requestRange) };
  if (requestPut !== undefined) return { kind: "put", request: toPut(requestPut) };
  if (requestDeleteRange !== undefined) return { kind: "deleteRange", request: toDeleteRange(requestDeleteRange) };
  if (requestTxn !== undefined) return { kind: "txn", request: toTxn(requestTxn) };
  // As etcd says it of an operation that is none.
  throw new StoreError("ErrEmptyKey", "an operation of the transaction is empty");
}

const RESULTS: Readonly<Record<number, Compare["result"]>> = {
  [CompareResult.EQUAL]: "equal",
  [CompareResult.GREATER]: "greater",
  [CompareResult.LESS]: "less",
  [CompareResult.NOT_EQUAL]: "notEqual",
};

function toCompare(compare: EtcdCompare): Compare {
  const { createRevision = 0, key, lease = 0n, modRevision = 0, target, value, version = 0 } = compare;
  const end = endOf(compare.rangeEnd);
  const result = RESULTS[compare.result];
  if (result === undefined) throw new StoreError("ErrInvalidSortOption", "there is no such comparison");
  switch (target) {
    case CompareTarget.VERSION:
      return { key, end, result, target: "version", operand: version };
    case CompareTarget.CREATE:
      return { key, end, result, target: "create", operand: createRevision };
    case CompareTarget.MOD:
      return { key, end, result, target: "mod", operand: modRevision };
    case CompareTarget.VALUE:
      return { key, end, result, target: "value", operand: value ?? new Uint8Array(0) };
    case CompareTarget.LEASE:
      return { key, end, result, target: "lease", operand: lease };
    default:
      throw new StoreError("ErrInvalidSortOption", "there is nothing of this kind to compare");
  }
}
