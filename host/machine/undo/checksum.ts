/**
 * Hashes the values that a command has written. Members exchange and store the result, so it is a format.
 *
 * Invariants:
 *   - A hash depends only on values, never on whether an object is new, shared or frozen. A constant of the program is
 *     part of the state on one member, and a copy on another that has loaded a snapshot.
 *   - A budget bounds the work for each value, however much of the state it can reach. It also ends cycles.
 */

import { Hasher, sortedItemsOf } from "../equality.js";
import { type DataKind, dataKindOf } from "../plain-data.js";
import { isObject, rawOf } from "./guard.js";

/** How many values count below a written value. */
const BUDGET = 512;
/** A written value may exceed that with this many items of its own, each of which gets at least `ITEM_BUDGET`. */
const MAX_ITEMS = 4096;
const ITEM_BUDGET = 32;
/** A text that is too long for its budget counts by its length: reading it would copy one that grows by `+=`. */
const CHARACTERS_PER_VALUE = 32;
const KINDS: readonly unknown[] = ["Array", "Object", "Map", "Set", "Date", "Uint8Array"];
const NO_ITEMS: readonly unknown[] = [];
/** Some keys of each large object. While it still has enough of them, it is large, and its keys need not be listed. */
const witnesses = new WeakMap<object, string[]>();

/** The hash of a key or an index, together with the value that was written there. */
export function hashOfWrite(key: unknown, value: unknown): number {
  const hasher = new Hasher();
  add(hasher, key, BUDGET, true);
  add(hasher, value, BUDGET, true);
  return hasher.low;
}

/** Like {@link hashOfWrite} with a small budget, for one of many items that are written at once. */
export function hashOfItem(index: number, value: unknown): number {
  const hasher = new Hasher();
  hasher.word(index);
  add(hasher, value, ITEM_BUDGET, false);
  return hasher.low;
}

/**
 * Ties the checksum of some writes to the changed object, which its scalar fields or its size tell from others. Its
 * path would depend on how it was reached.
 */
export function hashOfChange(object: object, writes: number): number {
  const hasher = new Hasher();
  hasher.word(writes);
  if (dataKindOf(object) !== "Object") hasher.word(sizeOf(object));
  else for (const item of fieldsOf(object, ITEM_BUDGET)) if (!isObject(item)) addScalar(hasher, item, ITEM_BUDGET);
  return hasher.low;
}

/** @param isWritten whether this is the written value itself, and not a part of it */
function add(hasher: Hasher, value: unknown, budget: number, isWritten: boolean): void {
  if (isObject(value)) addObject(hasher, rawOf(value) as object, budget, isWritten);
  else addScalar(hasher, value, budget);
}

function addScalar(hasher: Hasher, value: unknown, budget: number): void {
  if (typeof value === "string" && value.length > budget * CHARACTERS_PER_VALUE) hasher.word(value.length);
  else hasher.primitive(value);
}

function addObject(hasher: Hasher, value: object, budget: number, isWritten: boolean): void {
  const kind = dataKindOf(value);
  hasher.word(KINDS.indexOf(kind));
  if (kind === "Date") hasher.primitive((value as Date).getTime());
  if (kind === "Date" || kind === undefined) return;
  if (kind !== "Object") hasher.word(sizeOf(value));
  if (budget <= 0) return;
  if (kind === "Uint8Array") {
    const bytes = value as Uint8Array;
    hasher.bytes(isWritten ? bytes : bytes.subarray(0, budget * CHARACTERS_PER_VALUE));
    return;
  }
  const items = sampleOf(value, kind, isWritten ? MAX_ITEMS : budget);
  let objects = 0;
  for (const item of items) if (isObject(item)) objects++;
  const share = Math.max(Math.floor((budget - items.length) / (objects || 1)), isWritten ? ITEM_BUDGET : 0);
  hasher.word(items.length);
  for (const item of items) add(hasher, item, isObject(item) ? share : Math.max(budget, ITEM_BUDGET), false);
}

/** The number of items in an array, a Map, a Set or a Uint8Array; 0 for a Date. */
function sizeOf(object: { readonly size?: number; readonly length?: number }): number {
  return object.size ?? object.length ?? 0;
}

/** The items of an object. If it has too many, they are both ends of an array, or the first ones of a Map or a Set. */
function sampleOf(object: object, kind: DataKind, limit: number): readonly unknown[] {
  if (kind === "Object") return fieldsOf(object, limit);
  const end = Math.ceil(limit / 16);
  if (Array.isArray(object)) return object.length <= limit ? object : [...object.slice(0, end), ...object.slice(-end)];
  const items: unknown[] = [];
  for (const [key, item] of (object as Map<unknown, unknown>).entries())
    if ((kind === "Map" ? items.push(key, item) : items.push(key)) >= limit) break;
  return items;
}

/** An object's keys and values in turn, sorted by key; none if it has more keys than the limit. */
function fieldsOf(object: object, limit: number): readonly unknown[] {
  const known = witnesses.get(object) ?? [];
  // The newest keys are tried first, because a dictionary that serves as a queue loses its oldest.
  for (let at = known.length - 1, found = 0; at >= 0; at--) {
    if (!Object.hasOwn(object, known[at] as string)) known.splice(at, 1);
    else if (++found > limit) return NO_ITEMS;
  }
  const keys = Object.keys(object);
  if (keys.length <= limit) return sortedItemsOf(object, keys);
  if (keys.length > ITEM_BUDGET) {
    const step = Math.ceil(keys.length / (4 * MAX_ITEMS));
    witnesses.set(
      object,
      keys.filter((_, at) => at % step === 0),
    );
  }
  return NO_ITEMS;
}
