/** `simulate` with the drivers and libraries that only these tests install. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { projectWithPrograms, run } from "./programs.js";

const PACKAGES = Object.fromEntries(
  ["arktype", "better-sqlite3", "luxon", "zod"].map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)]),
);

it.each([
  { driver: "better-sqlite3", program: process.execPath },
  { driver: "node:sqlite", program: RUNTIMES["Node 24"] },
])("$driver: each cause of a disagreement is named, and a correct machine passes", async ({ driver, program }) => {
  expect(await run(projectWithPrograms(PACKAGES), program, ["simulate.mjs", driver])).toBe("passed");
});

it("inputs are drawn from the schemas of zod and ArkType", async () => {
  expect(await run(projectWithPrograms(PACKAGES), process.execPath, ["simulate-schemas.mjs"])).toBe("passed");
});

it("the clock and the time zone of the engine's own Temporal are simulated", async () => {
  expect(await run(projectWithPrograms(), RUNTIMES["Node 26"], ["simulate-temporal.mjs"])).toBe("passed");
});
