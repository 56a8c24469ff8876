/** Keeps the results of the latest run of each tier in build/timings/, with the time of each part and test file. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "../process.mjs";

/** @import { Result } from "./test.mjs" */
/** @import { Tier } from "./tiers.mjs" */

/**
 * @typedef {object} FileTiming
 * @property {string} file From the root, with forward slashes.
 * @property {number} seconds Real time, with the file's imports and hooks.
 * @property {readonly { name: string, seconds: number }[]} slowTests Its tests of a second or more.
 */

const SLOWEST_SHOWN = 15;

/** The path of a tier's timings, from the root. */
export const timingsFile = (/** @type {Tier} */ tier) => `build/timings/${tier}.json`;

/**
 * @param {Tier} tier
 * @param {readonly Result[]} results
 */
export function saveResults(tier, results) {
  const file = join(ROOT, timingsFile(tier));
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, JSON.stringify(results, null, 1));
}

/** @returns {readonly Result[]} */
export function loadQuickResults() {
  const file = join(ROOT, timingsFile("quick"));
  if (!existsSync(file)) throw new Error("--ci continues a run of the quick tier: run npm test first");
  return JSON.parse(readFileSync(file, "utf8"));
}

/**
 * A line for each of the slowest test files.
 * @param {readonly Result[]} results
 */
export function slowestFiles(results) {
  return results
    .flatMap(({ tally }) => tally.files ?? [])
    .sort((one, other) => other.seconds - one.seconds)
    .slice(0, SLOWEST_SHOWN)
    .map(({ file, seconds }) => `${`${Math.round(seconds)}`.padStart(5)} s  ${file}`);
}
