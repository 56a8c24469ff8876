/** Writers share memory without affecting each other. */

import { expect, test } from "vitest";
import { FieldReader, FieldWriter } from "../../../host/base/bytes.js";

test("what a writer has finished stays as it is, whatever it and others write afterwards", () => {
  const first = new FieldWriter();
  first.u32(1);
  const finished = first.finish();
  const other = new FieldWriter();
  other.u32(2);
  first.u32(3);
  const third = new FieldWriter();
  third.u32(4);
  expect([...finished]).toEqual([1, 0, 0, 0]);
  expect([...first.finish()]).toEqual([1, 0, 0, 0, 3, 0, 0, 0]);
  expect([...first.finish()]).toEqual([1, 0, 0, 0, 3, 0, 0, 0]);
  const fourth = new FieldWriter();
  fourth.u32(5);
  expect([...first.finish()]).toEqual([1, 0, 0, 0, 3, 0, 0, 0]);
  expect([...other.finish(), ...third.finish(), ...fourth.finish()].filter((byte) => byte > 0)).toEqual([2, 4, 5]);
});

test("a long command is written into the memory of the one before it", () => {
  const value = new Uint8Array(2 << 20).fill(7);
  const first = new FieldWriter();
  first.value(value);
  const finished = first.finish();
  const next = new FieldWriter();
  next.u32(0);
  expect(next.take().buffer.byteLength).toBeGreaterThanOrEqual(finished.length);
  expect(Buffer.compare(new FieldReader(finished).part(), value)).toBe(0);
});

test("any 64 bits come back", () => {
  const numbers = [0n, 1n, -1n, 2n ** 32n, -(2n ** 32n), 2n ** 63n - 1n, -(2n ** 63n)];
  const writer = new FieldWriter();
  for (const number of numbers) writer.i64(number);
  const reader = new FieldReader(writer.finish());
  expect(numbers.map(() => reader.i64())).toEqual(numbers);
});
