/** The warning for reads whose effect no member shows. */

import { beforeEach, expect, it, vi } from "vitest";
import { defineMachine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import { BRIEF, failureOf, keeper, none } from "./support.js";

const OPTIONS = { ...BRIEF, generate: { keep: none } };
const NAME = "Math.random() in flip";
const SIDE = "side in the module";

/** Each call reads, and only the first keeps something. */
function stickyCoin(): () => boolean {
  let side: boolean | undefined;
  return function flip() {
    const drawn = Math.random() < 0.5;
    side ??= drawn;
    return side;
  };
}

beforeEach(() => {
  const spy = vi.spyOn(process, "emitWarning").mockImplementation(none);
  return () => spy.mockRestore();
});

const PLAIN = { name: "coin", initial: () => ({ side: false }), commands: { keep: none } };
const CALLERS: Record<
  string,
  (flip: () => boolean, more: { harmlessReads?: string[] }) => ReturnType<typeof simulate>
> = {
  "a command": (flip, more) => simulate(keeper(flip), { ...OPTIONS, ...more }),
  "a query": (flip, more) =>
    simulate(defineMachine({ ...PLAIN, queries: { flip } }), {
      ...BRIEF,
      generate: { keep: none, flip: none },
      ...more,
    }),
  initial: (flip, more) =>
    simulate(defineMachine({ ...PLAIN, initial: () => ({ side: flip() }) }), { ...OPTIONS, ...more }),
  migrate(flip, more) {
    const previous = defineMachine(PLAIN);
    const machine = defineMachine({ ...PLAIN, version: 2, previous, migrate: () => ({ side: flip() }) });
    return simulate(machine, { ...OPTIONS, upgradeFrom: previous, ...more });
  },
  "a program's command": (flip, more) =>
    simulate(keeper(flip), { ...BRIEF, program: ({ commands }) => commands.keep(undefined), ...more }),
};

it.each(Object.entries(CALLERS))("a read in %s warns until it is declared harmless", async (caller, run) => {
  const { warnings } = await run(stickyCoin(), { harmlessReads: [SIDE] });
  expect(warnings).toEqual([
    expect.stringMatching(/reads Math\.random\(\)\n {2}at .*unchecked-reads\.long\.test\.ts:\d+/),
  ]);
  expect(warnings[0]).toContain(`add to harmlessReads: "${NAME}"`);
  // Isolated members neither migrate nor run programs.
  expect(warnings[0]?.includes("give machineFile")).toBe(!/migrate|program/.test(caller));
  expect((await run(stickyCoin(), { harmlessReads: [NAME, SIDE] })).warnings).toEqual([]);
});

it("one warning names all reads that are not declared", async () => {
  const flip = stickyCoin();
  const stamp = () => Date.now();
  const machine = keeper(() => void [flip(), stamp()]);
  const run = async (harmlessReads: string[]) => (await simulate(machine, { ...OPTIONS, harmlessReads })).warnings;
  expect(await run([SIDE])).toEqual([expect.stringContaining(`harmlessReads: "${NAME}", "Date.now() in stamp"`)]);
  expect(await run([NAME])).toEqual([expect.stringContaining('harmlessReads: "Date.now() in stamp"')]);
});

it("the warning has each place that a name covers", async () => {
  const twice = () => void [Date.now(), Date.now()];
  const [warning] = (await simulate(keeper(twice), OPTIONS)).warnings;
  expect(warning?.match(/at twice/g)).toHaveLength(2);
  expect(warning).toMatch(/harmlessReads: "Date\.now\(\) in twice"$/);
});

it("a value that a module keeps only warns, and its setup runs once", async () => {
  const salts: number[] = [];
  const machine = keeper(() => (salts.length > 0 || salts.push(Math.random())) && salts[0]);
  expect((await simulate(machine, OPTIONS)).warnings).toEqual([
    expect.stringContaining("give machineFile"),
    expect.stringContaining("salts in the module"),
  ]);
  expect(salts).toHaveLength(1);
});

it("a read that is declared harmless still fails by its effect", async () => {
  const flip = () => Math.random();
  expect((await failureOf(simulate(keeper(flip), { ...OPTIONS, harmlessReads: [NAME] }))).rule).toBe("determinism");
});
