/**
 * The definition of equal states, for replicas and for `simulate`: two states are equal if their hashes are.
 *
 *   counts           types and values; the order of an array, a Map and a Set
 *   does not count   the order of an object's keys: `migrate` may give another than `initial`
 *                    whether equal parts are one object or two: a constant of the program is a copy after a restore.
 *                    Only the objects of a cycle must be linked alike
 *
 * The hash has 64 bits, and finds accidents, not forgeries. Members exchange and store it, so it is a format.
 */

import { type DataKind, dataKindOf, itemsOf } from "./plain-data.js";

/** The number of 32-bit words that are hashed between two pauses. */
const WORDS_PER_STEP = 1 << 14;
/** The size from which an object's hash is remembered. Hashing a smaller one again at each occurrence costs less. */
const MIN_REMEMBERED_WORDS = 1024;
const KIND_TAGS: Readonly<Record<DataKind, number>> = { Array: 1, Object: 2, Map: 3, Set: 4, Date: 5, Uint8Array: 6 };
const Tag = { STRING: 7, NUMBER: 8, BIGINT: 9, CONSTANT: 10, CHILD: 11, ANCESTOR: 12 } as const;
const CONSTANTS: readonly unknown[] = [undefined, null, false, true];
const FLOAT = new DataView(new ArrayBuffer(8));
const NO_ITEMS: readonly unknown[] = [];

export interface DataHash {
  readonly low: number;
  readonly high: number;
  /** The number of 32-bit words that were hashed: a measure of the work. */
  readonly words: number;
}

export class Hasher implements DataHash {
  low = 0x243f6a88;
  high = 0x13198a2e;
  words = 0;

  word(word: number): void {
    const low = Math.imul(this.low ^ word, 0x9e3779b1);
    const high = Math.imul(this.high + word, 0x85ebca6b);
    this.low = ((low ^ (low >>> 15)) + this.high) | 0;
    this.high = high ^ (high >>> 13);
    this.words++;
  }

  primitive(value: unknown): void {
    if (typeof value === "string") this.#text(Tag.STRING, value);
    else if (typeof value === "bigint") this.#text(Tag.BIGINT, value.toString(16));
    else if (typeof value === "number" && !Number.isNaN(value)) {
      FLOAT.setFloat64(0, value);
      this.word(Tag.NUMBER);
      this.word(FLOAT.getInt32(0));
      this.word(FLOAT.getInt32(4));
    } else {
      this.word(Tag.CONSTANT);
      this.word(CONSTANTS.indexOf(value));
    }
  }

  bytes(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.word(bytes.length);
    let at = 0;
    for (; at + 4 <= bytes.length; at += 4) this.word(view.getInt32(at, true));
    for (; at < bytes.length; at++) this.word(view.getUint8(at));
  }

  #text(tag: number, text: string): void {
    this.word(tag);
    this.word(text.length);
    let at = 0;
    for (; at + 2 <= text.length; at += 2) this.word(text.charCodeAt(at) | (text.charCodeAt(at + 1) << 16));
    if (at < text.length) this.word(text.charCodeAt(at));
  }
}

/** An object that is being hashed, with the hash of its items before `next`. */
class Visit extends Hasher {
  items: readonly unknown[];
  next = 0;
  isDone = false;
  isRemembered = false;
  reachesCycle = false;
  readonly depth: number;

  constructor(
    readonly object: object,
    readonly parent: Visit | undefined,
  ) {
    super();
    const kind = dataKindOf(object) ?? "Object";
    this.depth = parent === undefined ? 0 : parent.depth + 1;
    this.items = kind === "Object" ? sortedItemsOf(object) : itemsOf(object, kind);
    this.word(KIND_TAGS[kind]);
    if (kind === "Date") this.primitive(Number(object));
    if (kind === "Uint8Array") this.bytes(object as Uint8Array);
  }

  /** Adds to the hash an object that is completely hashed, or that contains this one. */
  link(other: Visit): void {
    this.word(other.isDone ? Tag.CHILD : Tag.ANCESTOR);
    this.word(other.isDone ? other.low : this.depth - other.depth);
    this.word(other.isDone ? other.high : 0);
    this.reachesCycle ||= other.reachesCycle || !other.isDone;
  }
}

/**
 * Hashes an object in steps, without recursion. It must not change meanwhile.
 * @param children gets the hashes of the objects that the root holds directly
 */
export function* hashInSteps(root: object, children?: Map<unknown, DataHash>): Generator<undefined, DataHash> {
  const remembered = new Map<object, Visit>();
  let visit = new Visit(root, undefined);
  for (let words = 0; ; ) {
    if (words >= WORDS_PER_STEP) {
      words = 0;
      yield;
    }
    if (visit.next === visit.items.length) {
      const { parent } = visit;
      if (parent === undefined) return visit;
      finish(visit, parent, remembered);
      if (parent.depth === 0) children?.set(visit.object, visit);
      visit = parent;
      continue;
    }
    const item = visit.items[visit.next++];
    if (typeof item === "object" && item !== null) {
      const child = enter(item, visit, remembered);
      if (child === undefined && visit.depth === 0) children?.set(item, remembered.get(item) as Visit);
      words += child?.words ?? 1;
      visit = child ?? visit;
    } else {
      words -= visit.words;
      visit.primitive(item);
      words += visit.words;
    }
  }
}

/** Begins to hash an object. Returns undefined if it is already known, and has been added to its parent's hash. */
function enter(object: object, parent: Visit, remembered: Map<object, Visit>): Visit | undefined {
  if (!parent.isRemembered) remembered.set(parent.object, parent);
  parent.isRemembered = true;
  const known = remembered.get(object);
  if (known === undefined) return new Visit(object, parent);
  parent.link(known);
  return undefined;
}

function finish(visit: Visit, parent: Visit, remembered: Map<object, Visit>): void {
  visit.isDone = true;
  visit.items = NO_ITEMS;
  if (visit.reachesCycle || visit.words >= MIN_REMEMBERED_WORDS) remembered.set(visit.object, visit);
  else if (visit.isRemembered) remembered.delete(visit.object);
  parent.link(visit);
  parent.words += visit.words;
}

export function hashOf(value: unknown): DataHash {
  if (typeof value !== "object" || value === null) {
    const hasher = new Hasher();
    hasher.primitive(value);
    return hasher;
  }
  const steps = hashInSteps(value);
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

export function areEqualStates(one: unknown, other: unknown): boolean {
  const [first, second] = [hashOf(one), hashOf(other)];
  return first.low === second.low && first.high === second.high;
}

/** The keys that were sorted last, as a cache: most objects have the keys of the one before. */
let recent = { keys: [""], sorted: [""] };

/** An object's keys and values in turn, sorted by key. */
export function sortedItemsOf(object: object, keys = Object.keys(object)): unknown[] {
  if (keys.length !== recent.keys.length || keys.some((key, at) => key !== recent.keys[at]))
    recent = { keys, sorted: keys.toSorted() };
  const items: unknown[] = [];
  for (const key of recent.sorted) items.push(key, (object as Record<string, unknown>)[key]);
  return items;
}
