/**
 * Containers that grow and shrink across each size at which the undo log, its checksum, the state's hash or a snapshot
 * changes its method. The same commands run on these states:
 *
 *   plain       no undo log
 *   live        a member that has run all along. It undoes each command once before it keeps it
 *   fresh       a member that loads a snapshot before each command
 *   restarted   a member that does so now and then; only in the stories of small containers
 */

import { describe, expect, it } from "vitest";
import { hashOf } from "../../../../host/machine/equality.js";
import { Random } from "../../../../sim/base/random.js";
import { byExtent, exhaustiveTest } from "../../../support/extent.js";
import { reload } from "./differential.js";
import { change, fingerprintOf, range, undone } from "./examples.js";
import { contentsOf, isObject, isSameGraph } from "./graphs.js";

/** A kind of container. Each of its items stands for an id. */
interface Kind<Container> {
  make(ids: readonly number[]): Container;
  /**
   * Removes some items from a position on, and adds others.
   * @returns the container, which is a new one if its size is fixed
   */
  edit(it: Container, at: number, count: number, ids: readonly number[]): Container;
}

type Fields = Record<string, unknown>;

const itemOf = (id: number) => (id % 16 === 1 ? { id } : id);

const ARRAY: Kind<unknown[]> = {
  make: (ids) => ids.map(itemOf),
  edit(it, at, count, ids) {
    it.splice(at, count, ...ids.map(itemOf));
    return it;
  },
};

const ARRAY_IN_STEPS: Kind<unknown[]> = {
  make: ARRAY.make,
  edit(it, at, count, ids) {
    for (const _ of range(count)) Array.prototype.splice.call(it, at, 1);
    for (const id of ids) Array.prototype.splice.call(it, at, 0, itemOf(id));
    return it;
  },
};

function keyed<Container>(
  empty: () => Container,
  keys: (it: Container) => Iterable<unknown>,
  add: (it: Container, id: number) => unknown,
  remove: (it: Container, key: unknown) => unknown,
): Kind<Container> {
  const edit: Kind<Container>["edit"] = (it, at, count, ids) => {
    if (count > 0) for (const key of [...keys(it)].slice(at, at + count)) remove(it, key);
    for (const id of ids) add(it, id);
    return it;
  };
  return { make: (ids) => edit(empty(), 0, 0, ids), edit };
}

const fields = (empty: () => Fields, keyOf: (id: number) => string) =>
  keyed(
    empty,
    Object.keys,
    (it, id) => Reflect.set(it, keyOf(id), itemOf(id)),
    (it, key) => delete it[key as string],
  );
const set = (memberOf: (id: number) => unknown) =>
  keyed(
    () => new Set<unknown>(),
    (it) => it,
    (it, id) => it.add(memberOf(id)),
    (it, key) => it.delete(key),
  );

const OBJECT = fields(
  () => ({}),
  (id) => `k${id}`,
);
const DICTIONARY = fields(() => Object.create(null), String);
const SET = set((id) => id);
const SET_WITH_OBJECTS = set(itemOf);
const MAP = keyed(
  () => new Map<unknown, unknown>(),
  (it) => it.keys(),
  (it, id) => it.set(id, itemOf(id)),
  (it, key) => it.delete(key),
);

const BYTES: Kind<Uint8Array> = {
  make: (ids) => Uint8Array.from(ids),
  edit(it, at, count, ids) {
    if (count !== ids.length) return Uint8Array.from([...it.subarray(0, at), ...ids, ...it.subarray(at + count)]);
    it.set(ids, at);
    return it;
  },
};

const TEXT: Kind<string> = {
  make: (ids) => ids.map((id) => "abcdefé€"[id % 8]).join(""),
  edit: (it, at, count, ids) => it.slice(0, at) + TEXT.make(ids) + it.slice(at + count),
};

/**
 * Each kind with its sizes, and the fingerprint of its checksums and hashes, which are formats.
 *
 *   32              the fields that name an object, the budget of an item, a collection that is copied, shared steps
 *   64              the items of one step of an array, and of one frame of a snapshot
 *   512             the budget of a value, and the inline items of a snapshot
 *   1,024           a Set that is copied; the characters or bytes of an item
 *   4,096           the items of a written value
 *   8,192           the items that an array gets back at once
 *   16,384          the characters or bytes of a value; the keys that are remembered of a large object
 *   16,352          the same for the only item of a written array
 *
 * An entry of a Map counts as two items. Each kind also passes the size from which the state's hash remembers an object.
 */
