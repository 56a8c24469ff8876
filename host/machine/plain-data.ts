/** Decides what counts as plain data: the values that are the same after they have been encoded and decoded. */

import { hasNamedProperty } from "../base/system.js";

const PLAIN = "objects, arrays, Map, Set, Date, Uint8Array, strings, numbers, bigint, booleans, null and undefined";
const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;
/** How many steps an error shows at the start and at the end of a long path. */
const PATH_ENDS = 8;
/** The number of values that are checked between two pauses. */
const VALUES_PER_STEP = 1024;
/** The classes that the fake timers of Jest, Vitest and Sinon put in place of `Date`. Their dates outlive the fakes. */
const FAKE_DATES: readonly unknown[] = ["ClockDate", "MockDate"];

export type DataKind = "Array" | "Object" | "Map" | "Set" | "Date" | "Uint8Array";

/** Thrown for a value that is not plain data, such as a function or an instance of a class. */
export class DataError extends TypeError {
  override readonly name = "DataError";
  constructor(
    message: string,
    /** The path to the offending value, such as `input.items[3].callback`. */
    readonly path: string,
  ) {
    super(message);
  }
}

export interface WalkOptions {
  /** The subject of an error, such as `command "transfer"`. */
  readonly subject: string;
  /** The first step of the path in an error, such as "input". */
  readonly root: string;
  /**
   * Set for a state, and called with each of its {@link isIrregular} values. A copy of a state must behave alike, so
   * getters and hidden fields are refused.
   */
  readonly onIrregular?: (value: object) => void;
  /** A sentence to append to an error. */
  readonly hint?: string;
  /**
   * Called for each object.
   * @returns whether to check its contents; or why it is refused
   */
  enter(object: object, depth: number): boolean | string;
}

interface Level {
  readonly kind: DataKind;
  readonly items: readonly unknown[];
  /** The position after the item that is being checked. */
  next: number;
}

/**
 * Checks that a value and everything in it is plain data, without recursion. It yields now and then.
 * @throws {DataError}
 */
export function* walk(root: unknown, options: WalkOptions): Generator<undefined, void> {
  const levels: Level[] = [];
  for (let value = root, count = 1; ; count++) {
    const problem = visit(value, levels, options);
    if (problem !== undefined) {
      const path = options.root + pathOf(levels);
      const hint = isArgument(options) ? hintFor(value) : (options.hint ?? "");
      throw new DataError(
        `${options.subject}: ${path} is ${problem}. Only plain data can be replicated: ${PLAIN}${hint}`,
        path,
      );
    }
    let level = levels.at(-1);
    for (; level !== undefined && level.next >= level.items.length; level = levels.at(-1)) levels.pop();
    if (level === undefined) return;
    const position = level.next++;
    value = position in level.items ? level.items[position] : HOLE;
    if (count % VALUES_PER_STEP === 0) yield;
  }
}

/** A quick, recursive check of an input or a result. If it fails, {@link walk} finds the reason. */
export function isPlainData(value: unknown, maxDepth: number, maxObjects: number): boolean {
  return spend(value, maxDepth, maxObjects) >= 0;
}

/** Checks a value recursively, at a cost of 1 for each object. Returns the budget left; negative if refused. */
function spend(value: unknown, levels: number, budget: number): number {
  if (typeof value !== "object" || value === null) return isScalar(value) ? budget : -1;
  const kind = dataKindOf(value);
  if (levels === 0 || kind === undefined || checkKeys(value, kind) !== undefined) return -1;
  const items = kind === "Object" ? Object.values(value) : itemsOf(value, kind);
  let left = budget - 1;
  for (let at = 0; at < items.length && left >= 0; at++) {
    const item = items[at];
    left = item === undefined && !(at in items) ? -1 : spend(item, levels - 1, left);
  }
  return left;
}

/** A deep copy of plain data, in this realm. An object that occurs twice becomes two, and a Buffer becomes a Uint8Array. */
export function cloneData(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  switch (dataKindOf(value)) {
    case "Array":
      return [...(value as unknown[])].map(cloneData);
    case "Set":
      return new Set([...(value as Set<unknown>)].map(cloneData));
    case "Map":
      return cloneMap(value as Map<unknown, unknown>);
    case "Date":
      return new Date((value as Date).getTime());
    case "Uint8Array":
      return new Uint8Array(value as Uint8Array);
    default:
      return cloneObject(value);
  }
}

