/** A store whose memory is reused, as that of a server is. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import { NO_END } from "../../../host/kv/key-range.js";
import { KvMachine } from "../../../host/kv/machine.js";
import type { Allocator } from "../../../host/kv/mvcc/allocator.js";
import { SLAB_BYTES, SLABS, Slabs } from "../../../host/kv/mvcc/slabs.js";
import { RangeRead } from "../../../host/kv/range-read.js";
import { SESSION_LIMITS } from "../../../host/session/limits.js";
import { bufferBytes, untilCollected } from "../../support/garbage.js";
import { freeNodePorts, Nodes } from "../server/service/nodes.js";

const RUBBISH = 0xee;
const ALL = { key: NO_END, end: NO_END };

/** It must stay: if V8 collects a registry whose finalizers are due, it calls none of any registry again. */
const OWNERS = new FinalizationRegistry<() => void>((scribble) => scribble());

/** Its memory is full of rubbish when it is taken, and again once its owner is gone. */
class Scribbler implements Allocator {
  /** Bytes of records that have an owner. */
  used = 0;

  take: Allocator["take"] = (use, length, make) => {
    const bytes = new Uint8Array(8 + length).fill(RUBBISH);
    const owner = make(bytes.buffer, 8);
    this.#watch(owner, bytes, use === "records" ? length : 0);
    return owner;
  };

  #watch(owner: object, bytes: Uint8Array, counted: number): void {
    this.used += counted;
    OWNERS.register(owner, () => {
      bytes.fill(RUBBISH);
      this.used -= counted;
    });
  }
}

const keyOf = (number: number) => new TextEncoder().encode(`key/${String(number).padStart(6, "0")}`);
const bytesOf = (number: number, length = 50) => new Uint8Array(length).fill(number % 200);

class Store {
  readonly machine: KvMachine;

  constructor(allocator?: Allocator) {
    this.machine = new KvMachine(SESSION_LIMITS, allocator);
    this.machine.space.raise(1);
  }

  get bytes(): number {
    return this.machine.space.history.log.bytes;
  }

