/**
 * The hidden methods of a guarded Map or Set. Outside a handler, they read like the engine's own, and refuse to write.
 * Code that bypasses the undo log removes them.
 */

import { dataKindOf } from "../plain-data.js";
import type { CollectionGuard, CollectionKind } from "./collection-guard.js";
import { current, Link, rawOf, viewOf } from "./guard.js";
import { ViewIterator } from "./view-iterator.js";

type Method = (guard: CollectionGuard, first: unknown, second: unknown) => unknown;
type Methods = Readonly<Record<string, Method>>;
type Part = "keys" | "values" | "entries";
type Entry = [key: unknown, value: unknown];

/** Iterates as the handler sees the collection. Like the engine's iterators, it meets entries that are added later. */
class CollectionIterator extends ViewIterator {
  readonly #guard: CollectionGuard;
  readonly #gives: Part;
  #source: Iterator<Entry>;
  #isInTail = false;

  constructor(guard: CollectionGuard, gives: Part) {
    super();
    this.#guard = guard;
    this.#gives = gives;
    this.#source = guard.rawEntries();
  }

  next(): IteratorResult<unknown> {
    const entry = this.#nextEntry();
    let value: unknown;
    if (entry !== undefined) {
      const gives = this.#gives;
      value = gives === "entries" ? [viewOf(entry[0]), viewOf(entry[1])] : viewOf(entry[gives === "keys" ? 0 : 1]);
    }
    return { value, done: entry === undefined } as IteratorResult<unknown>;
  }

  #nextEntry(): Entry | undefined {
    const guard = this.#guard;
    for (;;) {
      const entry: Entry | undefined = this.#source.next().value;
      const { edits } = guard;
      if (this.#isInTail) return entry;
      if (entry === undefined) {
        this.#isInTail = true;
        this.#source = edits?.tail?.entries() ?? this.#source;
      } else if (edits?.hidden?.has(entry[0]) !== true) return entry;
      // A loop that keeps taking the first entry would pass ever more hidden ones.
      else if (++edits.skipped > guard.size) guard.saveWhole();
    }
  }
}

const has: Method = (guard, key) => guard.shown.has(rawOf(key));
const get: Method = (guard, key) => viewOf(guard.shown.get(rawOf(key)));
const values: Method = (guard) => new CollectionIterator(guard, "values");
const entries: Method = (guard) => new CollectionIterator(guard, "entries");

const READERS: Methods = {
  size: (guard) => guard.size,
  has,
  get,
  keys: (guard) => new CollectionIterator(guard, "keys"),
  values,
  entries,
  forEach(guard, callback, self) {
    if (typeof callback !== "function") throw new TypeError(`${typeof callback} is not a function`);
    for (const [key, value] of entries(guard, undefined, undefined) as Iterable<Entry>)
      callback.call(self, value, key, guard.view);
  },
};

/** The operations that need to read only their argument, if that is the smaller collection. */
const WITH_SMALLER: Readonly<Record<string, (keys: unknown[], isMember: (key: unknown) => boolean) => unknown>> = {
  intersection: (keys, isMember) => new Set(keys.filter(isMember)),
  isSupersetOf: (keys, isMember) => keys.every(isMember),
  isDisjointFrom: (keys, isMember) => !keys.some(isMember),
  isSubsetOf: () => false,
};

/** The engine's own operation reads a Set's members directly, so it gets a Set of the views. */
function operate(name: string, guard: CollectionGuard, argument: unknown): unknown {
  const [other, quick] = [argument as Set<unknown>, WITH_SMALLER[name]];
  const kind = dataKindOf(Object(other));
  if (quick === undefined || (kind !== "Set" && kind !== "Map") || other.size >= guard.size)
    return Reflect.get(Set.prototype, name).call(new Set(guard.view as Set<unknown>), other);
  // As in a Set of the views, an object that the program has kept is no member.
  return quick([...other.keys()], (key) => guard.shown.has(rawOf(key)) && Object.is(viewOf(rawOf(key)), key));
}

const SET_OPERATIONS: Methods = Object.fromEntries(
  ["union", "intersection", "difference", "symmetricDifference", "isSubsetOf", "isSupersetOf", "isDisjointFrom"].map(
    (name): [string, Method] => [name, (guard, other) => operate(name, guard, other)],
  ),
);

const insert: Method = (guard, key, value) => {
  guard.insert(key, value);
  return guard.view;
};

const getOrInsertComputed: Method = (guard, key, compute) => {
  if (!has(guard, key, undefined)) guard.insert(key, (compute as (key: unknown) => unknown)(key === 0 ? 0 : key));
  return get(guard, key, undefined);
};

const WRITERS: Methods = {
  set: insert,
  add: insert,
  getOrInsert: (guard, key, value) => getOrInsertComputed(guard, key, () => value),
  getOrInsertComputed,
  clear: (guard) => guard.removeAll(),
  delete(guard, key) {
    if (!has(guard, key, undefined)) return false;
    guard.remove(rawOf(key));
    return true;
  },
};

export const MAP = describeKind(Map, entries);
export const SET = describeKind(Set, values);

/** A collection gets only the methods that its class has in this runtime. */
function describeKind(type: MapConstructor | SetConstructor, iterate: Method): CollectionKind {
  const methods = Object.entries({ ...READERS, ...SET_OPERATIONS, ...WRITERS })
    .filter(([name]) => Object.hasOwn(type.prototype, name))
    .map(([name, method]) => [name, describeMethod(type.prototype, name, method, name in WRITERS)]);
  const iterator = describeMethod(type.prototype, Symbol.iterator, iterate, false);
  return { type, methods: Object.fromEntries(methods), iterator };
}

function describeMethod(prototype: object, name: PropertyKey, guarded: Method, writes: boolean): PropertyDescriptor {
  const own = Object.getOwnPropertyDescriptor(prototype, name) as PropertyDescriptor;
  const native = own.get ?? own.value;
  function method(this: object, first?: unknown, second?: unknown): unknown {
    const guard = Link.get(this) as CollectionGuard | undefined;
    if (current.isBypassing) guard?.release();
    else if (guard !== undefined && (writes || current.run !== undefined)) return guarded(guard, first, second);
    return native.call(this, first, second);
  }
  return own.get === undefined ? { ...own, value: method } : { get: method, configurable: true };
}
