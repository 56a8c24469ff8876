/** The extent of a test run, which follows from its tier (host/tools/testing/tiers.mjs). */

import { type TestAPI, test } from "vitest";
import { CURRENT_TIER, includes } from "../../host/tools/testing/tiers.mjs";

/** Whether this run includes the long tests. */
export const INCLUDES_LONG_TIER = includes(CURRENT_TIER, "long");

/** Whether this is `npm run test:all`, with further seeds, sizes, engines and runtimes, and the outside counterparts. */
export const INCLUDES_ALL_TIER = includes(CURRENT_TIER, "all");

/** Chooses a test's size or its cases. Only `npm run test:all` takes the larger choice. */
export function byExtent<T>(choice: { readonly quick: T; readonly all: T }): T {
  return INCLUDES_ALL_TIER ? choice.all : choice.quick;
}

/** Defines nothing, also through `each` and the like. So a test of a later tier is not reported as skipped. */
const noTest: TestAPI = new Proxy(test, { apply: () => noTest, get: () => noTest });

/** A test that takes many seconds, in a file whose other tests cover its area. It runs from the long tier on. */
export const longTest = INCLUDES_LONG_TIER ? test : noTest;

/** A test that only `npm run test:all` runs. */
export const exhaustiveTest = INCLUDES_ALL_TIER ? test : noTest;
