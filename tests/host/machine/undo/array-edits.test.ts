/** Long series of writes to one array, in which assignments share their steps. */

import { expect, it, vi } from "vitest";
import { ArrayEdits } from "../../../../host/machine/undo/array-edits.js";
import { Random } from "../../../../sim/base/random.js";
import { change, range } from "./examples.js";

type Write = (list: unknown[]) => unknown;

/** @param assign sets an item that exists */
function writesOf(seed: number, assign: (list: unknown[], at: number, item: unknown) => unknown): Write {
  return (list) => {
    const random = new Random(seed);
    const [place, item] = [() => random.below(list.length + 1), () => [undefined, 1, 2][random.below(3)]];
    const others = [
      () => list.pop(),
      () => list.shift(),
      () => list.push(item(), item()),
      () => list.unshift(item()),
      () => list.splice(place(), 1),
      () => list.reverse(),
      () => Array.prototype.splice.call(list, place(), 1),
      () => Reflect.deleteProperty(list, place()),
      () => Reflect.set(list, "length", place() + 1),
    ];
    // Only later steps are shared. These leave no earlier value behind that would hide a faulty undoing.
    for (const each of range(32)) list.splice(list.push(each) - 1);
    for (let step = 0; step < 12; step++) {
      const [other, at, value] = [others[random.below(3 * others.length)], place(), item()];
      if (other !== undefined) other();
      else if (at in list) assign(list, at, value);
      else list[at] = value;
    }
  };
}

it("undoes them, and gives them the checksum of single steps", () => {
  for (const seed of range(300)) {
    const [byIndex, bySplice] = [writesOf(seed, Reflect.set), writesOf(seed, (list, at, it) => list.splice(at, 1, it))];
    const list = range(6);
    const failing: Write = (view) => {
      byIndex(view);
      throw new Error("refused");
    };
    expect(() => change(list, failing)).toThrow("refused");
    expect(list, `seed ${seed}`).toStrictEqual(range(6));
    expect(change(list, byIndex).checksum, `seed ${seed}`).toBe(change(range(6), bySplice).checksum);
  }
});

it("notes each item about once while the engine's splice removes many, as for lodash", () => {
  const note = vi.spyOn(ArrayEdits.prototype, "note");
  const list = range(500);
  change(list, (view) => range(100).map(() => Array.prototype.splice.call(view, 0, 1)));
  const steps = note.mock.calls.length;
  note.mockRestore();
  expect(list).toEqual(range(500).slice(100));
  expect(steps).toBeLessThan(1000);
});
