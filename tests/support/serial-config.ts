/** The configuration of vitest for a directory whose tests start other programs. By default, its files run one after the other. */

import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { builtFiles, builtModules } from "../../host/tools/testing/built-modules.mjs";

/**
 * @param directory has the tests
 * @param timeout for one test or hook, in ms: a bound on hanging
 * @param maxWorkers how many files run at once
 */
export function serialConfig(directory: URL, timeout: number, maxWorkers = 1) {
  return defineConfig({
    plugins: builtModules(),
    test: {
      server: { deps: { external: [builtFiles()] } },
      root: fileURLToPath(directory),
      globalSetup: fileURLToPath(new URL("fresh-core.ts", import.meta.url)),
      include: ["**/*.test.ts"],
      pool: "forks",
      maxWorkers,
      testTimeout: timeout,
      hookTimeout: timeout,
    },
  });
}
