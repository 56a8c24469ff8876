/**
 * The bound on the work of one transaction. A committed entry is applied by every member, also after each restart, and all later
 * entries wait for it. So its cost is estimated from the present keys before it is proposed.
 */

import { StoreError } from "../../../kv/errors.js";
import { endOf } from "../../../kv/key-range.js";
import type { KeySpace } from "../../../kv/key-space.js";
import type { KeyHistory } from "../../../kv/mvcc/key-history.js";
import { type Address, HEADER_BYTES } from "../../../kv/mvcc/record-log.js";
import { type ScanStep, scanStep } from "../../../kv/mvcc/scan-step.js";
import { needsAll } from "../../../kv/range-read.js";
import type { Compare, KeyRange, PutRequest, RangeRequest, TxnOperation, TxnRequest } from "../../../kv/types.js";
import { isIn, nameOf } from "./checks.js";

/** How many keys a transaction may visit, besides each key of the store twice. */
export const MAX_VISITS = 10_000_000;
/** How many keys a transaction may return or sort, besides each key of the store once. */
const MAX_RESULTS = 1_000_000;
/** How many bytes a transaction may return or sort, besides the whole store once. It can read one value many times. */
const MAX_RESULT_BYTES = 256 << 20;
/** How many bytes of values a transaction may compare, besides the whole store twice. */
const MAX_COMPARED_BYTES = 2 ** 32;
const KEYS_PER_STEP = 1000;

/**
 * Estimates a transaction's cost, and yields between the steps.
 * @throws {StoreError} if the transaction may take too long
 */
export function* checkCost(txn: TxnRequest, space: KeySpace, allowedVisits = MAX_VISITS): Generator<undefined, void> {
  yield* checkVisits(txn, space.history, allowedVisits);
  yield* checkResultBytes(txn, space);
}

/** At most how many ranges a transaction visits. */
export function countRanges(txn: TxnRequest): number {
  return costOf(txn, () => 1);
}

/** At most how many keys a transaction puts. */
export function countPuts(txn: TxnRequest): number {
  return dearer(txn, ({ kind }) => Number(kind === "put"));
}

/** At most how many of the present keys a transaction's ranges compare, delete, return or sort. */
export function countVisits(txn: TxnRequest, history: KeyHistory): number {
  return costOf(txn, (range, read) => {
    const keys = () => history.count(range.key, endOf(range));
    return read === undefined ? keys() : resultsOf(read, keys);
  });
}

/**
 * How many bytes a transaction stores again, for the puts that keep their values.
 * @param missingBytes the estimate for a key that does not exist
 */
export function countCopiedBytes(txn: TxnRequest, history: KeyHistory, missingBytes = 0): number {
  return dearer(txn, (operation) => {
    if (operation.kind !== "put" || operation.request.ignoreValue !== true) return 0;
    const address = history.find(operation.request.key);
    return address === 0 ? missingBytes : history.log.dataBytes(address);
  });
}

