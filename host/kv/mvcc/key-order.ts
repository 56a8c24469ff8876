/** The order of keys, which is that of their bytes. */

const HEAD_BYTES = 4;

/** Compares two keys: below 0 if `left` comes first. The first `from` bytes are known to be equal. */
export function compareBytes(left: Uint8Array, right: Uint8Array, from = 0): number {
  const shared = Math.min(left.length, right.length);
  for (let i = from; i < shared; i++) {
    const difference = (left[i] ?? 0) - (right[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/** The number of bytes with which both keys begin. */
export function sharedBytes(left: Uint8Array, right: Uint8Array): number {
  const max = Math.min(left.length, right.length);
  let shared = 0;
  while (shared < max && left[shared] === right[shared]) shared++;
  return shared;
}

/**
 * The head of a key: four of its bytes, from `from` on, as a number. A key that ends before `end` has zeros there. If the bytes
 * before `from` are equal and the heads differ, the key with the lower head comes first.
 */
export function headOf(bytes: Uint8Array, from: number, end: number): number {
  if (from + HEAD_BYTES <= end) {
    const high = ((bytes[from] ?? 0) << 8) | (bytes[from + 1] ?? 0);
    const low = ((bytes[from + 2] ?? 0) << 8) | (bytes[from + 3] ?? 0);
    return ((high << 16) | low) >>> 0;
  }
  let head = 0;
  for (let at = from; at < from + HEAD_BYTES; at++) head = (head << 8) | (at < end ? (bytes[at] ?? 0) : 0);
  return head >>> 0;
}
