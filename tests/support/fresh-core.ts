/**
 * Runs before vitest's tests. Started by hand, vitest would test the core of the last build, whatever its sources say.
 */

import type { TestProject } from "vitest/node";
import { buildCore } from "../../host/tools/build.mjs";
import { progress } from "../../host/tools/process.mjs";
import { BUILT_VARIABLE } from "../../host/tools/testing/built-modules.mjs";

async function refresh(): Promise<void> {
  if (await buildCore()) return;
  progress("dist/ is stale. Tests that start processes use it, so run those with npm test -- FILE");
}

export async function setup(project: TestProject): Promise<void> {
  // A mutation run brings its own core.
  if (BUILT_VARIABLE in process.env || "METALRAFT_MODULE" in process.env) return;
  await refresh();
  project.onTestsRerun(refresh);
}
