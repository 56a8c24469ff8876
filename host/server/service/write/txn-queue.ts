/**
 * The order of this node's large transactions. The cost of a transaction is estimated from the applied keys (txn-cost.ts), so the keys of
 * writes in flight would escape it, multiplied by its ranges. Therefore:
 *
 *   | a transaction with | waits for the earlier ones with | and then                |
 *   | many ranges        | many ranges, or many puts       | catches up with the log |
 *   | many puts          | many ranges                     |                         |
 *
 * All others pass, unless those in flight cost too much together. Then they wait like transactions with many ranges. The memory for request
 * bodies does not bound that sum: a short request can visit many keys, or store a long value again (`ignoreValue`).
 */

import { StoreError } from "../../../kv/errors.js";
import type { TxnRequest } from "../../../kv/types.js";
import type { ServerRuntime } from "../../../port/runtime.js";
import type { CallLimits, StoreBackend } from "../backend.js";
import { countPuts, countRanges, MAX_VISITS } from "./txn-cost.js";

/** A transaction with at most this many ranges, and puts, is not queued for their number. */
const MAX_UNQUEUED = 16;
/** The most bytes that the writes in flight copy, besides the one that runs alone. */
const MAX_COPIED_BYTES = 16 << 20;

export interface QueuedTxn {
  readonly txn: TxnRequest;
  /** The bytes of the values that its puts keep. */
  readonly copiedBytes: number;
  /** The number of keys in its ranges. */
  readonly visits: number;
}

export class TxnQueue {
  /** Resolves when the last transaction with many ranges, and all before it, have ended. */
  #barrier: Promise<unknown> = Promise.resolve();
  /** The promises of the transactions with many puts that came after the barrier. */
  readonly #writes = new Set<Promise<unknown>>();
  /** The bytes that the writes in flight copy: at most {@link MAX_COPIED_BYTES}. */
  #copiedBytes = 0;
  /** The keys that the transactions in flight visit: at most {@link MAX_VISITS}. */
  #visits = 0;

  constructor(
    private readonly backend: Pick<StoreBackend, "read">,
    private readonly runtime: Pick<ServerRuntime, "after" | "now">,
  ) {}

  /**
   * @param write estimates the transaction, proposes it, and resolves when it is applied
   * @throws {StoreError} if the deadline passes in the queue
   */
  run<Result>(queued: QueuedTxn, limits: CallLimits, write: () => Promise<Result>): Promise<Result> {
    const { copiedBytes, txn, visits } = queued;
    const isTooMuch = this.#copiedBytes + copiedBytes > MAX_COPIED_BYTES || this.#visits + visits > MAX_VISITS;
    if (isTooMuch || countRanges(txn) > MAX_UNQUEUED) return this.#runAlone(limits, write);
    const result = this.#runConcurrently(txn, limits, write);
    if (copiedBytes === 0 && visits === 0) return result;
    this.#copiedBytes += copiedBytes;
    this.#visits += visits;
    return result.finally(() => {
      this.#copiedBytes -= copiedBytes;
      this.#visits -= visits;
    });
  }

  #runConcurrently<Result>(txn: TxnRequest, limits: CallLimits, write: () => Promise<Result>): Promise<Result> {
    if (countPuts(txn) <= MAX_UNQUEUED) return write();
    const result = this.#waitFor(this.#barrier, limits).then(write);
    const ended: Promise<void> = endOf(result).then(() => void this.#writes.delete(ended));
    this.#writes.add(ended);
    return result;
  }

  #runAlone<Result>(limits: CallLimits, write: () => Promise<Result>): Promise<Result> {
    const earlier = endOf(Promise.all([this.#barrier, ...this.#writes]));
    const result = this.#waitFor(earlier, limits)
      .then(() => this.backend.read("linearizable", limits))
      .then(write);
    this.#writes.clear();
    this.#barrier = earlier.then(() => endOf(result));
    return result;
  }

  #waitFor(earlier: Promise<unknown>, { deadline }: CallLimits): Promise<void> {
    const { runtime } = this;
    return new Promise((resolve, reject) => {
      const cancel = runtime.after(Math.max(0, deadline - runtime.now()), () =>
        reject(new StoreError("ErrTooManyRequests", "earlier large transactions are not done yet: try again later")),
      );
      void earlier.then(() => {
        cancel();
        resolve();
      });
    });
  }
}

/** Resolves when a promise settles, and keeps no result in memory. */
function endOf(promise: Promise<unknown>): Promise<void> {
  const ignore = () => undefined;
  return promise.then(ignore, ignore);
}
