/** Test runners that give each file its own context, or that fake timers before the library is imported. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { Reader } from "../e2e/guide/reader.js";
import { ROOT } from "../support/processes/example.js";

const installed = (name: string) => join(RUNTIMES_DIRECTORY, "node_modules", name);
const JEST_CONFIG = JSON.stringify({ forceExit: true, transform: {}, testTimeout: 120_000, watchman: false });
const JEST = `node --experimental-vm-modules "${installed("jest/bin/jest.js")}" --runInBand --config '${JEST_CONFIG}'`;
const VITEST = `node "${join(ROOT, "node_modules/vitest/vitest.mjs")}" run --globals --testTimeout 120000 --pool`;

const SIMULATION = `async () => {
  const [{ defineMachine }, { simulate }] = [await import("metalraft/replica"), await import("metalraft/sim")];
  const machine = defineMachine({ name: "counter", initial: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
  await simulate(machine, { runs: 1, members: 1, faults: "none" });
}`;

it("the errors of SQLite keep their fields in each of Jest's test files", async () => {
  const reader = new Reader({ "better-sqlite3": installed("better-sqlite3") });
  const test = `
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft/replica";
    test("stored errors", async () => {
      const replica = await startReplica(defineDurableMachine({
        name: "names",
        ...sqliteStore((file) => new Database(file)),
        migrations: ["CREATE TABLE names (name NOT NULL)"],
        commands: { add: (db, values) => db.prepare("INSERT INTO names VALUES (?)").run(...values).changes },
      }));
      // A retry gets the stored outcome.
      const add = (key, values) => replica.commands.add(values, { key }).catch(() => replica.commands.add(values, { key }));
      await expect(add("a", [null])).rejects.toMatchObject({ code: "SQLITE_CONSTRAINT_NOTNULL" });
      await expect(add("b", [])).rejects.toMatchObject({ name: "RangeError" });
      await replica.stop();
    });`;
  for (const name of ["first", "second"]) reader.write(`${name}.test.js`, test);
  expect(await reader.type(JEST)).toContain("2 passed");
});

it.each([
  { runner: "Jest with ES modules", line: JEST, file: "a.test.js", warns: true },
  { runner: "Jest with CommonJS", line: JEST, file: "a.test.cjs", warns: false },
  { runner: "Vitest's vmForks", line: `${VITEST} vmForks`, file: "a.test.js", warns: true },
  { runner: "Vitest's forks", line: `${VITEST} forks`, file: "a.test.js", warns: false },
])("in $runner, simulate warns of named imports: $warns", async ({ file, line, warns }) => {
  const reader = new Reader();
  reader.write(file, `test("simulates", ${SIMULATION});`);
  expect((await reader.type(line)).includes("real-imports")).toBe(warns);
});

it("simulate runs after an import under the fake timers of node:test", async () => {
  const reader = new Reader();
  reader.write(
    "main.js",
    `import { mock } from "node:test";
    mock.timers.enable();
    await import("metalraft/sim");
    mock.timers.reset();
    await (${SIMULATION})();
    await (await import("node:timers/promises")).setTimeout(1);
    console.log("passed");`,
  );
  expect(await reader.type("node main.js")).toContain("passed");
});
