/** The reader of long ranges: it works in time slices, pins the revision that it reads, and reserves the memory for the result. */

import { type MemoryBudget, Reservation } from "../../base/memory-budget.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import type { PendingTxn } from "../../kv/executor.js";
import type { KeySpace } from "../../kv/key-space.js";
import type { HistoryPin } from "../../kv/mvcc/key-history.js";
import type { RangeRead } from "../../kv/range-read.js";
import type { TxnOperationResult, TxnResult } from "../../kv/types.js";
import { memoryBusy } from "./limits.js";

/** Bytes of memory for a key in a result. Its key and value stay in the store. */
export const RESULT_KEY_BYTES = 64;

export class RangeReader {
  constructor(
    private readonly slicer: TimeSlicer,
    private readonly budget: MemoryBudget,
  ) {}

  /**
   * Reads for as long as there is time in this tick.
   * @returns whether there is more to read
   */
  begin(read: RangeRead): boolean {
    // A few keys take no time worth a look at the clock.
    let isLeft = !read.isShort || read.step();
    while (isLeft && this.slicer.hasTime()) isLeft = read.step();
    return isLeft;
  }

  /**
   * Reads to the end, while other work continues.
   * @throws {StoreError} if there is no memory for the result
   */
  async finish({ history }: KeySpace, read: RangeRead): Promise<void> {
    const pin = history.pin(read.change);
    const memory = new Reservation(this.budget);
    try {
      do {
        if (!memory.resize(read.size * RESULT_KEY_BYTES)) throw memoryBusy();
        await this.slicer.next();
      } while (this.begin(read));
    } finally {
      memory.release();
      pin.end();
    }
  }

  /**
   * The results of an applied transaction, with its ranges read to the end.
   * @param pin from {@link pinRanges}; it ends here
   * @throws {StoreError} if there is no memory for the result
   */
  async complete(txn: PendingTxn, pin: HistoryPin | undefined): Promise<TxnResult> {
    const memory = new Reservation(this.budget);
    let keys = 0;
    try {
      for (const read of rangesOf(txn)) {
        while (this.begin(read)) {
          if (!memory.resize((keys + read.size) * RESULT_KEY_BYTES)) throw memoryBusy(!writes(txn));
          await this.slicer.next();
        }
        keys += read.size;
      }
    } finally {
      memory.release();
      pin?.end();
    }
    return resultOf(txn);
  }
}

/** Pins the history that the unfinished ranges of a transaction need. Call it before the next entry is applied. */
export function pinRanges({ history }: KeySpace, txn: PendingTxn): HistoryPin | undefined {
  let oldest: number | undefined;
  for (const { change, done } of rangesOf(txn)) if (!done) oldest = Math.min(oldest ?? change, change);
  return oldest === undefined ? undefined : history.pin(oldest);
}

function* rangesOf({ results }: PendingTxn): Generator<RangeRead> {
  for (const one of results) {
    if (one.kind === "txn") yield* rangesOf(one.result);
    else if (one.kind === "range") yield one.range;
  }
}

function writes({ results }: PendingTxn): boolean {
  return results.some((one) => (one.kind === "txn" ? writes(one.result) : one.kind !== "range"));
}

function resultOf({ results, succeeded }: PendingTxn): TxnResult {
  const complete = (one: PendingTxn["results"][number]): TxnOperationResult => {
    if (one.kind === "txn") return { kind: "txn", result: resultOf(one.result) };
    return one.kind === "range" ? { kind: "range", result: one.range.result() } : one;
  };
  return { succeeded, results: results.map(complete) };
}
