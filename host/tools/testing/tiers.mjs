/**
 * The three tiers of the tests. A run of one tier includes the tiers before it.
 *
 *   quick   `npm test`          lint, types, the core, the contract, quick tests in one process, and tests/smoke/
 *   long    `.ci/run`           all other tests of this project's own code
 *   all     `npm run test:all`  the outside counterparts: etcd's clients, Patroni, Kubernetes, TLC, further engines
 */

/** @typedef {"quick" | "long" | "all"} Tier */

/** @type {readonly Tier[]} */
const TIERS = ["quick", "long", "all"];

/** Tells vitest and the tests the tier of the run. Without it, vitest runs every file that is named, at the quick size. */
export const TIER_VARIABLE = "METALRAFT_TESTS";

/** The files of vitest's main suite that the quick tier leaves out. */
export const LONG_FILES = ["tests/**/*.long.test.ts", "tests/{e2e,firmware}/**", "tests/sim/{host-world,real-time}/**"];

/**
 * Whether a run includes the tests of a tier.
 * @param {string | undefined} run
 * @param {Tier} tier
 */
export function includes(run, tier) {
  return TIERS.indexOf(/** @type {Tier} */ (run)) >= TIERS.indexOf(tier);
}