function* checkVisits(txn: TxnRequest, history: KeyHistory, allowedVisits: number): Generator<undefined, void> {
  const ranges = countRanges(txn);
  if (ranges === 0) return;
  const maxVisits = allowedVisits + 2 * history.size;
  const maxResults = MAX_RESULTS + history.size;
  // Each range may also cover all keys that the transaction puts.
  const puts = countPuts(txn);
  const keysIn = (range: KeyRange) => history.count(range.key, endOf(range)) + puts;
  const visits = costOf(txn, keysIn);
  if (visits > maxVisits) throw tooCostly(`visit more than ${maxVisits} keys`);
  if (costOf(txn, (range, read) => resultsOf(read, () => keysIn(range))) > maxResults) {
    throw tooCostly(`return more than ${maxResults} keys`);
  }
  const comparedBytes = (range: KeyRange | Compare) =>
    "target" in range && range.target === "value"
      ? Math.min(keysIn(range) * range.operand.length, history.log.live)
      : 0;
  const maxCompared = MAX_COMPARED_BYTES + 2 * history.log.live;
  if (costOf(txn, comparedBytes) > maxCompared) throw tooCostly(`compare more than ${maxCompared} bytes`);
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

function* checkResultBytes(txn: TxnRequest, space: KeySpace): Generator<undefined, void> {
  const reads = dearer(txn, (operation) => Number(operation.kind === "range"));
  if (reads <= 1) return;
  const puts = putsOf(txn);
  const putBytes = sum(puts, bytesOf);
  const maxBytes = MAX_RESULT_BYTES + space.history.log.live;
  if (reads * (space.history.log.live + putBytes) <= maxBytes) return;
  // A read may also return what the transaction has put.
  const written = new Map<string, number>();
  for (const put of puts) written.set(nameOf(put.key), Math.max(bytesOf(put), written.get(nameOf(put.key)) ?? 0));
  const bytes = new Map<TxnOperation, number>();
  for (const operation of operationsOf(txn)) {
    if (operation.kind !== "range" || operation.request.countOnly === true) continue;
    const { end, key } = operation.request;
    const own =
      end === undefined
        ? (written.get(nameOf(key)) ?? 0)
        : sum(puts, (put) => (isIn(put.key, operation.request) ? bytesOf(put) : 0));
    bytes.set(operation, own + (yield* storedBytes(space, operation.request)));
    yield;
  }
  if (dearer(txn, (operation) => bytes.get(operation) ?? 0) > maxBytes) {
    throw tooCostly(`return more than ${maxBytes} bytes`);
  }
}

/** @returns at most how many bytes of the store a read returns or sorts */
function* storedBytes(space: KeySpace, read: RangeRequest): Generator<undefined, number> {
  const { history } = space;
  const { keysOnly, limit = 0, revision = 0, sort } = read;
  // Such a read fails.
  if (revision > 0 && revision < space.compacted) return 0;
  const change = revision > 0 ? Math.min(space.change(revision), history.revision) : history.revision;
  const sortsValues = sort?.target === "value";
  const sizeOf = (address: Address) =>
    keysOnly === true && !sortsValues ? history.log.peekKey(address).length : history.log.dataBytes(address);
  const maxKeys = limit > 0 && !sortsValues ? limit : Number.POSITIVE_INFINITY;
  const pin = history.pin(change);
  const end = endOf(read);
  let [keys, total, longest] = [0, 0, 0];
  let from: Uint8Array | undefined = read.key;
  while (from !== undefined && (keys < maxKeys || needsAll(read))) {
    const step = Math.min(KEYS_PER_STEP, needsAll(read) ? KEYS_PER_STEP : maxKeys - keys);
    const { found, next }: ScanStep = scanStep(history, { from, end }, change, step);
    keys += found.length;
    for (const size of found.map(sizeOf)) [total, longest] = [total + size, Math.max(longest, size)];
    from = next;
    if (from !== undefined) yield;
  }
  pin.end();
  return keys <= maxKeys ? total : Math.min(total, maxKeys * longest);
}

/** The cost of one range of a transaction. `read` is the request if it is a read. */
type RangeCost = (range: KeyRange, read: RangeRequest | undefined) => number;

/** The cost of the comparisons and of the more expensive branch. A single key costs nothing. */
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

/** The sum over the operations of the more expensive branch, with those of nested transactions. */
function dearer({ failure, success }: TxnRequest, cost: (operation: TxnOperation) => number): number {
  const count = (one: TxnOperation) => (one.kind === "txn" ? dearer(one.request, cost) : cost(one));
  return Math.max(sum(success, count), sum(failure, count));
}

/** The operations of both branches, with those of nested transactions. */
function operationsOf({ failure, success }: TxnRequest): TxnOperation[] {
  return [...success, ...failure].flatMap((one) => (one.kind === "txn" ? operationsOf(one.request) : one));
}

function putsOf(txn: TxnRequest): PutRequest[] {
  return operationsOf(txn).flatMap((one) => (one.kind === "put" ? one.request : []));
}

function bytesOf({ key, value }: PutRequest): number {
  return key.length + value.length;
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
