/** Finds the paths at which plain data differs. The order of keys does not count. */

import { inspect } from "node:util";
import { areEqualStates } from "../../../host/machine/equality.js";
import { dataKindOf } from "../../../host/machine/plain-data.js";

/** The first path at which two values differ, and both values there, as text. */
export interface Difference {
  /** The path to the difference, such as `.jobs[3].token`; empty if the values themselves differ. */
  readonly path: string;
  readonly one: string;
  readonly other: string;
}

const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;
const MAX_TEXT = 200;
const ABSENT = Symbol("nothing");
const ABSENT_TEXT = "nothing";

/** A value on one line, cut if it is long. */
export function show(value: unknown): string {
  if (value === ABSENT) return ABSENT_TEXT;
  const text = inspect(value, { depth: 4, breakLength: Number.POSITIVE_INFINITY, compact: true }).replaceAll(
    "[Object: null prototype] ",
    "",
  );
  return text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text;
}

interface Pair {
  readonly one: unknown;
  readonly other: unknown;
  readonly parent?: Pair;
  /** Makes the step in the path from the parent to this pair, only if it is needed. */
  readonly step?: () => string;
}

interface Comparison {
  /** Whether the order of the entries of maps and sets counts. */
  readonly isOrdered?: boolean;
  /** Whether the items of arrays are matched by their content, and not by their position. That is slow. */
  readonly isAligned?: boolean;
}

export function findDifference(one: unknown, other: unknown, comparison: Comparison = {}): Difference | undefined {
  const [first] = differencesOf(one, other, comparison);
  return first;
}

/** The first difference between two states, by the definition with which real members raise the alarm CORRUPT. */
export function findStateDifference(one: unknown, other: unknown, isAligned = false): Difference | undefined {
  if (areEqualStates(one, other)) return undefined;
  return findDifference(one, other, { isOrdered: true, isAligned }) ?? { path: "", one: show(one), other: show(other) };
}

/** The first difference between a state before and after a change. Items of arrays are matched by their content. */
export function findChange(before: unknown, after: unknown): Difference | undefined {
  return findStateDifference(before, after, true);
}

export function changeLine({ one, other, path }: Difference): string {
  return `  state${path}: ${other === ABSENT_TEXT ? `${one} was deleted` : `${one} before, ${other} after`}`;
}

