/**
 * The extent of a test run, for tests that could go on for ever. `npm test` takes a part that fits a few minutes; `npm
 * run test:all` takes all of it, and the files whose names end in `.long.test.ts` too.
 */

import { type TestAPI, test } from "vitest";
import { getCurrentTest } from "vitest/suite";

/** Whether this run takes all. It chooses which tests exist. */
export const TAKES_ALL = process.env["METALRAFT_TESTS"] === "all";

/** The size of the running test. Such a test runs again after `npm test`, at full size. */
export function byExtent<T>(choice: { readonly quick: T; readonly all: T }): T {
  const running = getCurrentTest();
  if (running === undefined) throw new Error("byExtent belongs inside a test: choose among tests with TAKES_ALL");
  Object.assign(running.meta, { isScaled: true });
  return TAKES_ALL ? choice.all : choice.quick;
}

/** A test that takes many seconds, in a file whose other tests cover its area: `npm test` skips it. */
export const longTest: TestAPI = test.runIf(TAKES_ALL) as TestAPI;