const KINDS: [name: string, sizes: number[], fingerprint: string, kind: Kind<unknown>][] = [
  ["an array", [32, 64, 512, 4096, 8192], "f572adcd9251", ARRAY],
  ["an array that changes item by item", [32], "e8bf31671a87", ARRAY_IN_STEPS],
  ["an object", [32, 512, 4096], "2f0eef9b58ee", OBJECT],
  ["a dictionary with numbers as keys", [32, 512], "290c6317a96a", DICTIONARY],
  ["a Map", [16, 32, 256, 2048], "dbf494bae98c", MAP],
  ["a Set", [32, 512, 1024, 4096], "dcd9a037a92f", SET],
  ["a Set with objects", [32, 1024], "bfa43b88e234", SET_WITH_OBJECTS],
  ["bytes", [1024, 16_352], "15e205bb5a7b", BYTES],
  ["a text", [1024, 16_352, 16_384], "11776e992fd2", TEXT],
];

/** The sizes in a story. It crosses `size` item by item and in jumps, and also jumps by that many items. */
function pathAround(size: number): number[] {
  const near = size <= 512 ? [-2, -1, 0, 1, 2, 2, 1, 0, 0, -1, -2, 40, 0] : [0, 1, 0, -1];
  return [
    ...near.map((offset) => size + offset),
    2,
    size + 3,
    2,
    ...(size <= 512 ? [size + 2, 2, size + 1, 0, size] : []),
  ];
}

/** @returns all checksums, and the hash of each state */
async function runStory(kind: Kind<unknown>, path: readonly number[], seed: number): Promise<number[]> {
  const random = new Random(seed);
  let size = path[0] as number;
  let lastId = size;
  const isSmall = Math.max(...path) < 2048;
  const start = () => ({ it: kind.make(range(size)), slots: new Map<number, unknown>(), many: [] as unknown[] });
  const [plain, live] = [start(), start()];
  let restarted = start();
  const numbers: number[] = [];
  for (const [step, next] of path.entries()) {
    // A step that keeps the size replaces an item.
    const replaced = next === size ? 1 : 0;
    const count = Math.max(size - next, replaced);
    const ids = range(Math.max(next - size, replaced)).map(() => lastId++);
    // A jump down to two items keeps both ends, so that the undoing must refill the middle.
    const at = next === 2 ? 1 : random.pick([0, size - count, random.below(size - count + 1)]);
    // The container is hashed as the changed object, as a written value, as a part of one, and as one of many items.
    const command = (state: typeof plain) => {
      const it = kind.edit(state.it, at, count, ids);
      state.it = it;
      state.slots.clear();
      state.slots.set(step + 1, it).set(-step - 1, [it]);
      state.many.splice(0, state.many.length, ...range(64 + (step % 2)), it);
      if (!isObject(it) || size > 512) return undefined;
      return contentsOf(it)
        .map((item) => (isObject(item) ? (item as { id: number }).id++ : item))
        .join();
    };
    const check = (isRight: boolean, what: string) =>
      isRight || expect.unreachable(`seed ${seed}, step ${step}, from size ${size} to ${next}: ${what}`);
    const refused = undone(live, command);
    check(isSameGraph(live, plain), "the undoing leaves another state");
    const fresh = await reload(live);
    if (isSmall && random.oneIn(4)) restarted = await reload(restarted);
    const expected = command(plain);
    const members = Object.entries({ live, fresh, ...(isSmall && { restarted }) });
    const endings = members.map(([name, state]) => {
      const { checksum, value } = change(state, command);
      check(value === expected && refused === expected, `the ${name} member has another result`);
      check(isSameGraph(state, plain), `the ${name} member has another state`);
      const { high, low } = hashOf(state);
      return [checksum, high, low];
    });
    check(new Set(endings.map(String)).size === 1, `the members' checksums and hashes are ${endings.join(" and ")}`);
    numbers.push(...(endings[0] as number[]));
    size = next;
  }
  return numbers;
}

