/**
 * All short sequences of operations on one object, against plain data. Each command runs twice on the same state: first
 * it is undone, and then it is kept. A sequence runs as one command, and a short one also as two.
 */

import { expect, it } from "vitest";
import { byExtent } from "../../../support/extent.js";
import { change, fingerprintOf, range, undone } from "./examples.js";
import { contentsOf, describeGraph, isObject, isSameGraph, showScalar } from "./graphs.js";

type Row = { count: number };
type State<Target> = { it: Target; row: Row };
/** As methods, they let one list hold subjects of all kinds. */
type Operations<Target> = Record<string, { run(it: Target, row: Row): unknown }["run"]>;
type Fields = Record<string, unknown>;

interface Subject<Target> {
  /** `row` is also a field of the state. */
  make(row: Row): Target;
  readonly operations: Operations<Target>;
  /** Runs at the start of each command. The function that it returns runs at the end, and gives what it has seen. */
  begin?(it: Target): (() => unknown[]) | undefined;
  /** The length of the sequences, if the object is too large for the usual one. */
  readonly length?: number;
  /** Set if a checksum tells all results of one command apart. That of an array does not follow items that move. */
  readonly isKeyed?: boolean;
}

const LENGTH = 3;
const EXTRA_LENGTH = byExtent({ quick: 0, all: 1 });

/** Writes to an item that was read from the object, so the item must be a view. */
const count = (item: unknown) => isObject(item) && "count" in item && (item as Row).count++;

const ON_OBJECTS: Operations<Fields> = {
  "set a": (it) => Reflect.set(it, "a", 5),
  "set a back": (it) => Reflect.set(it, "a", 1),
  "add c": (it) => Reflect.set(it, "c", undefined),
  "add 7": (it, row) => Reflect.set(it, 7, [row]),
  "delete a": (it) => delete it["a"],
  "delete b": (it) => delete it["b"],
  "delete c": (it) => delete it["c"],
  "count b": (it) => count(it["b"]),
  look: (it) => ["a" in it, Object.hasOwn(it, "c"), it["a"]].join(),
};

const ON_ARRAYS: Operations<unknown[]> = {
  push: (it, row) => it.push([row]),
  pop: (it) => count(it.pop()),
  unshift: (it) => it.unshift(5, 6),
  shift: (it) => count(it.shift()),
  "replace one by two": (it, row) => count(it.splice(1, 1, row, 7)[0]),
  "remove two": (it) => it.splice(-3, 2).length,
  "set 1": (it) => Reflect.set(it, 1, isObject(it[1]) ? 9 : `${it[1]}+`),
  "set 4": (it) => Reflect.set(it, 4, undefined),
  "delete 1": (it) => delete it[1],
  "set the length": (it) => Reflect.set(it, "length", 2),
  reverse: (it) => it.reverse() === it,
};

/** An item that moves may equal the one that was assigned at its new index. */
const ON_NEIGHBOURS: Operations<unknown[]> = {
  "copy the last": (it) => Reflect.set(it, 1, it.at(-1)),
  "remove 1": (it) => it.splice(1, 1).length,
  "replace 1": (it) => it.splice(1, 1, 8).length,
  "set 1": (it) => Reflect.set(it, 1, 9),
};

const ON_MAPS: Operations<Map<unknown, unknown>> = {
  "set 0": (it) => it.set(-0, "zero") === it,
  "add c": (it) => it.set("c", undefined).size,
  "add the row": (it, row) => it.set(row, 1).size,
  "delete 0": (it) => it.delete(0),
  "delete c": (it) => it.delete("c"),
  "delete the first": (it) => it.delete(it.keys().next().value),
  clear: (it) => it.clear(),
  look: (it, row) => [it.has(0), it.get(0), it.has(row), count(it.get(1))].join(),
};

const ON_SETS: Operations<Set<unknown>> = {
  "add 0": (it) => it.add(-0) === it,
  "add c": (it) => it.add("c").size,
  "add the row": (it, row) => it.add(row).size,
  "delete 0": (it) => it.delete(0),
  "delete c": (it) => it.delete("c"),
  "delete the first": (it) => it.delete(it.keys().next().value),
  clear: (it) => it.clear(),
  look: (it, row) => [it.has(0), it.has(row), [...it].filter(isObject).map(count)].join(),
};

/** An iterator that has begun before the operations, and ends after them. */
function iterating(it: { keys(): IterableIterator<unknown> }): () => unknown[] {
  const iterator = it.keys();
  iterator.next();
  return () => [...iterator];
}

/** Leaves an array as it is, but makes later assignments share their steps. */
function afterManySteps(it: unknown[]): undefined {
  for (const each of range(16)) it.splice(it.push(each) - 1);
}

const mapOf = (size: number, row: Row) => new Map<unknown, unknown>(range(size).map((id) => [id, id === 1 ? row : id]));
const maps = (make: (row: Row) => Map<unknown, unknown>, length = LENGTH): Subject<Map<unknown, unknown>> => ({
  make,
  operations: ON_MAPS,
  begin: iterating,
  length,
  isKeyed: true,
});
const sets = (make: (row: Row) => Set<unknown>, length = LENGTH): Subject<Set<unknown>> => ({
  make,
  operations: ON_SETS,
  begin: iterating,
  length,
  isKeyed: true,
});

