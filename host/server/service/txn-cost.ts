/**
 * The bound on the work of one transaction. A committed entry is applied by every member, also after each restart, and all later
 * entries wait for it. So its cost is estimated from the present keys before it is proposed.
 */

import { StoreError } from "../../kv/errors.js";
import { endOf } from "../../kv/key-range.js";
import type { KeyHistory } from "../../kv/mvcc/key-history.js";
import { HEADER_BYTES } from "../../kv/mvcc/record-log.js";
import { scanStep } from "../../kv/mvcc/scan-step.js";
import type { KeyRange, RangeRequest, TxnOperation, TxnRequest } from "../../kv/types.js";

/** How many keys a transaction may visit, besides each key of the store twice. */
const MAX_VISITS = 10_000_000;
/** How many keys it may return or sort, besides each key of the store once. */
const MAX_RESULTS = 1_000_000;
const KEYS_PER_STEP = 1000;

/** Pauses between its steps. @throws {StoreError} if the transaction may take too long */
export function* checkCost(
  txn: TxnRequest,
  history: KeyHistory,
  allowedVisits = MAX_VISITS,
): Generator<undefined, void> {
  const ranges = costOf(txn, () => 1);
  if (ranges === 0) return;
  const maxVisits = allowedVisits + 2 * history.size;
  const maxResults = MAX_RESULTS + history.size;
  // Each range may also cover all keys that the transaction puts.
  const puts = putsOf(txn);
  const keysIn = (range: KeyRange) => history.count(range.key, endOf(range)) + puts;
  const visits = costOf(txn, keysIn);
  if (visits > maxVisits) throw tooCostly(`visit more than ${maxVisits} keys`);
  if (costOf(txn, (range, read) => resultsOf(read, () => keysIn(range))) > maxResults) {
    throw tooCostly(`return more than ${maxResults} keys`);
  }
  // A scan also passes the tombstones that are not compacted yet. The index does not count those, but each is a record of the history.
  if (visits + (ranges * history.olderBytes) / HEADER_BYTES <= maxVisits) return;
  const scanned = new Map<KeyRange, number>();
  for (const range of rangesOf(txn)) {
    scanned.set(range, yield* scan(history, range));
    if (scanned.size % 16 === 0 && costOf(txn, (one) => scanned.get(one) ?? 0) > maxVisits) break;
  }
  if (costOf(txn, (range) => (scanned.get(range) ?? 0) + puts) > maxVisits) {
    throw tooCostly(`visit more than ${maxVisits} keys, with deleted ones that are not compacted`);
  }
}

/** The cost of one range of a transaction. `read` is the request if it is a read. */
type RangeCost = (range: KeyRange, read: RangeRequest | undefined) => number;

/** The cost of the comparisons and of the dearer branch. A single key costs nothing. */
function costOf({ compare, failure, success }: TxnRequest, cost: RangeCost): number {
  const ofOperation = (operation: TxnOperation): number => {
    if (operation.kind === "txn") return costOf(operation.request, cost);
    if (operation.kind === "put" || operation.request.end === undefined) return 0;
    return cost(operation.request, operation.kind === "range" ? operation.request : undefined);
  };
  const compared = sum(compare, (one) => (one.end === undefined ? 0 : cost(one, undefined)));
  return compared + Math.max(sum(success, ofOperation), sum(failure, ofOperation));
}

function rangesOf(txn: TxnRequest): KeyRange[] {
  const ranges: KeyRange[] = [];
  costOf(txn, (range) => ranges.push(range));
  return ranges;
}

function putsOf({ failure, success }: TxnRequest): number {
  const count = (one: TxnOperation) => (one.kind === "txn" ? putsOf(one.request) : Number(one.kind === "put"));
  return Math.max(sum(success, count), sum(failure, count));
}

function resultsOf(read: RangeRequest | undefined, keys: () => number): number {
  if (read === undefined || read.countOnly === true) return 0;
  const { limit = 0, sort } = read;
  return limit > 0 && sort === undefined ? Math.min(limit, keys()) : keys();
}

/** @returns about how many keys and tombstones a range has */
function* scan(history: KeyHistory, range: KeyRange): Generator<undefined, number> {
  const end = endOf(range);
  let count = 0;
  for (let from = range.key; ; count += KEYS_PER_STEP) {
    const { found, next } = scanStep(history, { from, end }, history.revision, KEYS_PER_STEP);
    yield;
    if (next === undefined) return count + found.length;
    from = next;
  }
}

function sum<Item>(items: readonly Item[], count: (item: Item) => number): number {
  return items.reduce((total, item) => total + count(item), 0);
}

function tooCostly(what: string): StoreError {
  return new StoreError("ErrTooManyOps", `a transaction would ${what}: divide it, or name smaller ranges`);
}
