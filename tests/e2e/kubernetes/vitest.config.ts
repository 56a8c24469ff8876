/** How vitest runs the tests that need the programs of Kubernetes. */

import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

/** For one test, in ms: a bound on hanging. */
const TIMEOUT = 600_000;

export default defineConfig({
  test: {
    root: fileURLToPath(new URL(".", import.meta.url)),
    include: ["*.test.ts"],
    pool: "forks",
    fileParallelism: false,
    testTimeout: TIMEOUT,
    hookTimeout: TIMEOUT,
  },
});
