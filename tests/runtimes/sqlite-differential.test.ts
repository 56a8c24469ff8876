/** A replica's connection against plain SQLite, by every way in which a driver runs a statement. */

import { expect, it } from "vitest";
import { RUNTIMES } from "../../host/tools/testing/runtimes.mjs";
import { byExtent } from "../support/extent.js";
import { BETTER_SQLITE } from "../support/sqlite.js";
import { projectWithPrograms, run } from "./programs.js";

it.each([
  { driver: "better-sqlite3", program: process.execPath },
  { driver: "node:sqlite", program: RUNTIMES["Node 24"] },
  { driver: "bun:sqlite", program: RUNTIMES.Bun },
])("$driver: values, types, errors and query plans are SQLite's", async ({ driver, program }) => {
  const args = ["sqlite-differential.mjs", driver, "1", byExtent({ quick: "2", all: "30" })];
  const seen = JSON.parse(await run(projectWithPrograms({ "better-sqlite3": BETTER_SQLITE }), program, args));
  expect(seen.errors).toBeGreaterThan(100);
  expect(seen.plans).toBeGreaterThan(20);
  expect(seen.statements - seen.errors).toBeGreaterThan(800);
});
