/** The computer's speed changes a search only by ending it, which a warning then says. */

import { expect, it, onTestFinished, vi } from "vitest";
import { defineMachine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import { longTest } from "../../support/extent.js";
import { BRIEF, none } from "./support.js";

/** Simulates a counter on a computer whose clocks move only while a command runs. */
async function searchAt(msPerCommand: number, options: object) {
  let [calls, inputs] = [0, 0];
  const ms = () => calls * msPerCommand;
  const spies = [
    vi.spyOn(process, "emitWarning").mockImplementation(none),
    vi.spyOn(process, "uptime").mockImplementation(() => ms() / 1000),
    vi
      .spyOn(process, "cpuUsage")
      .mockImplementation((since) => ({ user: ms() * 1000 - (since?.user ?? 0), system: 0 })),
  ];
  onTestFinished(() => spies.forEach((spy) => void spy.mockRestore()));
  const machine = defineMachine({
    name: "counter",
    initial: () => ({ sum: 0 }),
    commands: {
      add(state, amount: number) {
        calls++;
        inputs += amount;
        state.sum += amount;
      },
    },
  });
  const harmlessReads = ["calls in the module", "inputs in the module"];
  const summary = await simulate(machine, {
    ...BRIEF,
    harmlessReads,
    generate: { add: (random) => random.below(100) },
    ...options,
  });
  return { ...summary, calls, inputs };
}

async function expectSameSearch(msPerCommand: number, options: object) {
  const fast = await searchAt(0, options);
  expect(fast).toMatchObject({ isSoloCutShort: false, warnings: [] });
  expect(await searchAt(msPerCommand, options)).toEqual(fast);
}

it("a slow computer repeats a seed with the same calls", () => expectSameSearch(1, { runs: 1 }));

longTest("a slow computer makes the same calls in a whole search", () => expectSameSearch(0.09, { runs: 3 }));

it.each([
  [1, { runs: undefined }],
  [10, { runs: undefined }],
  [10, { runs: 1 }],
  [10, { runs: 2, seconds: 1000 }],
])("at %d ms a command, ends after about 20 s and warns, with %o", async (ms, options) => {
  let solo: number | undefined;
  const outside = () => (solo ??= process.uptime());
  const { isSoloCutShort, warnings } = await searchAt(ms, { ...options, outside });
  expect([isSoloCutShort, warnings]).toEqual([true, [expect.stringContaining("limit of CPU time ended it")]]);
  expect(Math.round(Number(solo) / 10)).toBe(2);
});

it("does not warn if the option seconds ends a search of the usual size", async () => {
  const summary = await searchAt(0.5, { runs: undefined, seconds: 20 });
  expect(summary).toMatchObject({ isSoloCutShort: true, warnings: [] });
});
