/**
 * The extent of a test run, for tests that could go on for ever. `npm test` takes a part that fits a few minutes; `npm
 * run test:all` takes all of it, and the files whose names end in `.long.test.ts` too.
 */

import { type TestAPI, test } from "vitest";

/** Whether this run takes all. */
export const TAKES_ALL = process.env["METALRAFT_TESTS"] === "all";

/** The one that belongs to this run. */
export function byExtent<T>(choice: { readonly quick: T; readonly all: T }): T {
  return TAKES_ALL ? choice.all : choice.quick;
}

/** A test that takes many seconds, in a file whose other tests cover its area: `npm test` skips it. */
export const longTest: TestAPI = test.runIf(TAKES_ALL) as TestAPI;