function cloneMap(map: Map<unknown, unknown>): Map<unknown, unknown> {
  const copy = new Map<unknown, unknown>();
  for (const [key, item] of map) copy.set(cloneData(key), cloneData(item));
  return copy;
}

function cloneObject(object: object): object {
  // The spread defines each key, so an assignment to `__proto__` does not reach the prototype.
  const copy: Record<string, unknown> = { ...object };
  for (const key of Object.keys(copy)) {
    const item = copy[key];
    if (typeof item === "object") copy[key] = cloneData(item);
  }
  return Object.getPrototypeOf(object) === null ? Object.setPrototypeOf(copy, null) : copy;
}

/** The kind of a plain object, also of one from another realm; undefined for an instance of any other class. */
export function dataKindOf(value: object): DataKind | undefined {
  const prototype: { constructor?: { name?: string } } | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return "Object";
  if (prototype === Array.prototype && Array.isArray(value)) return "Array";
  if (prototype === Uint8Array.prototype && ArrayBuffer.isView(value)) return "Uint8Array";
  const name = prototype.constructor?.name;
  if (name === "Object") return Object.getPrototypeOf(prototype) === null ? "Object" : undefined;
  if (name === "Array") return Array.isArray(value) ? name : undefined;
  const isDate = prototype === Date.prototype || FAKE_DATES.includes(name);
  const kind = isDate ? "Date" : name === "Buffer" ? "Uint8Array" : name;
  if (kind !== "Map" && kind !== "Set" && kind !== "Date" && kind !== "Uint8Array") return undefined;
  return Object.prototype.toString.call(value) === `[object ${kind}]` ? kind : undefined;
}

/** The contents of an object as one list. Keys and values alternate in that of a Map or a plain object. */
export function itemsOf(value: object, kind: DataKind): readonly unknown[] {
  if (kind === "Array") return value as unknown[];
  if (kind === "Set") return [...(value as Set<unknown>)];
  if (kind === "Map") return itemsOfMap(value as Map<unknown, unknown>);
  const items: unknown[] = [];
  if (kind === "Object") for (const key of Object.keys(value)) items.push(key, (value as Record<string, unknown>)[key]);
  return items;
}

function itemsOfMap(map: Map<unknown, unknown>): unknown[] {
  const items = new Array<unknown>(2 * map.size);
  let at = 0;
  map.forEach((item, key) => {
    items[at++] = key;
    items[at++] = item;
  });
  return items;
}

/**
 * Whether a value is plain data only in a state: a Buffer, or an array with holes or extra properties, such as the
 * result of `match()`. The items of such an array are its keys and values, like an object's, so holes cost nothing.
 */
export function isIrregular(value: object): boolean {
  if (!Array.isArray(value)) return ArrayBuffer.isView(value) && globalThis.Buffer?.isBuffer(value) === true;
  if (Object.values(value).length !== value.length) return true;
  // It may have as many extra properties as holes.
  return value.includes(undefined) && value.findIndex((_, at) => !(at in value)) >= 0;
}

const HOLE = Symbol("hole");

