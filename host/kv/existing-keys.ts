/** A scan of the existing keys of a range, for a request that is being applied. */

import type { KeyHistory } from "./mvcc/key-history.js";
import type { Address } from "./mvcc/record-log.js";
import { type ScanStep, scanStep } from "./mvcc/scan-step.js";
import { endOf } from "./range-read.js";
import type { KeyRange } from "./types.js";

/** How many keys to visit at a time: a fraction of a millisecond. */
const KEYS_PER_STEP = 200;

/**
 * Passes the existing keys of a range to `use` in batches, until it returns false, and yields between them. It sees the
 * writes of the change in progress.
 *
 * Their records are only there during the call: in a pause, the store may move them and give back their memory. `use` may delete the keys.
 */
export function* eachExisting(
  history: KeyHistory,
  range: KeyRange,
  use: (found: readonly Address[]) => boolean,
): Generator<undefined, void> {
  if (range.end === undefined) {
    const address = history.find(range.key);
    if (address !== 0) use([address]);
    return;
  }
  const end = endOf(range);
  let from: Uint8Array | undefined = range.key;
  while (from !== undefined) {
    const { found, next }: ScanStep = scanStep(history, { from, end }, history.latest, KEYS_PER_STEP);
    if (!use(found)) return;
    from = next;
    if (from !== undefined) yield;
  }
}
