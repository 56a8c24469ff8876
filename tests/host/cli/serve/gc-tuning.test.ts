/** The space for new objects stays small, whatever a program keeps. */

import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { growthLimit } from "../../../../host/cli/serve/gc-tuning.js";

const MIB = 2 ** 20;

test("the space grows until it is large enough, and again after it has become smaller", () => {
  let size = MIB;
  const factors: number[] = [];
  const collected = growthLimit({ size: () => size, setGrowth: (factor) => factors.push(factor) });
  for (const mib of [1, 2, 4, 4, 8, 2, 2, 4]) {
    size = mib * MIB;
    collected();
  }
  expect(factors).toEqual([1, 2, 1]);
});

/** Runs a program that can `keep` many objects in a turn, and returns the size of the space at its end. */
function sizeAfter(program: string): number {
  const all = `
    import { getHeapSpaceStatistics } from "node:v8";
    import { shortenPauses } from "./dist/host/cli/serve/gc-tuning.js";
    const kept = [];
    const keep = (count) => { for (let i = 0; i < count; i++) kept.push({ i: [i] }); };
    const size = () => getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space").space_size;
    ${program}
    console.log(size());
  `;
  return Number(execFileSync(process.execPath, ["--input-type=module", "-e", all], { encoding: "utf8" }));
}

test("this version of Node obeys", () => {
  const size = sizeAfter(`
    shortenPauses();
    for (let turn = 0; turn < 300; turn++) {
      keep(3000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  `);
  expect(size).toBeGreaterThan(0);
  expect(size).toBeLessThanOrEqual(8 * MIB);
});

test("a space that is large enough when a program begins does not grow in its first turn", () => {
  const size = sizeAfter(`
    while (size() < 4 * 2 ** 20) keep(1000);
    shortenPauses();
    keep(1_000_000);
  `);
  expect(size).toBeLessThanOrEqual(8 * MIB);
});

/** Bytes of compiled code that a program still has after many collections. Functions that it calls once have more than a MiB. */
function codeKept(beginning: string): number {
  const program = `
    import { getHeapCodeStatistics } from "node:v8";
    import { shortenPauses } from "./dist/host/cli/serve/gc-tuning.js";
    ${beginning}
    const body = "n = n * 3 + 1;".repeat(1000);
    const rare = Array.from({ length: 200 }, (_, id) => new Function("return (n) => {" + body + "return n + " + id + "}")());
    for (const once of rare) once(1);
    for (let array = 0; array < 4000; array++) globalThis.last = new Array(10_000).fill(array);
    console.log(getHeapCodeStatistics().bytecode_and_metadata_size, rare.length);
  `;
  // Each collection is a full one. Those that a program asks for do not count.
  const options = ["--gc-global", "--max-semi-space-size=4", "--input-type=module"];
  return Number.parseFloat(execFileSync(process.execPath, [...options, "-e", program], { encoding: "utf8" }));
}

test("the code of functions that rarely run is kept", () => {
  expect(codeKept("shortenPauses();") - codeKept("")).toBeGreaterThan(MIB);
});
