/** `machineFile`: members that load the machine each for itself. Their threads need the built package. */

import { spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../../support/processes/example.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

const HEAD = `import { defineDurableMachine, defineMachine } from "metalraft";
import { json } from "node:stream/consumers";
export const generate = { keep: (random) => random.below(9) };
let first, second;
`;
const TEST = `import { simulate } from "metalraft/sim";
import { generate, machine } from "./machine.mjs";
const machineFile = new URL(process.argv[2] ?? "machine.mjs", import.meta.url);
const { warnings } = await simulate(machine, { generate, machineFile, runs: 1, faults: "none" });
console.log("warnings: " + warnings.length);
`;
const SIM = [join(ROOT, "dist/host/cli/main.js"), "sim", "--machine", "machine.mjs", "--runs", "1", "--jobs", "1"];
const BLAMED = /reads (Math\.random|Date\.now)\(\), which differs.*\n {2}at .*machine\.mjs:\d+.*It takes 1 command/s;

// A command's own text must not read the clock or randomness, so these commands call a function.
const inMemory = (body: string, value: string) => `function keep(state, key) { ${body}; state[key] = ${value}; }
export const machine = defineMachine({
  name: "kept",
  initial: () => ({}),
  commands: { keep: (state, key) => keep(state, key) },
});`;

const stored = (
  body: string,
  value: string,
  stamp = "0",
) => `async function keep(store) { ${body}; store.value = ${value}; }
export const machine = defineDurableMachine({
  name: "kept",
  open: () => ({ index: 0 }),
  appliedIndex: ({ index }) => index,
  async transaction(store, index, apply) { await apply(); store.index = index; },
  snapshot: (store) => [Buffer.from(JSON.stringify({ ...store, stamp: ${stamp} }))],
  restore: (_, snapshot) => json(snapshot),
  commands: { keep: (store) => keep(store) },
});`;

function outputOf(machine: string, args = ["test.mjs"], test = TEST): string {
  const cwd = temporaryDirectory();
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(ROOT, join(cwd, "node_modules/metalraft"));
  writeFileSync(join(cwd, "machine.mjs"), HEAD + machine);
  writeFileSync(join(cwd, "test.mjs"), test);
  for (const name of ["empty.mjs", "empty.tsx"]) writeFileSync(join(cwd, name), "");
  const { stderr, stdout } = spawnSync(process.execPath, args, { cwd, encoding: "utf8" });
  return stdout + stderr;
}

it.each([
  ["is read once", inMemory, "second ??= Math.random()"],
  ["fills a second cache", inMemory, "Date.now(); first ??= Math.random(); second ??= Math.floor(first * 8)"],
  ["each call reads", inMemory, "const year = new Date(Date.now()).getUTCFullYear(); second ??= year"],
  ["is read after an await", stored, "await null; second ??= Math.floor(Math.random() * 8)"],
])("a kept value that %s fails only by its effect", (_, machineOf, body) => {
  expect(outputOf(machineOf(body, "second"))).toMatch(BLAMED);
  expect(outputOf(machineOf(body, "1"))).toMatch(/^warnings: 1\n/);
});

it("a snapshot with a stamp raises no alarm", () => {
  expect(outputOf(stored("", "1", "Math.random()"))).toBe("warnings: 0\n");
});

it("a read whose effect no member shows keeps its warning", () => {
  const machine = inMemory("", "process.pid === 1");
  for (const args of [undefined, SIM]) expect(outputOf(machine, args)).toContain('"process.pid in keep"');
});

it.each([
  ["a rare draw", "first = Math.random() < 1e-6;", "first", "Math.random()"],
  ["the year", "first = new Date().getUTCFullYear();", "first", "new Date()"],
  ["a source of randomness", "const { random } = Math;", "random() < 1e-7", "Math.random()"],
])("%s from the time of loading fails", (_, loading, value, source) => {
  expect(outputOf(loading + inMemory("", value), SIM)).toContain(`reads ${source}, which differs`);
});

it("a read at the time of loading gives no warning, but a source that was taken then does", () => {
  expect(outputOf(`first = Date.now(); ${inMemory("", "1")}`)).toBe("warnings: 0\n");
  expect(outputOf(`const { now } = Date; ${inMemory("now()", "1")}`)).toContain('"Date.now() in keep"');
});

it("the command line loads its file for each member", () => {
  expect(outputOf(inMemory("first ??= Math.random(); second ??= first < 0.5", "second"), SIM)).toMatch(BLAMED);
});

it("the command line warns of a file that loads only once", () => {
  const lock = `(await import("node:fs")).writeFileSync("lock", "", { flag: "wx" });`;
  expect(outputOf(lock + inMemory("Date.now()", "1"), SIM)).toMatch(/warning: .*EEXIST.*\nno rule is broken/);
});

it.each([
  ["absent.mjs", "absent.mjs does not exist"],
  ["empty.mjs", 'it exports no version 1 of "kept"'],
  ["empty.tsx", "install tsx or give the compiled JavaScript"],
  ["test.mjs", "move the machine to a module of its own"],
])("%s is refused as machineFile", (file, reason) => {
  expect(outputOf(inMemory("", "1"), ["test.mjs", file])).toContain(reason);
});

it("the command line ends a command that loops, and names its seed", () => {
  const output = outputOf(inMemory("while (key === 7);", "1"), [...SIM, "--minutes", "0.2"]);
  expect(output).toMatch(
    /in or after command "keep".*--seed (\d+) --runs 1 --minutes 0\.2\nFAILED: seed \1 breaks machines respond/s,
  );
}, 120_000);

it("the command line only names a slow command if it has no time limit", () => {
  const pause = "first ??= Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15_000)";
  const output = outputOf(inMemory(pause, "1"), SIM);
  expect(output).not.toContain("machines respond");
  expect(output).toMatch(/seed \d+ has been blocked for 10 s, in or after command "keep"/);
}, 180_000);

it("a value that a module keeps from an earlier call fails only by its effect", () => {
  expect(outputOf(inMemory("first ??= key", "first"))).toContain("another effect on a member that has just started");
  expect(outputOf(inMemory("first ??= key", "1"))).toMatch(/^warnings: 0\n/);
});

it.each([
  [
    "accepts what it pins",
    inMemory("", "[Date.now(), +new Date(), Math.random(), crypto.randomUUID()]"),
    /^warnings: 0\n$/,
  ],
  ["accepts it after an await", stored("await null", "[Date.now(), Math.random()]"), /^warnings: 0\n$/],
  ["objects to the rest", inMemory("", "performance.now()"), /reads performance\.now\(\), which differs/],
  [
    "objects to a value from its loading",
    `first = Math.random(); ${inMemory("", "first")}`,
    /loading reads Math\.random/,
  ],
])("with a bundle, simulate %s", (_, machine, output) => {
  const program = `import { execFileSync } from "node:child_process";
    execFileSync(process.execPath, ${JSON.stringify([SIM[0], "bundle", "machine.mjs", "--out", "out"])}, { stdio: "ignore" });
    ${TEST.replace("generate, machineFile,", 'generate, bundle: "out",')}`;
  expect(outputOf(machine, undefined, program)).toMatch(output);
});
