/** The rows of the manual's table of tools that CI runs. */

import { expect, it } from "vitest";
import { withPackedPackage } from "./project.js";
import { isForCi, ROWS, RUNS } from "./table.js";

const createProject = withPackedPackage();

it("each row that works has a run, and each run has a row", () => {
  expect(ROWS.map(({ tool }) => tool)).toEqual(Object.keys(RUNS));
});

it.for(ROWS.filter(isForCi))("the application runs under $tool", async ({ settings, tool }) => {
  expect(RUNS).toHaveProperty([tool]);
  await RUNS[tool]?.(createProject(), settings);
});
