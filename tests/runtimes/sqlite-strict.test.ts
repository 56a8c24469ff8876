/** Runs programs/sqlite-strict.mjs with each driver. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { projectWithPrograms, run } from "./programs.js";

const PACKAGES = Object.fromEntries(
  ["better-sqlite3", "kysely"].map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)]),
);

it.each([
  { driver: "better-sqlite3", program: process.execPath, tests: "." },
  { driver: "node:sqlite", program: RUNTIMES["Node 24"], tests: "built-in|orphans|misses a column" },
])("$driver: deployments are guarded as the manual says", async ({ driver, program, tests }) => {
  const args = ["--test-reporter=tap", `--test-name-pattern=${tests}`, "sqlite-strict.mjs", driver];
  expect(await run(projectWithPrograms(PACKAGES), program, args)).toMatch(/^# fail 0$/m);
});
