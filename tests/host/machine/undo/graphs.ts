/** Describes and copies graphs of plain data, by none of the code under test. */

import { types } from "node:util";

export type Kind = "array" | "bytes" | "date" | "map" | "object" | "set";

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

export function kindOf(object: object): Kind {
  if (Array.isArray(object)) return "array";
  if (object instanceof Map) return "map";
  if (object instanceof Set) return "set";
  if (object instanceof Date) return "date";
  return object instanceof Uint8Array ? "bytes" : "object";
}

/** All that an object holds, with its keys, in its order. */
export function contentsOf(object: object): unknown[] {
  if (object instanceof Date) return [object.getTime()];
  if (object instanceof Set || object instanceof Uint8Array) return [...object];
  const contents: unknown[] = [];
  if (object instanceof Map) for (const [key, item] of object) contents.push(key, item);
  else for (const key of Object.keys(object)) contents.push(key, object[key as never]);
  return contents;
}

export function showScalar(value: unknown): string {
  return Object.is(value, -0) ? "-0" : `${(typeof value)[0]}${String(value)}`;
}

/** Numbers the objects of a graph in the order in which a walk meets them. */
export function numbered(root: unknown): Map<object, number> {
  const numbers = new Map<object, number>(isObject(root) ? [[root, 0]] : []);
  for (const object of numbers.keys())
    for (const item of contentsOf(object)) if (isObject(item) && !numbers.has(item)) numbers.set(item, numbers.size);
  return numbers;
}

/** A text with all types, values and orders. It also shows which objects are the same. */
export function describeGraph(root: unknown): string {
  const numbers = numbered(root);
  const show = (value: unknown) => (isObject(value) ? `#${numbers.get(value)}` : showScalar(value));
  const label = (object: object) => (Object.getPrototypeOf(object) === null ? "dictionary" : kindOf(object));
  const objects = [...numbers.keys()].map((object) => `${label(object)}(${contentsOf(object).map(show).join()})`);
  return [show(root), ...objects].join(" ");
}

/** Like {@link describeGraph} for a result, in which it does not count whether two equal objects are the same. */
export function describeTree(value: unknown, levels = 4): string {
  if (!isObject(value)) return showScalar(value);
  return `${kindOf(value)}(${levels > 0 ? contentsOf(value).map((item) => describeTree(item, levels - 1)) : ""})`;
}

export function copyGraph<Root extends object>(root: Root): Root {
  const copies = new Map<unknown, object>();
  for (const object of numbered(root).keys()) {
    if (object instanceof Date || object instanceof Uint8Array) copies.set(object, structuredClone(object));
    else if (kindOf(object) === "object") copies.set(object, Object.create(Object.getPrototypeOf(object)));
    else copies.set(object, Reflect.construct(object.constructor, []));
  }
  const copy = (value: unknown) => copies.get(value) ?? value;
  for (const [source, target] of copies) {
    if (target instanceof Map) for (const [key, item] of source as typeof target) target.set(copy(key), copy(item));
    else if (target instanceof Set) for (const item of source as typeof target) target.add(copy(item));
    else if (!(target instanceof Date || target instanceof Uint8Array))
      for (const [key, item] of Object.entries(source as object)) define(target, key, copy(item));
  }
  return copy(root) as Root;
}

export function define(object: object, key: string, value: unknown): object {
  return Object.defineProperty(object, key, { value, configurable: true, enumerable: true, writable: true });
}

/** Whether two graphs have the same description, and the first holds no proxy. It is much faster than describing them. */
export function isSameGraph(one: object, other: object): boolean {
  const [twins, matched] = [new Map([[one, other]]), new Set([other])];
  const matches = (item: unknown, twin: unknown) => {
    if (!isObject(item) || !isObject(twin)) return Object.is(item, twin);
    if (twins.has(item) || matched.has(twin)) return twins.get(item) === twin;
    twins.set(item, twin);
    matched.add(twin);
    return true;
  };
  for (const [object, twin] of twins) {
    if (Object.getPrototypeOf(object) !== Object.getPrototypeOf(twin) || types.isProxy(object)) return false;
    if (Array.isArray(object) && object.length !== (twin as unknown[]).length) return false;
    const [items, others] = [contentsOf(object), contentsOf(twin)];
    if (items.length !== others.length || !items.every((item, at) => matches(item, others[at]))) return false;
  }
  return true;
}
