/** The instruction counter of the benchmarks. */

import { describe, expect, it } from "vitest";
import { counterName, withCounters } from "./counting-module.js";
import { profileCommits } from "./instructions.js";

/** Raise these only for a reason that is worth the time of every commit. */
const MOST = { one: 8315, many: 875 };

describe("instructions", () => {
  it("are counted each time that they are executed", () => {
    // (func (export "f") (param i32) loop; local.get 0; i32.const 1; i32.sub; local.tee 0; br_if 0; end)
    const body = [0, 0x03, 0x40, 0x20, 0, 0x41, 1, 0x6b, 0x22, 0, 0x0d, 0, 0x0b, 0x0b];
    const sections = [
      [1, 5, 1, 0x60, 1, 0x7f, 0],
      [3, 2, 1, 0],
      [6, 1, 0],
      [7, 5, 1, 1, 0x66, 0, 0],
      [10, body.length + 2, 1, body.length, ...body],
    ];
    const original = Uint8Array.from([0, 0x61, 0x73, 0x6d, 1, 0, 0, 0, ...sections.flat()]);
    const { functions, wasm } = withCounters(original);
    expect(functions).toBe(1);
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(wasm));
    const counter = exports[counterName(0)] as WebAssembly.Global<"i64">;
    (exports["f"] as (times: number) => void)(3);
    expect(counter.value).toBe(15n);
    (exports["f"] as (times: number) => void)(1);
    expect(counter.value).toBe(20n);
  });

  it("of a commit are the same each time, and no more than they were", () => {
    const [one, many] = [profileCommits(1), profileCommits(64)];
    expect(profileCommits(1)).toEqual(one);
    expect(one.total).toBeLessThan(MOST.one);
    expect(many.total).toBeLessThan(MOST.many);
  });
});