/** Yields the differences between two values, without recursion, because a state may be deep or circular. */
export function* differencesOf(one: unknown, other: unknown, comparison: Comparison): Generator<Difference> {
  const compared = new Map<object, Set<unknown>>();
  const stack: Pair[] = [{ one, other }];
  for (let pair = stack.pop(); pair !== undefined; pair = stack.pop()) {
    if (Object.is(pair.one, pair.other)) continue;
    const partners = isObject(pair.one) ? (compared.get(pair.one) ?? new Set()) : undefined;
    if (partners?.has(pair.other) === true) continue;
    if (partners !== undefined) compared.set(pair.one as object, partners.add(pair.other));
    const children = childrenOf(pair, comparison);
    if (children === undefined) yield { path: pathOf(pair), one: show(pair.one), other: show(pair.other) };
    else for (const child of children.reverse()) stack.push(child);
  }
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** The step to a property in a path, such as `.name` or `["odd name"]`. */
export function propertyStep(key: string): string {
  return IDENTIFIER.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

/** The pairs of parts that may differ; undefined if the values differ as a whole. */
function childrenOf(parent: Pair, { isAligned, isOrdered }: Comparison): Pair[] | undefined {
  const { one, other } = parent;
  if (!isObject(one) || !isObject(other)) return undefined;
  const kind = dataKindOf(one);
  if (kind !== dataKindOf(other)) return undefined;
  if (kind === "Date") return Object.is(Number(one), Number(other)) ? [] : undefined;
  if (kind === "Uint8Array" && Buffer.compare(one as Uint8Array, other as Uint8Array) === 0) return [];
  if (kind === "Array" && isAligned) return alignedPairs(parent, one as unknown[], other as unknown[]);
  if (kind === "Array" || kind === "Uint8Array") return itemPairs(parent, one as unknown[], other as unknown[], "");
  if (kind === "Set" || kind === "Map") {
    const [mine, theirs] = [one as Collection, other as Collection];
    const order = isOrdered ? itemPairs(parent, [...mine.keys()], [...theirs.keys()], ".keys()") : [];
    return [...collectionPairs(parent, mine, theirs), ...order];
  }
  const valueIn = (object: object, key: string) => (Object.hasOwn(object, key) ? Reflect.get(object, key) : ABSENT);
  const keys = [...Object.keys(one), ...Object.keys(other).filter((key) => !Object.hasOwn(one, key))];
  return keys.map((key) => ({
    one: valueIn(one, key),
    other: valueIn(other, key),
    parent,
    step: () => propertyStep(key),
  }));
}

function itemPairs(parent: Pair, one: ArrayLike<unknown>, other: ArrayLike<unknown>, prefix: string): Pair[] {
  const itemIn = (items: ArrayLike<unknown>, at: number) => (at < items.length ? items[at] : ABSENT);
  const pairs: Pair[] = [];
  for (let at = 0; at < Math.max(one.length, other.length); at++) {
    const [mine, theirs] = [itemIn(one, at), itemIn(other, at)];
    if (!Object.is(mine, theirs)) pairs.push({ one: mine, other: theirs, parent, step: () => `${prefix}[${at}]` });
  }
  return pairs;
}

/** Pairs each item with its own later form, so that a deleted row does not look like a change of all rows after it. */
function alignedPairs(parent: Pair, one: unknown[], other: unknown[]): Pair[] {
  const firstField = (item: unknown) => (isObject(item) ? Object.values(item)[0] : item);
  const keysBy = (part: (item: unknown) => unknown) =>
    [one, other].map((items) => items.map((item) => show(part(item)))) as [string[], string[]];
  const areUnique = (lists: string[][]) => lists.every((keys) => new Set(keys).size === keys.length);
  const ids = keysBy(firstField);
  const [mine, theirs] = areUnique(ids) ? ids : keysBy((item) => item);
  if (one.length === other.length && !areUnique([mine, theirs])) return itemPairs(parent, one, other, "");
  const pairs: Pair[] = [];
  for (let from = 0, to = 0; from < one.length || to < other.length; ) {
    const stays = theirs.includes(mine[from] as string, to);
    const wasThere = mine.includes(theirs[to] as string, from);
    // Positive if the first array's item was deleted, and negative if the second array's item was added.
    let surplus = stays === wasThere ? one.length - from - (other.length - to) : stays ? -1 : 1;
    if (mine[from] === theirs[to]) surplus = 0;
    const at = surplus < 0 ? to : from;
    const [before, after] = [surplus < 0 ? ABSENT : one[from++], surplus > 0 ? ABSENT : other[to++]];
    pairs.push({ one: before, other: after, parent, step: () => `[${at}]` });
  }
  return pairs;
}

type Collection = Set<unknown> | Map<unknown, unknown>;

/** Pairs the entries of two maps or sets. Keys that are objects cannot be looked up, so they are paired in order. */
function collectionPairs(parent: Pair, one: Collection, other: Collection): Pair[] {
  const isMap = "get" in one;
  const valueIn = (collection: Collection, key: unknown) => {
    if (!("get" in collection)) return collection.has(key);
    return collection.has(key) ? collection.get(key) : ABSENT;
  };
  const keys = [...one.keys(), ...[...other.keys()].filter((key) => !one.has(key))].filter((key) => !isObject(key));
  const withObjectKeys = (collection: Collection) =>
    [...collection.entries()].filter(([key]) => isObject(key)).map((entry) => (isMap ? entry : entry[0]));
  return [
    ...keys.map((key) => ({
      one: valueIn(one, key),
      other: valueIn(other, key),
      parent,
      step: () => `.${isMap ? "get" : "has"}(${show(key)})`,
    })),
    ...itemPairs(parent, withObjectKeys(one), withObjectKeys(other), isMap ? ".entries()" : ".values()"),
  ];
}

function pathOf(pair: Pair): string {
  const steps: string[] = [];
  for (let each: Pair | undefined = pair; each?.step !== undefined; each = each.parent) steps.push(each.step());
  return steps.reverse().join("");
}
