/**
 * The guard of an array. The engine's methods work on its view, but take one slow step for each item, so that `shift`
 * would note every item as written. The view therefore has faster forms of the common methods, with the same results.
 */

import { ArrayEdits } from "./array-edits.js";
import { admit, GUARD, guardOfView, isObject, notPlainError, rawOf, viewOf } from "./guard.js";
import { type Key, ProxyGuard } from "./proxy-guard.js";
import { ViewIterator } from "./view-iterator.js";

type Method = (this: unknown, ...args: unknown[]) => unknown;
type FastMethod = (guard: ArrayGuard, own: Method, args: unknown[]) => unknown;

const METHODS = new Map<Key, Method>();

export class ArrayGuard extends ProxyGuard<unknown[], ArrayEdits> {
  get(shell: object, key: Key): unknown {
    if (key === GUARD) return this;
    if (this.isLocked) return Reflect.get(shell, key);
    const value: unknown = this.raw[key as never];
    if (typeof value === "function") return METHODS.get(key) ?? value;
    return key === "__proto__" ? value : viewOf(value);
  }

  protected owns(key: Key): boolean {
    return Object.hasOwn(this.raw, key);
  }

  protected put(key: Key, value: unknown): void {
    const { raw } = this;
    if (key === "length") {
      const length = Number(value);
      // Any other length makes the assignment throw.
      if (length === length >>> 0) this.edit().note(Math.min(length, raw.length), Math.max(raw.length - length, 0), []);
      raw.length = length;
      return;
    }
    const [at, item] = [indexOf(key), admit(value)];
    this.edit().noteAssignment(at, item);
    raw[at] = item;
  }

  protected remove(key: Key): void {
    this.edit().note(indexOf(key), 1, []);
    Reflect.deleteProperty(this.raw, key);
  }

  protected begin(): ArrayEdits {
    return new ArrayEdits(this.raw);
  }
}

function indexOf(key: Key): number {
  const at = typeof key === "string" ? Number(key) >>> 0 : 0;
  if (String(at) !== key) throw notPlainError(`an array with the extra property ${String(key)}`);
  return at;
}

class ArrayIterator extends ViewIterator {
  #array: readonly unknown[];
  #at = 0;
  readonly #givesEntries: boolean;

  constructor(array: readonly unknown[], givesEntries: boolean) {
    super();
    this.#array = array;
    this.#givesEntries = givesEntries;
  }

  next(): IteratorResult<unknown> {
    const at = this.#at++;
    const done = at >= this.#array.length;
    // An iterator that has ended stays so, even if the array grows.
    if (done) this.#array = [];
    const item = done ? undefined : viewOf(this.#array[at]);
    return { value: this.#givesEntries && !done ? [at, item] : item, done } as IteratorResult<unknown>;
  }
}

function defineReaders(names: readonly Key[], fast: FastMethod): void {
  for (const name of names) {
    const own = Array.prototype[name as never] as Method;
    METHODS.set(name, function (...args) {
      const guard = isObject(this) ? guardOfView(this) : undefined;
      return guard instanceof ArrayGuard && !guard.isLocked ? fast(guard, own, args) : own.apply(this, args);
    });
  }
}

/** On a sealed array, a method can fail halfway. There, each of its steps is noted by itself. */
function defineWriters(names: readonly Key[], fast: FastMethod): void {
  defineReaders(names, (guard, own, args) =>
    Object.isExtensible(guard.raw) ? fast(guard, own, args) : own.apply(guard.view, args),
  );
}

const viewsOf = (items: unknown) => (items as unknown[]).map(viewOf);

const withCallback: FastMethod = ({ raw, view }, own, [callback, self]) => {
  if (typeof callback !== "function") return own.call(raw, callback);
  return own.call(raw, (item: unknown, at: number) => callback.call(self, viewOf(item), at, view));
};

defineReaders(["every", "findIndex", "findLastIndex", "flatMap", "forEach", "map", "some"], withCallback);
defineReaders(["find", "findLast"], (guard, own, args) => viewOf(withCallback(guard, own, args)));
defineReaders(["filter"], (guard, own, args) => viewsOf(withCallback(guard, own, args)));
defineReaders(["slice"], ({ raw }, own, args) => viewsOf(own.apply(raw, args)));
defineReaders(["includes", "indexOf", "lastIndexOf"], ({ raw }, own, args) => own.apply(raw, args.map(rawOf)));
defineReaders(["concat", "toReversed", "toSorted"], ({ raw }, own, args) => own.apply(viewsOf(raw), args));
defineReaders(["values", Symbol.iterator], ({ raw }) => new ArrayIterator(raw, false));
defineReaders(["entries"], ({ raw }) => new ArrayIterator(raw, true));
defineReaders(["reduce", "reduceRight"], ({ raw, view }, own, args) => {
  const [callback, first] = args;
  if (args.length < 2 || typeof callback !== "function") return own.apply(view, args);
  return own.call(raw, (sum: unknown, item: unknown, at: number) => callback(sum, viewOf(item), at, view), first);
});

defineWriters(["push", "unshift"], (guard, own, args) => {
  const items = args.map(admit);
  guard.edit().note(own.name === "push" ? guard.raw.length : 0, 0, items);
  return own.apply(guard.raw, items);
});
defineWriters(["pop", "shift"], (guard, own) => {
  if (guard.raw.length > 0) guard.edit().note(own.name === "pop" ? guard.raw.length - 1 : 0, 1, []);
  return viewOf(own.call(guard.raw));
});
defineWriters(["splice"], (guard, own, args) => {
  const { raw } = guard;
  const given = Math.trunc(args[0] as number) || 0;
  const start = given < 0 ? Math.max(raw.length + given, 0) : Math.min(given, raw.length);
  const count = args.length === 1 ? raw.length : Math.max(Math.trunc(args[1] as number) || 0, 0);
  const items = args.slice(2).map(admit);
  guard.edit().note(start, count, items);
  return viewsOf(own.call(raw, start, count, ...items));
});
defineWriters(["reverse", "sort"], (guard, own, args) => {
  const { raw, view } = guard;
  // The array may have holes.
  if (raw.includes(undefined)) return own.apply(view, args);
  const items = (own.apply(viewsOf(raw), args) as unknown[]).map(rawOf);
  guard.edit().note(0, items.length, items);
  for (const [at, item] of items.entries()) raw[at] = item;
  return view;
});