/** Each with the fingerprint of its checksums, which are a format. A large collection hides the keys that it deletes. */
const SUBJECTS: [name: string, fingerprint: string, subject: Subject<object>][] = [
  ["an object", "6009a21dd3fa", { make: (b) => ({ a: 1, b, z: 0 }), operations: ON_OBJECTS, isKeyed: true }],
  ["an array", "6ab8e969282b", { make: (row) => [1, row, 3], operations: ON_ARRAYS }],
  [
    "an array after many steps",
    "6ab8e969282b",
    { make: (row) => [1, row, 3], operations: ON_ARRAYS, begin: afterManySteps },
  ],
  [
    "an array with equal neighbours",
    "23fa671f8b05",
    { make: (row) => [1, row, 3], operations: ON_NEIGHBOURS, begin: afterManySteps },
  ],
  ["a small Map", "ea522a328397", maps((row) => mapOf(3, row))],
  ["a large Map", "7d5781d4a379", maps((row) => mapOf(34, row))],
  ["a frozen Map", "8eededf1bf21", maps((row) => Object.freeze(mapOf(34, row)), 2)],
  [
    "a Map that each command freezes",
    "8eededf1bf21",
    { ...maps((row) => mapOf(34, row), 2), begin: (it: Map<unknown, unknown>) => iterating(Object.freeze(it)) },
  ],
  ["a small Set", "60809d95a673", sets(() => new Set(range(3)))],
  ["a large Set with an object", "fad5951faaf0", sets((row) => new Set([...range(33), [row]]))],
  ["a frozen Set", "a9f01e5f0e98", sets(() => Object.freeze(new Set(range(3))), 2)],
  ["a very large Set", "40b40aedeea9", sets(() => new Set(range(1026)), 2)],
  [
    "a Date",
    "28f7577d3330",
    {
      make: () => new Date(5),
      operations: {
        add: (it: Date) => it.setTime(it.getTime() + 1),
        "set back": (it: Date) => it.setTime(5),
        invalidate: (it: Date) => it.setTime(Number.NaN),
      },
      isKeyed: true,
    },
  ],
  [
    "bytes",
    "a33074236a74",
    {
      make: () => Uint8Array.of(1, 2, 3),
      operations: {
        "set the first": (it: Uint8Array) => it.set([3]),
        "set the last": (it: Uint8Array) => it.subarray(2).fill(0).length,
        reverse: (it: Uint8Array) => it.reverse() === it,
      },
      isKeyed: true,
    },
  ],
];

function sequencesOf(names: readonly string[], length: number): string[][] {
  if (length === 0) return [[]];
  return [[], ...names.flatMap((name) => sequencesOf(names, length - 1).map((rest) => [name, ...rest]))];
}

/** Runs commands, and returns the checksum of each command and the last state. */
function compare(subject: Subject<object>, commands: readonly string[][]) {
  const start = (row = { count: 0 }): State<object> => ({ it: subject.make(row), row });
  const [plain, live] = [start(), start()];
  const checksums = commands.map((names, at) => {
    const command = ({ it, row }: State<object>) => {
      const end = subject.begin?.(it);
      const results = names.map((name) => subject.operations[name]?.(it, row));
      const seen = [...results, ...(end?.() ?? []), Reflect.get(it, "size"), ...contentsOf(it), row.count];
      return seen.map((item) => (isObject(item) ? item === row : showScalar(item))).join();
    };
    const check = (isRight: boolean, what: string) =>
      isRight || expect.unreachable(`${JSON.stringify(commands)}, command ${at}: ${what}`);
    const refused = undone(live, command);
    check(isSameGraph(live, plain), "the undoing leaves another state");
    const copy = at > 0 ? structuredClone(plain) : undefined;
    const [expected, { checksum, value }] = [command(plain), change(live, command)];
    check(value === expected && refused === expected, `it sees ${refused} and then ${value}, not ${expected}`);
    check(isSameGraph(live, plain), "it leaves another state");
    check(copy === undefined || change(copy, command).checksum === checksum, "a copy has another checksum");
    return checksum;
  });
  return { checksums, plain };
}

it.each(SUBJECTS)("%s", (_, fingerprint, subject) => {
  const { isKeyed, length = LENGTH, operations } = subject;
  const pinned: number[] = [];
  const states = new Map<number | undefined, string>();
  for (const sequence of sequencesOf(Object.keys(operations), length + EXTRA_LENGTH)) {
    const { checksums, plain } = compare(subject, [sequence]);
    if (sequence.length <= length) pinned.push(...checksums);
    const cuts = sequence.length <= 2 + 2 * EXTRA_LENGTH ? range(sequence.length).slice(1) : [];
    for (const cut of cuts) compare(subject, [sequence.slice(0, cut), sequence.slice(cut)]);
    if (isKeyed !== true && sequence.length > 1) continue;
    // The order of an object's keys is no part of the state.
    const isFields = Object.getPrototypeOf(plain.it) === Object.prototype;
    const state = describeGraph(isFields ? [Object.entries(plain.it).sort(), plain.row] : plain);
    const other = states.get(checksums[0]) ?? state;
    if (other !== state) expect.unreachable(`${sequence} leaves ${state}, but has the checksum of ${other}`);
    states.set(checksums[0], state);
  }
  expect(fingerprintOf(pinned)).toBe(fingerprint);
});
