/** The slab allocator. */

import fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import type { Use } from "../../../../host/kv/mvcc/allocator.js";
import { MIN_BLOCK_BYTES, SLAB_BYTES, Slabs } from "../../../../host/kv/mvcc/slabs.js";
import { bufferBytes, untilCollected } from "../../../support/garbage.js";

const MIB = 1 << 20;

function take(slabs: Slabs, length: number, use: Use = "records"): Uint8Array {
  return slabs.take(use, length, (buffer, offset) => new Uint8Array(buffer, offset, length));
}

/** Slabs that are only released when the test calls what is `due`. */
function stepped() {
  const due: (() => void)[] = [];
  onTestFinished(() => {
    while (due.length > 0) due.pop()?.();
  });
  return { due, slabs: new Slabs((action) => void due.push(action)) };
}

test("blocks of any length never overlap, and what comes back joins up again", async () => {
  const round = fc.array(
    fc.record({ length: fc.integer({ min: MIN_BLOCK_BYTES, max: 3 * MIB }), stays: fc.boolean() }),
    { minLength: 10, maxLength: 30 },
  );
  const property = fc.asyncProperty(fc.array(round, { minLength: 3, maxLength: 4 }), async (rounds) => {
    const { slabs } = stepped();
    const kept: Uint8Array[] = [];
    const takeAll = (requested: (typeof rounds)[number]) => {
      const blocks = [...kept.splice(0), ...requested.map(({ length }) => take(slabs, length))];
      for (const [at, { buffer, byteOffset, length }] of blocks.entries()) {
        const overlaps = (other: Uint8Array) =>
          other.buffer === buffer &&
          other.byteOffset < byteOffset + length &&
          byteOffset < other.byteOffset + other.length;
        expect([byteOffset % 8, blocks.slice(at + 1).some(overlaps)]).toEqual([0, false]);
      }
      kept.push(...blocks.filter((_, at) => requested[at % requested.length]?.stays));
    };
    for (const requested of rounds) {
      takeAll(requested);
      await untilCollected(() => slabs.used === kept.reduce((sum, { length }) => sum + 8 * Math.ceil(length / 8), 0));
    }
    kept.length = 0;
    await untilCollected(() => slabs.used === 0);
    const { bytes } = slabs;
    for (let taken = 0; taken < bytes; taken += SLAB_BYTES) kept.push(take(slabs, SLAB_BYTES));
    expect(slabs.bytes).toBe(bytes);
    kept.length = 0;
    await untilCollected(() => slabs.used === 0);
  });
  await fc.assert(property, { seed: 14, numRuns: 8 });
});

test("a block is reused once its owner is gone, and not before", async () => {
  const slabs = new Slabs();
  const owners = [take(slabs, MIB), take(slabs, MIB), take(slabs, MIB)];
  owners.splice(1, 1);
  await untilCollected(() => slabs.used === 2 * MIB);
  owners.push(take(slabs, MIB), take(slabs, MIB));
  expect(owners.map(({ byteOffset }) => byteOffset / MIB)).toEqual([0, 2, 1, 3]);
});

test("empty slabs go back to the system one at a time, without the garbage collector", async () => {
  const { due, slabs } = stepped();
  const stays = take(slabs, MIB).fill(7);
  for (let i = 0; i < 3; i++) take(slabs, SLAB_BYTES);
  await untilCollected(() => slabs.used === MIB && due.length > 0);
  const before = bufferBytes();
  const released: number[] = [];
  while (due.length > 0) {
    due.pop()?.();
    released.push(Math.round((before - process.memoryUsage().arrayBuffers) / SLAB_BYTES));
  }
  expect(released).toEqual([1, 2, 3, 3]);
  expect([slabs.bytes, stays.at(-1)]).toEqual([SLAB_BYTES, 7]);
});

test("a slab that is taken again before its release stays", async () => {
  const { due, slabs } = stepped();
  take(slabs, MIB);
  await untilCollected(() => slabs.used === 0 && due.length > 0);
  const block = take(slabs, MIB).fill(7);
  due.pop()?.();
  expect([slabs.bytes, block.at(-1)]).toEqual([SLAB_BYTES, 7]);
});

test("an index does not keep the slabs of records", () => {
  const slabs = new Slabs();
  const [first, index, second] = [take(slabs, MIB), take(slabs, MIB, "index"), take(slabs, MIB)];
  expect([second.buffer === first.buffer, index.buffer === first.buffer]).toEqual([true, false]);
});

test.each([MIN_BLOCK_BYTES - 1, SLAB_BYTES + 1])("%d bytes have a buffer of their own", (length) => {
  const slabs = new Slabs();
  expect([take(slabs, length).buffer.byteLength, slabs.bytes]).toEqual([length, 0]);
});
