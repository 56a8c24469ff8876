/**
 * The tiers of the tests. A run of one tier includes the tiers before it.
 *
 *   quick      `npm test`                types, the core, the contract, the repository's rules, and a sample of each layer
 *   portable   `npm test -- --portable`  lint, and all other short tests that need only Node
 *   ci         `.ci/run`                 the long tests in `CI_LIST`
 *   long       `npm test -- --long`      all long tests, with few seeds and small sizes
 *   all        `npm run test:all`        further seeds, sizes, engines and runtimes, and the outside counterparts
 */

/** @typedef {"quick" | "portable" | "ci" | "long" | "all"} Tier */

/** @type {readonly Tier[]} */
export const TIERS = ["quick", "portable", "ci", "long", "all"];

/** Tells vitest and the tests the tier of the run. */
export const TIER_VARIABLE = "METALRAFT_TESTS";

/** The tier of this process of vitest. Started by hand, vitest includes the long tests. */
export const CURRENT_TIER = process.env[TIER_VARIABLE] ?? "long";

/** The files of vitest's main suite that the quick tier runs, apart from the long files among them. */
export const QUICK_FILES = [
  "tests/{smoke,repo}/**/*.test.ts",
  "tests/contract/*.test.ts",
  "tests/core/boundary/*.test.ts",
  "tests/host/{base,timer,http,session,machine/bundle,client,boards}/**/*.test.ts",
  "tests/host/machine/*.test.ts",
  "tests/host/machine/undo/*.test.ts",
  "tests/host/cli/init/starter.test.ts",
  "tests/sim/{checkers,mutants,trace,explorer}/**/*.test.ts",
  "tests/host/storage/wal/commit.test.ts",
  "tests/host/transport/tcp/tcp.test.ts",
  "tests/host/transport/{exposure,secret,intermediates}.test.ts",
  "tests/host/node/node.test.ts",
  "tests/host/replica/{calls,cluster}.test.ts",
  "tests/host/member/replicas.test.ts",
  "tests/host/groups/group-host.test.ts",
  "tests/host/server/api/v1/http.test.ts",
  "tests/sim/simulate/tags.test.ts",
];

/** The most that the seconds in {@link CI_LIST} may add up to. To add an entry beyond that, remove another. */
export const CI_BUDGET = 2025;

/** The parts and paths of the long tier that CI runs, each with about its seconds in build/timings/ci.json. */
export const CI_LIST = {
  // Released data and programs
  "tests/e2e/released/": 140,
  "tests/e2e/boards/released-data.test.ts": 5,
  "tests/e2e/library/released-types.long.test.ts": 10,
  "tests/e2e/upgrade/replicas.test.ts": 160,
  "tests/e2e/upgrade/irregular-values.test.ts": 20,
  "tests/host/groups/damage.long.test.ts": 20,
  // The package and the starter
  package: 105,
  "tests/e2e/tools/jest-and-webpack.test.ts": 30,
  "tests/runtimes/starter/tutorial.test.ts": 145,
  "tests/runtimes/starter/login.test.ts": 180,
  "tests/runtimes/starter/page.test.ts": 100,
  // Storage, nodes, replicas and a key-value cluster
  "tests/host/storage/": 60,
  "tests/host/node/": 110,
  "tests/host/transport/tls-memory.long.test.ts": 15,
  "tests/bench/links/": 35,
  "tests/runtimes/undo.test.ts": 30,
  "tests/runtimes/sqlite-strict.test.ts": 25,
  "tests/runtimes/sqlite-differential.test.ts": 15,
  "tests/runtimes/sqlite-drizzle.test.ts": 40,
  "tests/host/replica/upgrades/migration-list.long.test.ts": 35,
  "tests/host/machine/sqlite/migration-routes.long.test.ts": 20,
  "tests/host/replica/divergence/stories.long.test.ts": 50,
  replicas: 70,
  "tests/e2e/server/cluster.long.test.ts": 30,
  // Failures of the command's processes
  "tests/e2e/cli/lock/": 50,
  "tests/e2e/cli/import-failures.test.ts": 10,
  // The core, in the simulator and under WAMR
  campaign: 20,
  wamr: 100,
  "tests/contract/": 100,
  "tests/e2e/boards/wamr-door.test.ts": 60,
  // The C host
  boards: 60,
  "firmware-c": 50,
  "tests/firmware/in-process.test.ts": 60,
  "tests/firmware/stories.test.ts": 10,
  "tests/firmware/esp-idf/limits.test.ts": 5,
  "tests/firmware/stack.test.ts": 20,
  "tests/e2e/boards/limits.test.ts": 25,
};

/** The files of vitest's main suite that run only from the long tier on. */
export const LONG_FILES = ["tests/**/*.long.test.ts", "tests/{e2e,firmware}/**", "tests/sim/{host-world,real-time}/**"];

/**
 * Whether a test file matches {@link LONG_FILES}. Node 20 has no function for globs.
 * @param {string} path From the root, with forward slashes.
 */
export function isLongFile(path) {
  /** @type {Record<string, string>} */
  const syntax = { "**/": "(.*/)?", "**": ".*", "*": "[^/]*", "{": "(", ",": "|", "}": ")", ".": "\\." };
  const sources = LONG_FILES.map((glob) => glob.replace(/\*\*\/?|[*{,}.]/g, (token) => syntax[token] ?? token));
  return new RegExp(`^(${sources.join("|")})$`).test(path);
}

/** The directories outside vitest's main suite, by the parts that run each. */
export const OWN_SUITES = {
  explorer: "tests/sim/explorer/browser",
  etcd: "tests/e2e/etcd",
  frameworks: "tests/e2e/frameworks",
  guide: "tests/e2e/guide",
  kubernetes: "tests/e2e/kubernetes",
  "wine arm64 power-cuts": "tests/e2e/systems",
  tools: "tests/e2e/tools",
  upgrade: "tests/e2e/upgrade",
  runtimes: "tests/runtimes",
};

/**
 * The parts that run a path outside the main suite.
 * @param {string} path From the root, with forward slashes.
 */
export function ownPartsOf(path) {
  const [names] = Object.entries(OWN_SUITES).find(([, directory]) => `${path}/`.startsWith(`${directory}/`)) ?? [];
  const named = names?.split(" ").find((name) => path.endsWith(`/${name}.test.ts`));
  return named === undefined ? names?.split(" ") : [named];
}

/**
 * Whether a run includes the tests of a tier.
 * @param {string} run
 * @param {Tier} tier
 */
export function includes(run, tier) {
  return TIERS.indexOf(/** @type {Tier} */ (run)) >= TIERS.indexOf(tier);
}
