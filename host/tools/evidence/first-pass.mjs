/** The method of a published campaign: the commit chooses its seeds, and its report lists every failure. */

/** Seeds that people type stay below this one. */
const FIRST_SEED = 10_000_000;
/** Each commit gets one block of seeds. The blocks end below 2^31. */
const SEEDS_PER_BLOCK = 100_000;
const BLOCKS = 20_000;

/** Stands in a new report for the cause of a failure, until somebody has found it. */
export const UNTRACED = "not traced yet";

/**
 * The first seed of a commit's campaigns.
 * @param {string} commit its full hash
 */
export function firstSeedOf(commit) {
  return FIRST_SEED + (Number.parseInt(commit.slice(0, 8), 16) % BLOCKS) * SEEDS_PER_BLOCK;
}

/**
 * A table of failures, whose causes are still to be filled in. It is empty without failures.
 * @param {string} subject the heading of the first column
 * @param {readonly (readonly [string | number, string])[]} failures each with its subject and a description
 */
export function tableOfFailures(subject, failures) {
  if (failures.length === 0) return "";
  const rows = failures.map(([name, text]) => `| ${name} | ${text.replaceAll("|", "\\|")} | ${UNTRACED} |`);
  return [`| ${subject} | failure | cause |`, "|---|---|---|", ...rows].join("\n");
}
