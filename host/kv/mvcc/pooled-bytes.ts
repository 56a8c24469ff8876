/**
 * Short arrays share a buffer, which is faster than making one for each. They are no `Buffer`s, because V8 compiles the code of the
 * store for one kind of array.
 */

import { markAsUntransferable } from "node:worker_threads";

const POOL_BYTES = 8 << 10;

let pool = newPool();
let used = 0;

export function pooledBytes(length: number): Uint8Array {
  if (length > POOL_BYTES / 2) return new Uint8Array(length);
  if (used + length > POOL_BYTES) {
    pool = newPool();
    used = 0;
  }
  used += length;
  return new Uint8Array(pool, used - length, length);
}

/** A copy that may be kept. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = pooledBytes(bytes.length);
  copy.set(bytes);
  return copy;
}

/** A pool cannot be transferred to another thread, because that would empty all arrays in it. */
function newPool(): ArrayBuffer {
  const buffer = new ArrayBuffer(POOL_BYTES);
  markAsUntransferable(buffer);
  return buffer;
}
