/** Copies of values that may hold views. No function here recurses, as a state may be deep or circular. */

import { type DataKind, dataKindOf } from "../plain-data.js";
import { guardOfView, isObject } from "./guard.js";

type Convert = (item: unknown) => unknown;
type Fields = Record<PropertyKey, unknown>;

/** A deep copy without views, as the running handler sees the value. Instances of classes are not copied. */
export function copyOf(value: unknown): unknown {
  return copyWith(value, dataKindOf, (object) => object);
}

/**
 * The value with the state's own objects in place of views. The objects around the views are copied and not changed,
 * because the program may have kept them, as in a memo.
 */
export function withoutViews(value: unknown): unknown {
  const kindOf = (object: object) => {
    const kind = guardOfView(object) === undefined ? dataKindOf(object) : undefined;
    return kind !== undefined && mayHoldObjects(object, kind) ? kind : undefined;
  };
  return copyWith(value, kindOf, (object) => guardOfView(object)?.raw ?? object);
}

/** A copy that `structuredClone` takes for the value. That function copies bytes itself, and also takes instances. */
export function cloneableOf(value: unknown): unknown {
  const kindOf = (object: object) => {
    const kind = dataKindOf(object);
    if (kind === undefined) return Object.prototype.toString.call(object) === "[object Object]" ? "Object" : undefined;
    return kind === "Uint8Array" ? undefined : kind;
  };
  return copyWith(value, kindOf, (object) => object);
}

/**
 * @param kindOf the kind of an object's copy; undefined for an object that is not copied
 * @param otherwise what takes the place of such an object
 */
function copyWith(
  value: unknown,
  kindOf: (object: object) => DataKind | undefined,
  otherwise: (object: object) => unknown,
): unknown {
  if (!isObject(value)) return value;
  const copies = new Map<object, object>();
  const convert: Convert = (item) => {
    if (!isObject(item)) return item;
    const kind = kindOf(item);
    if (kind === undefined) return otherwise(item);
    return copies.get(item) ?? copies.set(item, shallowCopyOf(item, kind)).get(item);
  };
  const root = convert(value);
  for (const copy of copies.values()) replaceItems(copy, convert);
  return root;
}

function mayHoldObjects(object: object, kind: DataKind): boolean {
  if (kind === "Object") return Object.values(object).some(isObject);
  return kind === "Array" ? (object as unknown[]).some(isObject) : kind === "Map" || kind === "Set";
}

/** A copy that is not frozen. It keeps extra properties and holes, so that a later check still finds them. */
export function shallowCopyOf(object: object, kind: DataKind): object {
  switch (kind) {
    case "Object":
      return Object.getPrototypeOf(object) === null ? Object.setPrototypeOf({ ...object }, null) : { ...object };
    case "Array":
      // A view has no extra properties, and listing its keys is slow.
      if (guardOfView(object) !== undefined) return (object as unknown[]).slice();
      return Object.assign(new Array((object as unknown[]).length), object);
    case "Map":
      return Object.assign(new Map((object as Map<unknown, unknown>).entries()), object);
    case "Set":
      return Object.assign(new Set((object as Set<unknown>).values()), object);
    case "Date":
      return Object.assign(new Date((object as Date).getTime()), object);
    case "Uint8Array":
      return new Uint8Array(object as Uint8Array);
  }
}

/** Replaces the objects that an object holds, in place, and keeps their order. It must not be a view. */
export function replaceItems(object: object, convert: Convert): void {
  const kind = dataKindOf(object);
  const replace = (item: unknown, key: PropertyKey) => {
    const converted = isObject(item) ? convert(item) : item;
    // The key is the object's own, so even `__proto__` is assigned like any other.
    if (!Object.is(converted, item)) (object as Fields)[key] = converted;
  };
  if (kind === "Object") for (const key of Object.keys(object)) replace((object as Fields)[key], key);
  else if (kind === "Array") (object as unknown[]).forEach(replace);
  else if (kind === "Map") {
    // A library such as Immer may have replaced the methods of a collection that it has frozen.
    const entries = [...(object as Map<unknown, unknown>)];
    Map.prototype.clear.call(object);
    for (const [key, item] of entries) Map.prototype.set.call(object, convert(key), convert(item));
  } else if (kind === "Set") {
    const members = [...(object as Set<unknown>)];
    Set.prototype.clear.call(object);
    for (const member of members) Set.prototype.add.call(object, convert(member));
  }
}
