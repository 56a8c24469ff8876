/** The extent of a test run, which follows from its tier (host/tools/testing/tiers.mjs). */

import { type TestAPI, test } from "vitest";
import { getCurrentTest } from "vitest/suite";
import { includes, TIER_VARIABLE } from "../../host/tools/testing/tiers.mjs";

/** Whether this run takes all tests of the project's own code. It chooses which tests exist. */
export const TAKES_ALL = includes(process.env[TIER_VARIABLE], "long");

/** Whether this run also takes the outside counterparts. */
export const TAKES_COUNTERPARTS = includes(process.env[TIER_VARIABLE], "all");

/** The size of the running test. Such a test runs again after `npm test`, at full size. */
export function byExtent<T>(choice: { readonly quick: T; readonly all: T }): T {
  const running = getCurrentTest();
  if (running === undefined) throw new Error("byExtent belongs inside a test: choose among tests with TAKES_ALL");
  Object.assign(running.meta, { isScaled: true });
  return TAKES_ALL ? choice.all : choice.quick;
}

/** A test that takes many seconds, in a file whose other tests cover its area: `npm test` skips it. */
export const longTest: TestAPI = test.runIf(TAKES_ALL) as TestAPI;
