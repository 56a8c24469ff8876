/** A reporter for the time of each test file. Vitest's JSON report leaves out imports and hooks, where clusters often start. */

import { writeFileSync } from "node:fs";
import { relative, sep } from "node:path";
import { ROOT } from "../process.mjs";

/** @import { TestModule } from "vitest/node" */
/** @import { FileTiming } from "./timings.mjs" */

/** Names the file that gets a JSON array, with the timing of each test file. */
export const TIMINGS_VARIABLE = "METALRAFT_TIMINGS";

const MIN_SLOW_TEST_MS = 1000;

const toSeconds = (/** @type {number} */ ms) => Math.round(ms / 100) / 10;

/**
 * @param {TestModule} module
 * @returns {FileTiming}
 */
function timingOf(module) {
  const { collectDuration, duration } = module.diagnostic();
  const tests = [...module.children.allTests()];
  const slowTests = tests.flatMap((test) => {
    const ms = test.diagnostic()?.duration ?? 0;
    return ms < MIN_SLOW_TEST_MS ? [] : [{ name: test.fullName, seconds: toSeconds(ms) }];
  });
  return {
    file: relative(ROOT, module.moduleId).replaceAll(sep, "/"),
    seconds: toSeconds(collectDuration + duration),
    slowTests,
  };
}

// biome-ignore lint/style/noDefaultExport: vitest takes the default export of a reporter
export default class TimingReporter {
  /** @param {readonly TestModule[]} modules */
  onTestRunEnd(modules) {
    const file = process.env[TIMINGS_VARIABLE];
    if (file !== undefined) writeFileSync(file, JSON.stringify(modules.map(timingOf)));
  }
}
