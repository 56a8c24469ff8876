/**
 * How vitest runs the tests of what is shipped: the hosts, the simulator and the compiled core. Most files share their
 * processes, so that each process loads the sources once. A few have their own.
 */

import { availableParallelism } from "node:os";
import { relative, sep } from "node:path";
import { configDefaults, defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { builtFiles, builtModules } from "./host/tools/testing/built-modules.mjs";
import { skippedOn } from "./host/tools/testing/platforms.mjs";
import {
  CI_LIST,
  CURRENT_TIER,
  includes,
  LONG_FILES,
  OWN_SUITES,
  ownPartsOf,
  QUICK_FILES,
} from "./host/tools/testing/tiers.mjs";

/** For one test or hook, in ms. A bound on hanging, not on speed: a loaded machine must not fail a test. */
const TIMEOUT = 300_000;

const ALL = "tests/**/*.test.ts";
const APART = [
  // It counts the sockets of its process.
  "tests/host/transport/tcp/tcp.test.ts",
  "tests/sim/host-world/checksum.test.ts",
  "tests/sim/host-world/memory.test.ts",
  // A replica that another file has left running would keep the thread alive.
  "tests/host/replica/faulty-code/watchdog.test.ts",
  // A socket that another file has left open could wake a handler up, so `simulate` would wait for ever.
  "tests/sim/simulate/hangs.test.ts",
  // It imports the library anew, which vitest can do only with the sources.
  "tests/host/replica/start/fake-timers.test.ts",
  // It replaces an export, which vitest can do only with the sources.
  "tests/host/cli/keys/rate-limit.test.ts",
  // They collect garbage hundreds of times, which is slow in the large heap of a shared process.
  "tests/host/transport/tls-memory.long.test.ts",
  "tests/host/kv/memory.long.test.ts",
  "tests/host/kv/mvcc/slabs.test.ts",
  "tests/host/kv/reused-memory.long.test.ts",
];

/** Files that wait for the processes that they start. */
const WAITING = /[\\/]tests[\\/](e2e|firmware|smoke)[\\/]/;
/** Files that may compute for minutes. Started last, one of them would leave the other cores idle. */
const COMPUTING = /[\\/]sim[\\/](host-world|simulate)[\\/]|\.long\.test\.ts$/;

const isQuick = CURRENT_TIER === "quick";
const apart = APART.filter((file) => !isQuick || QUICK_FILES.includes(file));
const together = isQuick ? QUICK_FILES : [ALL];

const elsewhere = process.argv.slice(2).find((argument) => ownPartsOf(relative(".", argument).replaceAll(sep, "/")));
if (elsewhere !== undefined) throw new Error(`${elsewhere} needs further programs: run npm test -- ${elsewhere}`);

/** In CI, other runs of vitest have these files. */
const RUN_SEPARATELY = [...QUICK_FILES, ...Object.keys(CI_LIST).map((path) => path.replace(/\/$/, "/**"))];

const exclude = [
  ...(CURRENT_TIER === "ci" ? RUN_SEPARATELY : []),
  ...configDefaults.exclude,
  ...Object.values(OWN_SUITES).map((directory) => `${directory}/**`),
  ...(includes(CURRENT_TIER, "long") ? [] : LONG_FILES),
  ...skippedOn().flatMap(({ files }) => files),
];
const common = {
  pool: "forks" as const,
  testTimeout: TIMEOUT,
  hookTimeout: TIMEOUT,
  setupFiles: ["tests/support/held-output.ts", "tests/support/wait-bounds.ts"],
  expect: { poll: { timeout: 60_000 } },
  // What is built is loaded as Node loads it.
  server: { deps: { external: [builtFiles()] } },
};

/** First the files with a process of their own. The others follow in a row, so that they keep theirs: first those that wait, then the long ones. */
class Sequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const place = ({ moduleId, project }: TestSpecification) =>
      project.config.isolate ? 0 : WAITING.test(moduleId) ? 1 : COMPUTING.test(moduleId) ? 2 : 3;
    return sorted.sort((one, other) => place(one) - place(other));
  }
}

export default defineConfig({
  test: {
    globalSetup: "tests/support/fresh-core.ts",
    // What was transformed is kept in node_modules/ for the next run.
    experimental: { fsModuleCache: true },
    // Some tests wait for sockets and disks: one more than there are cores uses the time.
    maxWorkers: availableParallelism() + 1,
    // A line for each file, and none for a test that passes.
    slowTestThreshold: TIMEOUT,
    coverage: {
      include: ["{host,sim}/**/*.ts"],
      exclude: ["**/{page,generated}/**"],
      reporter: ["text-summary", "html"],
      reportOnFailure: true,
    },
    sequence: { sequencer: Sequencer },
    projects: [
      { test: { ...common, name: "apart", include: apart, exclude } },
      {
        plugins: builtModules(),
        test: { ...common, name: "together", include: together, exclude: [...exclude, ...APART], isolate: false },
      },
    ],
  },
});
