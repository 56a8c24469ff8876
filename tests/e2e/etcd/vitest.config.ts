/** How vitest runs the tests that need Go, etcd and etcdctl. */

import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

/** For one test or hook, in ms: a bound on hanging. */
const TIMEOUT = 60_000;

export default defineConfig({
  test: {
    root: fileURLToPath(new URL(".", import.meta.url)),
    include: ["**/*.test.ts"],
    pool: "forks",
    // A cluster each: more than one at a time would slow down all.
    fileParallelism: false,
    testTimeout: TIMEOUT,
    hookTimeout: TIMEOUT,
  },
});
