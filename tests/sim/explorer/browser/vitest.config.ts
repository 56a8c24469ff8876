/** The vitest configuration for the explorer's page, which needs its build and a Chromium. */

import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

/** For one test or hook, in ms: a bound on hanging. These tests run beside others that keep all cores busy. */
const TIMEOUT = 180_000;

export default defineConfig({
  test: {
    root: fileURLToPath(new URL(".", import.meta.url)),
    include: ["**/*.test.ts"],
    pool: "forks",
    // A browser each: more than one at a time would slow down all.
    fileParallelism: false,
    isolate: false,
    testTimeout: TIMEOUT,
    hookTimeout: TIMEOUT,
    expect: { poll: { timeout: TIMEOUT / 2 } },
  },
});