  /** Sets the first keys, except those that `isLeft` names. */
  put(count: number, length?: number, isLeft = (_: number) => false): void {
    for (let number = 0; number < count; number++) {
      if (isLeft(number)) continue;
      this.machine.space.put({ ...this.#change(number), value: bytesOf(number, length), lease: 0n });
    }
  }

  delete(count: number): void {
    for (let number = 0; number < count; number++) this.machine.space.delete(this.#change(number));
  }

  compact(): void {
    const { space } = this.machine;
    space.compact(space.revision);
    this.clean();
  }

  clean(): void {
    while (this.machine.space.history.clean(1000));
  }

  readAll() {
    const { space } = this.machine;
    const read = new RangeRead(space, ALL, space.history.revision);
    while (read.step());
    return read.result().kvs;
  }

  #change(number: number) {
    const revision = this.machine.space.history.revision + 1;
    return { key: keyOf(number), revision, index: revision };
  }
}

test("the content does not depend on what was in the memory before", () => {
  const digests = [new Store(), new Store(new Scribbler())].map((store) => {
    store.put(3000);
    store.delete(1000);
    store.put(2000, 70, (number) => number % 3 === 0);
    store.compact();
    store.machine.restore(Buffer.concat([...store.machine.snapshot()]));
    return store.machine.digest();
  });
  expect(digests[1]).toBe(digests[0]);
});

describe.each([10, 3000])("of %d keys", (count) => {
  const expected = Array.from({ length: count }, (_, number) => [keyOf(number), bytesOf(number)]);

  test("keys and values that were read stay as they are when the store is gone", async () => {
    const memory = new Scribbler();
    const store = new Store(memory);
    store.put(count);
    const pairs = Array.from(store.readAll(), ({ key, value }) => [key, value]);
    const entry = store.machine.get("key/000001");
    store.machine.vacate();
    await untilCollected(() => memory.used === 0);
    expect(pairs).toEqual(expected);
    expect(entry?.value).toEqual(bytesOf(1));
  });

  test("a result keeps its own records, and no others", async () => {
    const memory = new Scribbler();
    const store = new Store(memory);
    store.put(count);
    const [kvs, { bytes }] = [store.readAll(), store];
    store.put(count, 10_000);
    store.machine.vacate();
    await untilCollected(() => memory.used === bytes);
    expect(Array.from(kvs, ({ key, value }) => [key, value])).toEqual(expected);
  });
});

test("reads, snapshots and the index find their keys after the records have moved", async () => {
  const memory = new Scribbler();
  const [store, other] = [new Store(memory), new Store()];
  for (const one of [store, other]) {
    one.put(3000);
    one.put(3000, 50, (number) => number % 4 === 0);
    // The work of it comes later.
    one.machine.space.compact(one.machine.space.revision);
  }
  const { space } = store.machine;
  const counting = new RangeRead(space, { ...ALL, countOnly: true }, space.history.revision - 1);
  counting.step();
  const rest = store.machine.snapshot()[Symbol.iterator]();
  const first: Uint8Array[] = [];
  while (!Buffer.concat(first).includes("key/000200")) first.push(rest.next().value as Uint8Array);
  store.clean();
  await untilCollected(() => memory.used === store.bytes);
  const pieces = [...first, ...{ [Symbol.iterator]: () => rest }];
  expect(Buffer.concat(pieces).equals(Buffer.concat([...other.machine.snapshot()]))).toBe(true);
  while (counting.step());
  expect(counting.count).toBe(3000);
  for (let number = 0; number < 3000; number++) expect(space.history.find(keyOf(number))).not.toBe(0);
});

test.each<[string, (store: Store) => void]>([
  [
    "a compaction after the deletion of all keys",
    (store) => {
      store.delete(1000);
      store.put(1);
      store.compact();
    },
  ],
  ["a small snapshot", ({ machine }) => machine.restore(Buffer.concat([...new KvMachine().snapshot()]))],
  ["making room for a snapshot", ({ machine }) => machine.vacate()],
])("%s gives the memory back, but leaves none of it to the garbage collector", async (_, free) => {
  const slabs = new Slabs();
  const store = new Store(slabs);
  store.put(1000, 130_000);
  // Until the tick ends, a new weak reference keeps its target.
  await new Promise((resolve) => setImmediate(resolve));
  const full = bufferBytes();
  free(store);
  expect(full - bufferBytes()).toBeLessThan(SLAB_BYTES / 4);
  await untilCollected(() => slabs.used < SLAB_BYTES / 4);
  await expect.poll(() => slabs.bytes, { timeout: 20_000 }).toBeLessThanOrEqual(SLAB_BYTES);
  expect(store.bytes).toBeLessThan(SLAB_BYTES / 4);
});

test("a server takes its memory from the slabs", async () => {
  const nodes = new Nodes(await freeNodePorts(1));
  const { store } = await nodes.start(1);
  await store.ready(true);
  const take = vi.spyOn(SLABS, "take");
  onTestFinished(() => take.mockRestore());
  await store.put({ key: keyOf(0), value: bytesOf(0, 100_000) });
  expect(take.mock.calls.filter(([use, length]) => use === "records" && length > 100_000)).toHaveLength(1);
});

test("a value that is sent to another thread takes no other along", () => {
  const store = new Store();
  store.put(2);
  const [sent, other] = ["key/000000", "key/000001"].map((key) => store.machine.get(key)?.value);
  try {
    structuredClone(sent, { transfer: [sent?.buffer as ArrayBuffer] });
  } catch (error) {
    // Node 20 makes a copy instead.
    expect(error).toMatchObject({ name: "DataCloneError" });
  }
  expect([other, store.machine.get("key/000000")?.value]).toEqual([bytesOf(1), bytesOf(0)]);
});
