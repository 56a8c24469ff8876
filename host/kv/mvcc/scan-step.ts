/** One short step of a scan over many keys. */

import type { KeyHistory } from "./key-history.js";
import type { Address } from "./record-log.js";

/** A step ends once its records have this many bytes, because the caller may compare them all. */
const BYTES_PER_STEP = 2 << 20;

/** The keys from `from` up to `end`, `end` excluded; without `end`, all that follow. */
export interface Span {
  readonly from: Uint8Array;
  readonly end?: Uint8Array | undefined;
}

export interface ScanStep {
  /** The records of the keys that exist. They are valid until the history changes. */
  readonly found: readonly Address[];
  /** The key at which the next step begins; undefined after the last step. */
  readonly next: Uint8Array | undefined;
}

/** Visits at most `max` keys, deleted ones included, as they were at a change. */
export function scanStep(history: KeyHistory, { end, from }: Span, change: number, max: number): ScanStep {
  const { log } = history;
  const found: Address[] = [];
  let left = max;
  let bytes = 0;
  let next: Uint8Array | undefined;
  history.scan(from, change, (address, newest) => {
    if (end !== undefined && log.compareKey(end, newest) <= 0) return false;
    if (left-- === 0 || bytes >= BYTES_PER_STEP) {
      next = log.key(newest);
      return false;
    }
    if (address === 0) return true;
    found.push(address);
    bytes += log.dataBytes(address);
    return true;
  });
  return { found, next };
}
