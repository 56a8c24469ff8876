/** The keys of a long result behave like an array, although none of them exists before it is asked for. */

import { expect, test } from "vitest";
import { arrayOf, mapped } from "../../../host/base/lazy-array.js";

test.each([5, 1000, 1001, 30_000])("an array of %i items that are made on demand is like any other", (length) => {
  const real = Array.from({ length }, (_, index) => ({ index }));
  const made = arrayOf(length, (index) => ({ index }));
  expect(Array.isArray(made)).toBe(true);
  expect(made.length).toBe(length);
  expect([made[0], made[length - 1], made[length], made.at(-1)]).toEqual([
    real[0],
    real[length - 1],
    undefined,
    real.at(-1),
  ]);
  expect([...made]).toEqual(real);
  expect(made.map(({ index }) => index)).toEqual(real.map(({ index }) => index));
  expect(made.filter(({ index }) => index % 100 === 3)).toEqual(real.filter(({ index }) => index % 100 === 3));
  expect([...mapped(made, ({ index }) => index)]).toEqual(real.map(({ index }) => index));
  expect(made.findIndex(({ index }) => index === 4)).toBe(4);
  for (const [from, to] of [
    [0, 3],
    [2, -1],
    [-3, undefined],
    [length - 1, length + 5],
    [4, 2],
    [undefined, undefined],
  ]) {
    expect(made.slice(from, to)).toEqual(real.slice(from, to));
  }
  const [first, ...rest] = made;
  expect(first).toEqual({ index: 0 });
  expect(rest).toHaveLength(length - 1);
  expect(JSON.stringify(made)).toBe(JSON.stringify(real));
});