describe.each(KINDS)("%s", (_, sizes, fingerprint, kind) => {
  it(`behaves alike on all members around the sizes ${sizes.join(", ")}`, async () => {
    const numbers: number[] = [];
    for (const size of sizes) numbers.push(...(await runStory(kind, pathAround(size), size)));
    expect(fingerprintOf(numbers)).toBe(fingerprint);
  });

  it("behaves alike on all members at random sizes near those", async () => {
    for (const seed of range(byExtent({ quick: 2, all: 60 }))) {
      const random = new Random(seed);
      const usable = sizes.filter((size) => size <= byExtent({ quick: 64, all: 8192 }) || size === sizes[0]);
      const path = range(16).map(() => (usable[random.below(usable.length)] as number) + random.between(-3, 3));
      await runStory(kind, path, seed);
    }
  });
});

exhaustiveTest("an object behaves alike on all members when only some of its keys are remembered", async () => {
  await runStory(OBJECT, [16_385, 4097, 4096, 33, 32], 1);
});

describe("the checksum of a written value", () => {
  const checksumOf = (value: unknown) => change<Fields>({}, (state) => Reflect.set(state, "it", value)).checksum;

  /** The given positions at which another item changes the checksum. */
  function noticed(kind: Kind<unknown>, size: number, positions: number[], wrap = (it: unknown) => it): number[] {
    const checksumWith = (at: number) =>
      checksumOf(wrap(kind.make(range(size).map((id) => (id === at ? id + 100_003 : id)))));
    const original = checksumWith(-1);
    return positions.filter((at) => checksumWith(at) !== original);
  }

  it.each<[string, number, Kind<unknown>]>([
    ["an array", 4096, ARRAY],
    ["an object", 4096, OBJECT],
    ["a Map", 2048, MAP],
    ["a Set", 4096, SET],
    ["a text", 16_384, TEXT],
    ["bytes", 20_001, BYTES],
  ])("covers all of %s up to the size %i", (_, size, kind) => {
    const positions = [0, 1, size >> 1, size - 1];
    expect(noticed(kind, size, positions)).toEqual(positions);
  });

  it("covers both ends of a longer array, and the start of a larger collection", () => {
    expect(noticed(ARRAY, 4097, [0, 255, 256, 3840, 3841, 4096])).toEqual([0, 255, 3841, 4096]);
    expect(noticed(MAP, 2049, [0, 2047, 2048])).toEqual([0, 2047]);
    expect(noticed(SET, 4097, [0, 4095, 4096])).toEqual([0, 4095]);
  });

  it("covers a part of the value within the budget", () => {
    const inArray = (it: unknown) => [it];
    expect(noticed(SET, 512, [0, 510, 511], inArray)).toEqual([0, 510]);
    expect(noticed(BYTES, 16_353, [0, 16_351, 16_352], inArray)).toEqual([0, 16_351]);
  });

  it("covers a short text even in a part with little budget", () => {
    const inRows = (it: unknown) => range(100).map(() => ({ inner: { it } }));
    expect([1024, 1025].map((size) => noticed(TEXT, size, [0], inRows))).toEqual([[0], []]);
  });

  it("covers the length of anything larger, other than an object", () => {
    for (const kind of [ARRAY, MAP, SET, TEXT, BYTES] as Kind<unknown>[])
      expect(checksumOf([kind.make(range(17_000))])).not.toBe(checksumOf([kind.make(range(17_001))]));
  });
});

it("the checksum tells changed objects apart by their fields, if they have at most 32", () => {
  const checksumOf = (size: number, name: string) =>
    change({ it: { ...OBJECT.make(range(size - 1)), name } }, ({ it }) => Reflect.set(it, "k0", -1)).checksum;
  expect([32, 33].map((size) => checksumOf(size, "ada") !== checksumOf(size, "bob"))).toEqual([true, false]);
});

it("native code sees a deletion at once in a collection that is copied", () => {
  const isSeen = (size: number) =>
    change({ it: MAP.make(range(size)) }, ({ it }) => it.delete(0) && !Map.prototype.has.call(it, 0)).value;
  expect([32, 33].map(isSeen)).toEqual([true, false]);
});
