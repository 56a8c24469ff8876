/** The programs that test `sqliteStore`, with this Node and its driver. The part `runtimes` runs them on the others. */

import { beforeEach, expect, it } from "vitest";
import { projectWithPrograms, run } from "../../../runtimes/programs.js";
import { BETTER_SQLITE, SQLITE_DRIVER, WITHOUT_SQLITE } from "../../../support/sqlite.js";

beforeEach(({ skip }) => skip(...WITHOUT_SQLITE));

const node = (...args: string[]) =>
  run(projectWithPrograms({ "better-sqlite3": BETTER_SQLITE }), process.execPath, args);

it("errors, migrations, readers and damage are handled as the manual says", async () => {
  expect(await node("--test-reporter=tap", "sqlite-rules.mjs", SQLITE_DRIVER)).toMatch(/^# fail 0$/m);
});

it("SQL's clock and randomness follow the log, and the date functions are otherwise SQLite's", async () => {
  expect(await node("sqlite-functions.mjs", SQLITE_DRIVER)).toBe("passed");
});

it("outcomes and rows do not depend on batches", async () => {
  expect(JSON.parse(await node("sqlite-batches.mjs", SQLITE_DRIVER, "1", "20")).shared).toBeGreaterThan(0);
});

it("statements behave as on a connection without a cache", async () => {
  const compilations = JSON.parse(await node("sqlite-statements.mjs", SQLITE_DRIVER, "10"));
  expect(compilations).toEqual({ repeated: 0, evicted: 1, long: 1 });
});
