/** A Map for what comes and goes with every request. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { IdMap } from "../../../host/base/id-map.js";

test("does what a Map does, whatever comes and goes", () => {
  const step = fc.record({ ahead: fc.nat(3), back: fc.nat(200), deletes: fc.boolean() });
  fc.assert(
    fc.property(fc.nat(2 ** 52), fc.array(step, { maxLength: 300 }), (first, steps) => {
      const [map, model] = [new IdMap<string>(), new Map<number, string>()];
      let newest = first;
      for (const { ahead, back, deletes } of steps) {
        newest += ahead;
        const key = Math.max(0, newest - back);
        if (deletes) expect(map.delete(key)).toBe(model.delete(key));
        else {
          map.set(key, `${key} ${back}`);
          model.set(key, `${key} ${back}`);
        }
        expect(map.get(key)).toBe(model.get(key));
        expect(map.size).toBe(model.size);
      }
      expect(map.entries()).toEqual([...model].sort(([one], [other]) => one - other));
    }),
  );
});

test("one key that stays does not get in the way of many others", () => {
  const map = new IdMap<number>();
  map.set(0, -1);
  for (let key = 1; key <= 10_000; key++) {
    map.set(key, key);
    if (key > 10) map.delete(key - 10);
  }
  expect(map.size).toBe(11);
  expect(map.get(0)).toBe(-1);
  for (const [key] of map.entries()) map.delete(key);
  expect([map.size, map.get(0), map.delete(0), map.entries()]).toEqual([0, undefined, false, []]);
});
