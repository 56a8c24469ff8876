/**
 * An index of key ranges, which finds those that may contain a key. All keys of a range share a prefix, and the range is filed under it.
 * So a lookup costs one probe for each distinct prefix length, however many ranges there are.
 */

import { prefixEnd } from "../../../kv/key-range.js";
import { compareBytes } from "../../../kv/mvcc/key-order.js";

/** Longer prefixes are cut, which bounds the number of probes. */
const MAX_PREFIX_BYTES = 256;

interface Range {
  readonly key: Uint8Array;
  /** The end of the range, exclusive; undefined for no upper limit. */
  readonly end: Uint8Array | undefined;
}

export class RangeIndex<Item extends Range> {
  /** The ranges by the length of their prefix, and by that prefix in Latin-1. */
  readonly #byLength = new Map<number, Map<string, Set<Item>>>();

  /** The number of probes of one lookup. */
  get probes(): number {
    return this.#byLength.size;
  }

  add(item: Item): void {
    const prefix = prefixOf(item);
    const prefixes = this.#byLength.get(prefix.length) ?? new Map<string, Set<Item>>();
    prefixes.set(prefix, (prefixes.get(prefix) ?? new Set<Item>()).add(item));
    this.#byLength.set(prefix.length, prefixes);
  }

  delete(item: Item): void {
    const prefix = prefixOf(item);
    const prefixes = this.#byLength.get(prefix.length);
    const items = prefixes?.get(prefix);
    items?.delete(item);
    if (items?.size === 0) prefixes?.delete(prefix);
    if (prefixes?.size === 0) this.#byLength.delete(prefix.length);
  }

  /**
   * All ranges that contain a key, and some that do not.
   * @param key in Latin-1
   */
  *candidates(key: string): Generator<Item, void> {
    for (const [length, prefixes] of this.#byLength) {
      const items = length <= key.length ? prefixes.get(key.slice(0, length)) : undefined;
      if (items !== undefined) yield* items;
    }
  }
}

function prefixOf({ end, key }: Range): string {
  if (end === undefined) return "";
  const length = compareBytes(prefixEnd(key), end) === 0 ? key.length : key.findIndex((byte, at) => byte !== end[at]);
  return Buffer.from(key.subarray(0, length < 0 ? key.length : length)).toString("latin1", 0, MAX_PREFIX_BYTES);
}
