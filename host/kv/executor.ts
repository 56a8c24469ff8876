/**
 * The executor applies requests (request.ts) to the keys and the leases. The effect depends only on the state, the request and log
 * time, so it is the same on all members. Only the node that must respond builds the results.
 */

import { changedAuthStore } from "./auth/auth-store.js";
import { StoreError } from "./errors.js";
import { eachExisting } from "./existing-keys.js";
import type { KeySpace } from "./key-space.js";
import { ENDED, type Leases } from "./leases.js";
import { copyOf } from "./mvcc/pooled-bytes.js";
import { MAX_RAISED_REVISION, MIN_RAISE } from "./mvcc/revisions.js";
import type { StoredKeyValue } from "./mvcc/stored-key-value.js";
import { RangeRead } from "./range-read.js";
import { type StoreRequest, WHOLE_LEASE_VERSION } from "./request.js";
import type {
  Compare,
  DeleteRangeRequest,
  DeleteRangeResult,
  Lease,
  PutRequest,
  PutResult,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from "./types.js";

/** Below cluster version 4: how many keys the end of a lease deletes at once. Further entries delete the rest. */
export const KEYS_PER_EXPIRY = 1000;
/** How many comparisons and operations of a transaction are one step. */
export const PARTS_PER_STEP = 200;
/** How many leases end in one step, and how many of their keys are deleted in one. */
const LEASES_PER_STEP = 16;
const LEASED_KEYS_PER_STEP = 100;
const MS_PER_SECOND = 1000;
/** The base of renewal numbers. It is above every log time, by which lower cluster versions numbered renewals. */
const FIRST_RENEWAL = 2 ** 52;

export type PendingOperation =
  /** A range read, which may be unfinished. To finish it, pin the history at its change before the next entry. */
  | { readonly kind: "range"; readonly range: RangeRead }
  | { readonly kind: "put"; readonly result: PutResult }
  | { readonly kind: "deleteRange"; readonly result: DeleteRangeResult }
  | { readonly kind: "txn"; readonly result: PendingTxn };

export interface PendingTxn {
  readonly succeeded: boolean;
  readonly results: readonly PendingOperation[];
}

/** The outcome of a request. */
export type StoreOutcome =
  | { readonly kind: "put"; readonly result: PutResult }
  | { readonly kind: "deleteRange"; readonly result: DeleteRangeResult }
  | { readonly kind: "txn"; readonly result: PendingTxn }
  | { readonly kind: "grant"; readonly result: Lease }
  /** The renewed leases, with their times to live. */
  | { readonly kind: "renew"; readonly result: readonly Lease[] }
  | { readonly kind: "compact" | "raise" | "revoke" | "expire" | "clusterVersion" | "rules" | "identify" }
  | { readonly kind: "error"; readonly error: StoreError };

/** The context in which a request is carried out. */
interface Moment {
  /** The number of the change that the request makes. */
  readonly revision: number;
  readonly index: number;
  /** Log time in ms. */
  readonly logTime: number;
  /** Whether this node must answer the request. */
  readonly wanted: boolean;
}

/** Which branch is taken, including those of nested transactions. */
interface Path {
  readonly succeeded: boolean;
  readonly inner: readonly (Path | undefined)[];
}

type LongRequest = StoreRequest & { readonly kind: "deleteRange" | "txn" | "revoke" | "expire" };

/** Work that yields after each step, and returns its result. Nothing else may change the keys until it ends. */
export type Steps<Result> = Generator<undefined, Result>;

export class Executor {
  readonly #space: KeySpace;
  readonly #leases: Leases;
  /** How many comparisons and operations of the present transaction are done, or keys of leases since the last pause. */
  #parts = 0;

  constructor(space: KeySpace) {
    this.#space = space;
    this.#leases = space.leases;
  }

  /** Carries out a request that is short. */
  run(asked: Exclude<StoreRequest, LongRequest>, context: Omit<Moment, "revision">): StoreOutcome {
    try {
      return this.#short(asked, this.#moment(context));
    } catch (error) {
      return errorOf(error);
    }
  }

  /** Carries out a request that may concern many keys. */
  *steps(asked: LongRequest, context: Omit<Moment, "revision">): Steps<StoreOutcome> {
    const moment = this.#moment(context);
    this.#parts = 0;
    try {
      switch (asked.kind) {
        case "deleteRange":
          return { kind: "deleteRange", result: yield* this.#deleteRange(asked.request, moment) };
        case "txn": {
          const path = yield* this.#decide(asked.request);
          this.#checkTxn(asked.request, path);
          return { kind: "txn", result: yield* this.#txn(asked.request, path, moment) };
        }
        case "revoke":
          if (this.#leases.living(asked.id) === undefined) throw noLease(asked.id);
          yield* this.#end([asked.id], moment);
          return { kind: "revoke" };
        case "expire": {
          const due = asked.leases.filter(({ id, renewal }) => this.#leases.get(id)?.renewal === renewal);
          yield* this.#end([...new Set(due.map(({ id }) => id))], moment);
          return { kind: "expire" };
        }
      }
    } catch (error) {
      return errorOf(error);
    }
  }

  #moment({ index, logTime, wanted }: Omit<Moment, "revision">): Moment {
    return { revision: this.#space.history.revision + 1, index, logTime, wanted };
  }

  #short(asked: Exclude<StoreRequest, LongRequest>, moment: Moment): StoreOutcome {
    switch (asked.kind) {
      case "put":
        // If a request has two problems, the one that etcd reports is reported, here and in a transaction.
        this.#checkLease(asked.request);
        this.#checkKept(asked.request);
        return { kind: "put", result: this.#put(asked.request, moment) };
      case "compact":
        this.#compact(asked.revision);
        return { kind: "compact" };
      case "raise":
        this.#raise(asked.revision);
        return { kind: "raise" };
      case "grant":
        return { kind: "grant", result: this.#grant(asked, moment) };
      case "renew":
        return { kind: "renew", result: this.#renew(asked.ids, moment) };
      case "clusterVersion":
        // A stored entry starts the revisions whatever its version.
        this.#space.raise(Math.max(1, asked.version));
        return { kind: "clusterVersion" };
      case "rules":
        this.#space.authStore = changedAuthStore(this.#space.authStore, asked.change);
        return { kind: "rules" };
      case "identify":
        if (this.#space.identity === asked.replaces) this.#space.identity = asked.identity;
        return { kind: "identify" };
    }
  }

  #checkLease({ lease = 0n }: PutRequest): void {
    if (lease !== 0n && this.#leases.living(lease) === undefined) throw noLease(lease);
  }

  #checkKept({ ignoreLease, ignoreValue, key }: PutRequest): void {
    const mustExist = ignoreLease === true || ignoreValue === true;
    if (mustExist && this.#space.history.find(key) === 0) {
      throw new StoreError("ErrKeyNotFound", "the key does not exist, so that it has no value or lease to keep");
    }
  }

  #put(request: PutRequest, { index, revision, wanted }: Moment): PutResult {
    const { history } = this.#space;
    const { ignoreLease, ignoreValue, key } = request;
    const wantsOld = (wanted && request.prevKv === true) || ignoreLease === true || ignoreValue === true;
    const before = wantsOld ? history.find(key) : 0;
    const prevKv = wanted && request.prevKv === true && before !== 0 ? this.#space.keyValue(before) : undefined;
    const lease = ignoreLease === true ? history.log.lease(before) : (request.lease ?? 0n);
    const value = ignoreValue === true ? history.log.peekValue(before) : request.value;
    this.#space.put({ key, value, lease, revision, index });
    return { prevKv };
  }

  *#deleteRange(request: DeleteRangeRequest, moment: Moment): Steps<DeleteRangeResult> {
    const { history } = this.#space;
    const wantsOld = moment.wanted && request.prevKv === true;
    const prevKvs: StoredKeyValue[] = [];
    let deleted = 0;
    yield* eachExisting(history, request, (found) => {
      if (wantsOld) for (const address of found) prevKvs.push(this.#space.keyValue(address));
      for (const address of found) this.#space.delete({ ...moment, key: history.log.peekKey(address) });
      deleted += found.length;
      return true;
    });
    return { deleted, prevKvs };
  }

  /** Evaluates a transaction's comparisons, nested ones included, before anything changes. */
  *#decide({ compare, failure, success }: TxnRequest): Steps<Path> {
    let succeeded = true;
    for (let at = 0; at < compare.length && succeeded; at++) succeeded = yield* this.#holds(compare[at] as Compare);
    const inner: (Path | undefined)[] = [];
    for (const one of succeeded ? success : failure) {
      inner.push(one.kind === "txn" ? yield* this.#decide(one.request) : undefined);
    }
    return { succeeded, inner };
  }

  #endsStep(): boolean {
    return ++this.#parts % PARTS_PER_STEP === 0;
  }

  /** Checks all operations of the chosen branches first, so that none is carried out if one is impossible. */
  #checkTxn(request: TxnRequest, path: Path): void {
    eachOperation(request, path, (operation) => {
      if (operation.kind !== "put") return;
      this.#checkKept(operation.request);
      this.#checkLease(operation.request);
    });
    eachOperation(request, path, (operation) => {
      if (operation.kind === "range") checkRevision(this.#space, operation.request);
    });
  }

  *#txn(request: TxnRequest, { inner, succeeded }: Path, moment: Moment): Steps<PendingTxn> {
    const results: PendingOperation[] = [];
    for (const [at, operation] of (succeeded ? request.success : request.failure).entries()) {
      const path = inner[at];
      if (this.#endsStep()) yield;
      if (operation.kind === "put") results.push({ kind: "put", result: this.#put(operation.request, moment) });
      else if (operation.kind === "deleteRange") {
        results.push({ kind: "deleteRange", result: yield* this.#deleteRange(operation.request, moment) });
      } else if (operation.kind === "txn" && path !== undefined) {
        results.push({ kind: "txn", result: yield* this.#txn(operation.request, path, moment) });
      } else if (operation.kind === "range" && moment.wanted) {
        results.push({ kind: "range", range: yield* this.#range(operation.request, moment) });
      }
    }
    return { succeeded, results };
  }

  /** Reads a range in a transaction. It sees the transaction's earlier writes, but not its later ones. */
  *#range(asked: RangeRequest, moment: Moment): Steps<RangeRead> {
    const { history } = this.#space;
    const { end, key, revision = 0 } = asked;
    // The bytes of a request are released once it has been carried out.
    const request = { ...asked, key: copyOf(key), end: end === undefined ? undefined : copyOf(end) };
    const change = revision > 0 ? Math.min(this.#space.change(revision), history.latest) : history.latest;
    const read = new RangeRead(this.#space, request, change);
    // The rest of a long one is read after the transaction, unless that could have changed it.
    const mayWait = change < moment.revision;
    while (read.step() && !mayWait) yield;
    return read;
  }

  *#holds(compare: Compare): Steps<boolean> {
    let isFound = false;
    let holds = true;
    if (this.#endsStep()) yield;
    yield* eachExisting(this.#space.history, compare, (found) => {
      isFound ||= found.length > 0;
      holds = found.every((address) => compares(this.#space.keyValue(address), compare));
      return holds;
    });
    if (!holds) return false;
    return isFound || (compare.target !== "value" && compares(ABSENT, compare));
  }

  #compact(revision: number): void {
    const { compacted, revision: latest } = this.#space;
    if (revision <= compacted) throw compactedError(compacted);
    if (revision > latest) throw futureError(revision, latest);
    this.#space.compact(revision);
  }

  #raise(asked: number): void {
    const revision = Math.max(asked, this.#space.revision + MIN_RAISE);
    if (revision > MAX_RAISED_REVISION)
      throw new StoreError("ErrFutureRev", `the revision cannot be raised above ${MAX_RAISED_REVISION}`);
    this.#space.skipTo(revision);
  }

  #grant({ id, ttl }: StoreRequest & { readonly kind: "grant" }, moment: Moment): Lease {
    if (this.#leases.get(id) !== undefined) throw new StoreError("ErrLeaseExist", `there is a lease ${id} already`);
    this.#leases.set({ id, ttl, renewal: this.#renewal(ttl, moment) });
    return { id, ttl };
  }

  #renew(ids: readonly bigint[], moment: Moment): Lease[] {
    const renewed: Lease[] = [];
    for (const id of ids) {
      const lease = this.#leases.living(id);
      if (lease === undefined) continue;
      this.#leases.set({ ...lease, renewal: this.#renewal(lease.ttl, moment) });
      renewed.push({ id, ttl: lease.ttl });
    }
    return renewed;
  }

  /** The number of a grant or renewal. Two entries may have the same log time, but never the same index. */
  #renewal(ttl: number, { index, logTime }: Moment): number {
    return this.#space.clusterVersion >= WHOLE_LEASE_VERSION ? FIRST_RENEWAL + index : logTime + ttl * MS_PER_SECOND;
  }

  /**
   * Ends leases and deletes their keys. The leases go in the last step, when the deletions become visible: a backup that is taken in a
   * pause must not have keys without their lease.
   */
  *#end(ids: readonly bigint[], moment: Moment): Steps<void> {
    for (const [at, id] of ids.entries()) {
      if (at > 0 && at % LEASES_PER_STEP === 0) yield;
      yield* this.#deleteKeysOf(id, moment);
    }
    for (const id of ids) {
      const lease = this.#leases.get(id);
      if (lease !== undefined && this.#leases.countKeys(id) > 0) this.#leases.set({ ...lease, renewal: ENDED });
      else this.#leases.remove(id);
    }
  }

  *#deleteKeysOf(id: bigint, moment: Moment): Steps<void> {
    const maxKeys = this.#space.clusterVersion >= WHOLE_LEASE_VERSION ? Number.POSITIVE_INFINITY : KEYS_PER_EXPIRY;
    for (let left = maxKeys; left > 0; left -= LEASED_KEYS_PER_STEP) {
      const deleted = this.#space.deleteKeysOf(id, Math.min(left, LEASED_KEYS_PER_STEP), moment);
      this.#parts += deleted;
      if (this.#parts >= LEASED_KEYS_PER_STEP) {
        this.#parts = 0;
        yield;
      }
      if (deleted < LEASED_KEYS_PER_STEP) break;
    }
  }
}

/** Whether a request is one for {@link Executor.steps}. */
export function isLongRequest(asked: StoreRequest): asked is LongRequest {
  const { kind } = asked;
  return kind === "deleteRange" || kind === "txn" || kind === "revoke" || kind === "expire";
}

/** Whether a request may need its bytes after a pause. */
export function mayPause(asked: StoreRequest): boolean {
  if (asked.kind === "deleteRange") return asked.request.end !== undefined;
  return asked.kind === "txn" && (hasRange(asked.request) || partsOf(asked.request) >= PARTS_PER_STEP);
}

/** How many comparisons and operations a transaction has, including those of nested transactions. */
export function partsOf({ compare, failure, success }: TxnRequest): number {
  let count = compare.length + success.length + failure.length;
  for (const one of success) if (one.kind === "txn") count += partsOf(one.request);
  for (const one of failure) if (one.kind === "txn") count += partsOf(one.request);
  return count;
}

function hasRange({ compare, failure, success }: TxnRequest): boolean {
  const isLong = (one: TxnOperation) =>
    one.kind === "txn" ? hasRange(one.request) : one.kind !== "put" && one.request.end !== undefined;
  return compare.some(({ end }) => end !== undefined) || success.some(isLong) || failure.some(isLong);
}

function errorOf(error: unknown): StoreOutcome {
  if (error instanceof StoreError) return { kind: "error", error };
  throw error;
}

/** Visits the operations that a transaction carries out, including those of nested transactions. */
function eachOperation(
  request: TxnRequest,
  { inner, succeeded }: Path,
  visit: (operation: TxnOperation) => void,
): void {
  for (const [at, operation] of (succeeded ? request.success : request.failure).entries()) {
    const path = inner[at];
    visit(operation);
    if (operation.kind === "txn" && path !== undefined) eachOperation(operation.request, path, visit);
  }
}

/** The fields that a comparison reads. */
type Compared = Omit<StoredKeyValue, "key" | "value" | "dataBytes" | "peekKey">;

const ABSENT: Compared = {
  peekValue: () => new Uint8Array(0),
  createRevision: 0,
  modRevision: 0,
  version: 0,
  lease: 0n,
};

function compares(kv: Compared, compare: Compare): boolean {
  const order = orderOf(kv, compare);
  switch (compare.result) {
    case "equal":
      return order === 0;
    case "notEqual":
      return order !== 0;
    case "greater":
      return order > 0;
    case "less":
      return order < 0;
  }
}

/** Compares a key's field with the comparison's operand: below 0 if the field is less. */
function orderOf(kv: Compared, compare: Compare): number {
  switch (compare.target) {
    case "value":
      return Buffer.compare(kv.peekValue(), compare.operand);
    case "lease":
      return kv.lease < compare.operand ? -1 : Number(kv.lease > compare.operand);
    case "version":
      return kv.version - compare.operand;
    case "create":
      return kv.createRevision - compare.operand;
    case "mod":
      return kv.modRevision - compare.operand;
  }
}

/** @throws {StoreError} if the revision of a read does not exist */
export function checkRevision({ compacted, revision }: KeySpace, request: RangeRequest): void {
  const asked = request.revision ?? 0;
  if (asked > revision) throw futureError(asked, revision);
  if (asked > 0 && asked < compacted) throw compactedError(compacted);
}

function compactedError(compacted: number): StoreError {
  return new StoreError("ErrCompacted", `revisions before ${compacted} are no longer stored: read a later one`);
}

function futureError(asked: number, latest: number): StoreError {
  return new StoreError("ErrFutureRev", `there is no revision ${asked} yet: the latest is ${latest}`);
}

function noLease(id: bigint): StoreError {
  return new StoreError("ErrLeaseNotFound", `there is no lease ${id}, or no more`);
}
