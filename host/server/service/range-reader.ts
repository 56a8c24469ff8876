/** Reads ranges of any length, in turns of the event loop if they are long. */

import type { TimeSlicer } from "../../base/time-slicer.js";
import type { PendingTxn } from "../../kv/executor.js";
import type { KeySpace } from "../../kv/key-space.js";
import type { RangeRead } from "../../kv/range-read.js";
import type { TxnOperationResult, TxnResult } from "../../kv/types.js";

export class RangeReader {
  constructor(private readonly turns: TimeSlicer) {}

  /** Reads for as long as there is time in this turn. @returns whether there is more to read */
  begin(read: RangeRead): boolean {
    // A few keys take no time worth a look at the clock.
    let isLeft = !read.isShort || read.step();
    while (isLeft && this.turns.hasTime()) isLeft = read.step();
    return isLeft;
  }

  /** Reads to the end, while other work continues and the revision that is read is kept. */
  async finish({ history }: KeySpace, read: RangeRead): Promise<void> {
    const hold = history.hold(read.change);
    try {
      do await this.turns.next();
      while (this.begin(read));
    } finally {
      hold.end();
    }
  }

  /** The results of a transaction, with its ranges read to the end. */
  async complete({ results, succeeded }: PendingTxn): Promise<TxnResult> {
    const completed: TxnOperationResult[] = [];
    for (const one of results) {
      if (one.kind === "txn") completed.push({ kind: "txn", result: await this.complete(one.result) });
      else if (one.kind === "range") {
        const { hold, read } = one.range;
        while (this.begin(read)) await this.turns.next();
        hold?.end();
        completed.push({ kind: "range", result: read.result() });
      } else completed.push(one);
    }
    return { succeeded, results: completed };
  }
}