/** Checks one value, without its contents. Returns what is wrong with it, if anything. */
function visit(value: unknown, levels: Level[], options: WalkOptions): string | undefined {
  if (value === HOLE) return "a hole in an array";
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}`;
  if (typeof value !== "object" || value === null) return undefined;
  const kind = dataKindOf(value) ?? (isArgument(options) && hasEmptyPrototype(value) ? "Object" : undefined);
  if (kind === undefined) return `an instance of ${value.constructor?.name || "a class"}`;
  const entered = options.enter(value, levels.length);
  if (entered !== true) return entered === false ? undefined : entered;
  const { onIrregular } = options;
  let shape = kind;
  if (kind !== "Object" && onIrregular !== undefined && isIrregular(value)) {
    onIrregular(value);
    if (kind === "Array") shape = "Object";
  }
  const problem = onIrregular === undefined ? checkKeys(value, kind) : checkInState(value, shape);
  if (problem !== undefined) return problem;
  // Most objects are rows, which need no level of their own.
  if (shape !== "Object" || !Object.values(value).every(isScalar))
    levels.push({ kind: shape, items: itemsOf(value, shape), next: 0 });
  return undefined;
}

/**
 * Whether the value is an argument of a call, which is checked before it enters the log. A new rule or message for any
 * other value changes the outcomes that members store and compare. Only faked dates, which belong to tests, may do so.
 */
function isArgument({ root }: WalkOptions): boolean {
  return root === "input" || root === "caller";
}

/** Some parsers, such as Fastify's, give their objects an empty prototype instead of none. */
function hasEmptyPrototype(value: object): boolean {
  const prototype: object = Object.getPrototypeOf(value);
  return Object.getPrototypeOf(prototype) === null && Reflect.ownKeys(prototype).length === 0;
}

/** What to pass instead of an object of dayjs, Moment, Luxon, MobX or the user's own class, as a sentence to append. */
function hintFor(value: unknown): string {
  const object: object = Object(value);
  const method = ["toDate", "toJSDate"].find((name) => name in object);
  if (method !== undefined) return `. Pass value.${method}() instead`;
  const isObservable = Object.getOwnPropertySymbols(object).some((key) => key.description?.startsWith("mobx"));
  if (isObservable) return ". Pass MobX's toJS(value) instead";
  // structuredClone would refuse a built-in class such as URL, or keep one such as RegExp.
  const isOwnClass = dataKindOf(object) === undefined && Object.prototype.toString.call(object) === "[object Object]";
  return isOwnClass ? ". Pass its fields in a plain object instead, such as structuredClone(value)" : "";
}

/** Whether a value is plain data, and no object. */
export function isScalar(value: unknown): boolean {
  return value === null || (typeof value !== "object" && typeof value !== "function" && typeof value !== "symbol");
}

/** Says why a copy of an object would behave differently, whatever its contents are. */
function checkInState(value: object, kind: DataKind): string | undefined {
  const problem = kind === "Array" ? undefined : checkKeys(value, kind);
  if (problem !== undefined) return problem;
  if (kind === "Uint8Array" && value.constructor.name === "Buffer" && !isIrregular(value))
    return "a Buffer of a package, which would return as a Uint8Array";
  if (kind !== "Object")
    return hasExtraProperty(value, kind) ? `${withArticle(kind)} with an extra property` : undefined;
  for (const key of Object.getOwnPropertyNames(value)) {
    const property = Object.getOwnPropertyDescriptor(value, key);
    if (property?.writable === undefined) return `an object with a getter or setter for ${key}`;
    if (property.enumerable !== true && !(key === "length" && Array.isArray(value)))
      return `an object with the hidden property ${key}`;
  }
  return undefined;
}

/** Finds the properties that {@link checkKeys} overlooks, without making a string of each index. */
function hasExtraProperty(value: object, kind: DataKind): boolean {
  // The undo log gives a collection a hidden iterator.
  const isCollection = kind === "Map" || kind === "Set";
  if (Object.getOwnPropertySymbols(value).some((key) => !isCollection || key !== Symbol.iterator)) return true;
  return kind === "Uint8Array" && hasNamedProperty(value as Uint8Array);
}

function withArticle(kind: DataKind): string {
  return `${kind === "Array" ? "an" : "a"} ${kind}`;
}

/** Refuses keys that would not be encoded. A long array's keys are not listed, as that would block the process. */
function checkKeys(value: object, kind: DataKind): string | undefined {
  if (kind === "Object")
    return Object.getOwnPropertySymbols(value).length > 0 ? "an object with a symbol as a key" : undefined;
  const length = Array.isArray(value) ? value.length : 0;
  if (kind === "Uint8Array" || length > VALUES_PER_STEP) return undefined;
  const key = Object.keys(value)[length];
  return key === undefined ? undefined : `${withArticle(kind)} with the extra property ${key}`;
}

function pathOf(levels: readonly Level[]): string {
  if (levels.length <= 2 * PATH_ENDS) return levels.map(stepOf).join("");
  return `${pathOf(levels.slice(0, PATH_ENDS))}…${pathOf(levels.slice(-PATH_ENDS))}`;
}

function stepOf({ items, kind, next }: Level): string {
  const position = next - 1;
  if (kind === "Array") return `[${position}]`;
  if (kind === "Set") return `.values()[${position}]`;
  if (position % 2 === 0) return `.keys()[${position / 2}]`;
  const key = items[position - 1];
  if (typeof key === "object" && key !== null) return `.values()[${(position - 1) / 2}]`;
  const text = typeof key === "string" ? JSON.stringify(key) : String(key);
  if (kind === "Map") return `.get(${text})`;
  return IDENTIFIER.test(String(key)) ? `.${key}` : `[${text}]`;
}
