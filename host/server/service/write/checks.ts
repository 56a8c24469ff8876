/** Checks of a request that do not depend on the keys in the store. The limits are etcd's. */

import { StoreError } from "../../../kv/errors.js";
import { compareBytes } from "../../../kv/mvcc/key-order.js";
import type { DeleteRangeRequest, PutRequest, TxnOperation, TxnRequest } from "../../../kv/types.js";

/** The maximum number of comparisons, and of operations in a branch. Nested transactions get what is left. */
export const MAX_TXN_OPERATIONS = 128;
/** The maximum number of comparisons and operations in a transaction, nested ones included. */
const MAX_TXN_PARTS = 32_768;
/** The longest time to live, in seconds. */
export const MAX_TTL = 9_000_000_000;

export function checkKey(key: Uint8Array): void {
  if (key.length === 0) throw new StoreError("ErrEmptyKey", "a key has at least one byte");
}

export function checkPut({ ignoreLease, ignoreValue, key, lease = 0n, value }: PutRequest): void {
  checkKey(key);
  if (ignoreValue === true && value.length > 0) {
    throw new StoreError("ErrValueProvided", "there is a value, and the request says to keep the one that is there");
  }
  if (ignoreLease === true && lease !== 0n) {
    throw new StoreError("ErrLeaseProvided", "there is a lease, and the request says to keep the one that is there");
  }
}

/**
 * Validates a transaction. It yields after each key, because nested transactions may write many thousands.
 * @throws {StoreError} also if two operations would write the same key
 */
export function* checkTxn(txn: TxnRequest): Generator<undefined, void> {
  if (checkParts(txn, MAX_TXN_OPERATIONS) > MAX_TXN_PARTS) {
    throw new StoreError("ErrTooManyOps", `a transaction has more than ${MAX_TXN_PARTS} parts in all: divide it`);
  }
  for (const branch of [txn.success, txn.failure]) yield* checkWrites(branch);
}

/** @returns the number of comparisons and operations, with those of nested transactions */
function checkParts({ compare, failure, success }: TxnRequest, allowed: number): number {
  const length = Math.max(compare.length, success.length, failure.length);
  if (length > allowed) {
    const nested = allowed < MAX_TXN_OPERATIONS ? ", together with those of the transactions around it" : "";
    const problem = `a transaction has more than ${MAX_TXN_OPERATIONS} comparisons, or operations of a branch${nested}`;
    throw new StoreError("ErrTooManyOps", problem);
  }
  let parts = compare.length + success.length + failure.length;
  for (const { key } of compare) checkKey(key);
  for (const operation of [...success, ...failure]) {
    if (operation.kind === "txn") parts += checkParts(operation.request, allowed - length);
    else if (operation.kind === "put") checkPut(operation.request);
    else checkKey(operation.request.key);
  }
  return parts;
}

/** The keys that a branch writes, including nested transactions. */
interface Writes {
  readonly puts: Map<string, Uint8Array>;
  readonly deletions: DeleteRangeRequest[];
}

/** Checks that a branch writes each key only once: a watcher of the revision could not tell which value is the last. */
function* checkWrites(operations: readonly TxnOperation[]): Generator<undefined, Writes> {
  const all: Writes = { puts: new Map(), deletions: [] };
  for (const operation of operations) {
    if (operation.kind === "deleteRange") all.deletions.push(operation.request);
  }
  for (const operation of operations) {
    if (operation.kind !== "txn") continue;
    const { failure, success } = operation.request;
    const branches = [yield* checkWrites(success), yield* checkWrites(failure)];
    for (const [name, key] of branches.flatMap(({ puts }) => [...puts])) {
      refuseWritten(all, name, key);
      if (all.deletions.length > MAX_TXN_OPERATIONS) yield;
    }
    yield;
    for (const { deletions, puts } of branches) {
      for (const [name, key] of puts) all.puts.set(name, key);
      all.deletions.push(...deletions);
    }
  }
  for (const operation of operations) {
    if (operation.kind !== "put") continue;
    const { key } = operation.request;
    const name = nameOf(key);
    refuseWritten(all, name, key);
    all.puts.set(name, key);
    if (all.deletions.length > MAX_TXN_OPERATIONS) yield;
  }
  return all;
}

function refuseWritten({ deletions, puts }: Writes, name: string, key: Uint8Array): void {
  if (puts.has(name) || deletions.some((range) => isIn(key, range))) {
    throw new StoreError("ErrDuplicateKey", "a transaction writes a key twice");
  }
}

export function isIn(key: Uint8Array, { end, key: from }: DeleteRangeRequest): boolean {
  if (end === undefined) return compareBytes(key, from) === 0;
  const isBelowEnd = (end.length === 1 && end[0] === 0) || compareBytes(key, end) < 0;
  return compareBytes(key, from) >= 0 && isBelowEnd;
}

export function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1");
}
