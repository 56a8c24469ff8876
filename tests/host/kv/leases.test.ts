/** Leases and their keys, as the store gets them back. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { ENDED, Leases } from "../../../host/kv/leases.js";
import { KvMachine } from "../../../host/kv/machine.js";
import { decodeRequest, encodeRequest } from "../../../host/kv/request.js";

/** Those beside which the order of bytes differs from that of numbers. */
const IDS = [1n, 2n, 255n, 256n, 2n ** 63n - 1n, -(2n ** 63n), -2n, -1n];

const textOf = (key: Uint8Array) => String(Buffer.from(key));

function resultOf<Result>(steps: Generator<undefined, Result>): Result {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

test("keys come back byte for byte, of the same class as those of requests", () => {
  const keys = ["", "\0", "a", "a\0", "ab", "z", "\x80", "\xff\xfe"].map((key) => Buffer.from(key, "latin1"));
  const leases = new Leases();
  for (const key of keys.toReversed()) leases.attach(7n, key);
  const put = { kind: "put", request: { key: Buffer.from("a"), value: Buffer.from("b") } } as const;
  const { asked } = decodeRequest(encodeRequest(put, { node: 1, number: 1 }));
  if (asked.kind !== "put") throw new Error(`it has become a ${asked.kind}`);
  for (const found of [resultOf(leases.keys(7n)), leases.takeKeys(7n, 3), leases.takeKeys(7n, 9)].flat()) {
    // With two classes, V8 would compile the code of the store again while many keys are deleted.
    expect(Object.getPrototypeOf(found)).toBe(Object.getPrototypeOf(asked.request.key));
  }
  for (const key of keys) leases.attach(7n, key);
  expect(resultOf(leases.keys(7n)).map((key) => Buffer.from(key))).toEqual(keys);
  expect([...leases.takeKeys(7n, 3), ...leases.takeKeys(7n, 9)].map((key) => Buffer.from(key))).toEqual(keys);
  expect(leases.takeKeys(7n, 1)).toEqual([]);
});

test("keys come out in their order, however they came in and left, and those of other leases never do", () => {
  const step = fc.record({ kind: fc.constantFrom("add", "add", "delete", "take"), number: fc.nat(2000) });
  fc.assert(
    fc.property(fc.constantFrom(...IDS), fc.array(step, { minLength: 1500, maxLength: 3000 }), (id, steps) => {
      const leases = new Leases();
      for (const other of IDS.filter((one) => one !== id)) leases.attach(other, Buffer.from("other"));
      const model = new Set<string>();
      for (const { kind, number } of steps) {
        const key = String(number);
        if (kind === "add") {
          leases.attach(id, Buffer.from(key));
          model.add(key);
        } else if (kind === "delete") {
          leases.detach(id, Buffer.from(key));
          model.delete(key);
        } else if (number % 100 === 0) {
          const sorted = [...model].sort();
          expect(resultOf(leases.keys(id)).map(textOf)).toEqual(sorted);
          // Whether or not it is one of them.
          const from = `${number}x`.slice(0, 3);
          const found = leases.keyFrom(id, Buffer.from(from));
          expect(found && textOf(found)).toBe(sorted.find((one) => one >= from));
          const first = sorted.slice(0, number / 2);
          expect(leases.takeKeys(id, number / 2).map(textOf)).toEqual(first);
          for (const taken of first) model.delete(taken);
        }
        expect(leases.countKeys(id)).toBe(model.size);
      }
      expect(leases.takeKeys(id, Number.POSITIVE_INFINITY).map(textOf)).toEqual([...model].sort());
    }),
    { seed: 5, numRuns: 20 },
  );
});

test("leases are in the order in which they were granted, as a snapshot has them", () => {
  const step = fc.record({ id: fc.constantFrom(...IDS), ttl: fc.option(fc.integer({ min: 1, max: 9e9 })) });
  fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 400 }), (steps) => {
      const leases = new Leases();
      const model = new Map<bigint, object>();
      for (const { id, ttl } of steps) {
        if (ttl === null) {
          leases.remove(id);
          model.delete(id);
        } else {
          leases.set({ id, ttl, renewal: 1000 * ttl });
          model.set(id, { id, ttl, renewal: 1000 * ttl });
        }
        expect(leases.get(id)).toEqual(model.get(id));
      }
      expect([...leases.steps()].flat()).toEqual([...model.values()]);
    }),
    { seed: 6, numRuns: 30 },
  );
});

function withLeases(count: number): KvMachine {
  const machine = new KvMachine();
  machine.space.raise(1);
  for (let id = 1n; id <= count; id++) machine.space.leases.set({ id, ttl: 10, renewal: id === 5n ? ENDED : 10_000 });
  return machine;
}

/** Ends the even leases, renews the others, and grants more. */
function change(leases: Leases): void {
  for (let id = 1n; id <= 4000n; id++) {
    if (id % 2n === 0n) leases.remove(id);
    else leases.set({ id, ttl: 10, renewal: 20_000 });
  }
}

test("a snapshot has the leases of its beginning, whatever happens to them while it is read", () => {
  const machine = withLeases(3000);
  const pieces = machine.snapshot();
  change(machine.space.leases);
  expect(Buffer.concat([...pieces]).equals(Buffer.concat([...withLeases(3000).snapshot()]))).toBe(true);
});

test("so has their list, which takes many steps", () => {
  const { leases } = withLeases(3000).space;
  const steps = leases.livingIds();
  for (let step = 0; step < 10; step++) expect(steps.next().done).toBe(false);
  change(leases);
  const expected = Array.from({ length: 3000 }, (_, at) => BigInt(at + 1)).filter((id) => id !== 5n);
  expect([...resultOf(steps)]).toEqual(expected);
});
