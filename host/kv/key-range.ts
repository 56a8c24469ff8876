/** Ranges of keys. */

/**
 * The keys from `key` to `end`, `end` excluded. Without `end`, the single key. An `end` of a single zero byte means
 * no upper limit; if `key` is a single zero byte, too, these are all keys. The range of a prefix ends at {@link
 * prefixEnd}.
 */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly end?: Uint8Array | undefined;
}

/** The end of a range without an upper limit. */
export const NO_END: Uint8Array = Uint8Array.of(0);

/**
 * The end of the range of all keys with the prefix. All keys begin with the empty one: its range is from {@link
 * NO_END} to {@link NO_END}.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return NO_END;
  // Not with `slice`: that of a Buffer does not copy.
  const end = new Uint8Array(prefix.subarray(0, length));
  end[length - 1] = (end[length - 1] ?? 0) + 1;
  return end;
}

/** The end of a range as a key; undefined for none. */
export function endOf({ end, key }: KeyRange): Uint8Array | undefined {
  if (end === undefined) return keyAfter(key);
  return end.length === 1 && end[0] === 0 ? undefined : end;
}

/** The next possible key after `key`: the same bytes, followed by a zero byte. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
