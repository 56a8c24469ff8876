/**
 * The tiers of the tests. A run of one tier includes the tiers before it.
 *
 *   quick      `npm test`                types, the core, the contract, the repository's rules, and a sample of each layer
 *   portable   `npm test -- --portable`  lint, and all other short tests that need only Node
 *   long       `.ci/run`                 at least one test of every behaviour
 *   all        `npm run test:all`        further seeds, sizes, engines and runtimes, and the outside counterparts
 */

/** @typedef {"quick" | "portable" | "long" | "all"} Tier */

/** @type {readonly Tier[]} */
export const TIERS = ["quick", "portable", "long", "all"];

/** Tells vitest and the tests the tier of the run. */
export const TIER_VARIABLE = "METALRAFT_TESTS";

/** The tier of this process of vitest. Started by hand, vitest runs what CI runs. */
export const CURRENT_TIER = process.env[TIER_VARIABLE] ?? "long";

/** Tells vitest's main suite which files to leave out, as a JSON array, because the quick tier has just run them. */
export const FINISHED_VARIABLE = "METALRAFT_FINISHED";

/** The files of vitest's main suite that the quick tier runs, apart from the long files among them. */
export const QUICK_FILES = [
  "tests/{smoke,repo}/**/*.test.ts",
  "tests/contract/*.test.ts",
  "tests/core/boundary/*.test.ts",
  "tests/host/{base,timer,http,session,machine,client,boards}/**/*.test.ts",
  "tests/sim/{checkers,mutants,trace,explorer}/**/*.test.ts",
  "tests/host/storage/wal/commit.test.ts",
  "tests/host/transport/tcp/tcp.test.ts",
  "tests/host/node/node.test.ts",
  "tests/host/replica/{calls,cluster}.test.ts",
  "tests/host/server/api/v1/http.test.ts",
];

/** The files of vitest's main suite that run only from the long tier on. */
export const LONG_FILES = ["tests/**/*.long.test.ts", "tests/{e2e,firmware}/**", "tests/sim/{host-world,real-time}/**"];

/** The directories outside vitest's main suite, by the parts that run each. */
export const OWN_SUITES = {
  explorer: "tests/sim/explorer/browser",
  etcd: "tests/e2e/etcd",
  frameworks: "tests/e2e/frameworks",
  guide: "tests/e2e/guide",
  kubernetes: "tests/e2e/kubernetes",
  "wine arm64 power-cuts": "tests/e2e/systems",
  upgrade: "tests/e2e/upgrade",
  runtimes: "tests/runtimes",
};

/**
 * Whether a run includes the tests of a tier.
 * @param {string} run
 * @param {Tier} tier
 */
export function includes(run, tier) {
  return TIERS.indexOf(/** @type {Tier} */ (run)) >= TIERS.indexOf(tier);
}
