/**
 * Runs the parts of the tests to the end, whatever fails, side by side where the machine has the cores. Says how long each
 * took and, in the last line, how many tests passed and failed.
 */

import { availableParallelism } from "node:os";
import { allowInstalling } from "../packages.mjs";
import { progress } from "../process.mjs";
import { PARTS, sum } from "./parts.mjs";
import { skippedOn } from "./platforms.mjs";
import { readQuickRecord, writeQuickRecord } from "./quick-record.mjs";
import { runSideBySide } from "./schedule.mjs";
import { includes } from "./tiers.mjs";

/** @import { Part, Tally } from "./parts.mjs" */
/** @import { Tier } from "./tiers.mjs" */

/** The part that all others need. */
const BUILD = "build";

/** For the summary: the further tests of each later tier, and its command. */
const LATER_TIERS = { long: "and the long tests. bash .ci/run", all: "and further engines. npm run test:all" };

/**
 * @typedef {object} Result
 * @property {string} name
 * @property {Tally} tally
 * @property {string | undefined} leftOut Command line that installs what was missing.
 * @property {number} seconds How long it took.
 */

/** @type {Promise<unknown>} */
let lastInstallation = Promise.resolve();

/**
 * Parts install their programs one after the other, because package managers hold locks. A part without programs of its own waits
 * for the installations that have begun, so that its tests find those of other parts.
 * @param {Part} part
 */
function missingAfterInstalling({ missing = async () => undefined }) {
  const installation = lastInstallation.then(missing, missing);
  lastInstallation = installation;
  return installation;
}

/**
 * @param {Part} part
 * @param {Tier} tier
 * @param {boolean} isRest
 * @returns {Promise<Result>}
 */
async function runPart(part, tier, isRest) {
  const { name } = part;
  const begun = performance.now();
  const ended = (/** @type {Tally} */ tally, /** @type {string | undefined} */ leftOut = undefined) => {
    const seconds = Math.round((performance.now() - begun) / 1000);
    return { name, leftOut, tally, seconds };
  };
  try {
    const leftOut = await missingAfterInstalling(part);
    if (leftOut !== undefined) return ended({ passed: 0, failed: 0 }, leftOut);
    progress(`${name}: ${part.title}`);
    return ended(await part.run(tier, isRest));
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    return ended({ passed: 0, failed: 1 });
  }
}

/**
 * @param {readonly string[]} names
 * @param {Tier} tier
 * @returns {readonly Part[]}
 */
function chosenParts(names, tier) {
  const known = PARTS.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`no part of the tests is called "${unknown}": there are ${known.join(", ")}`);
  if (names.length > 0) return PARTS.filter(({ name }) => names.includes(name));
  return PARTS.filter((part) => includes(tier, part.tier));
}

/**
 * @param {Result} result
 * @returns {string}
 */
function summaryLine({ name, tally, leftOut, seconds }) {
  if (leftOut !== undefined) return `left out: ${name}: install with ${leftOut}`;
  const skipped = (tally.skipped ?? 0) > 0 ? `, ${tally.skipped} skipped` : "";
  return `${name.padEnd(12)} ${`${seconds}`.padStart(5)} s  ${tally.passed} passed, ${tally.failed} failed${skipped}`;
}

/** Whether this is a run whose outcome decides something, in which nothing may be left out. */
function underCi() {
  const ci = process.env["CI"] ?? "";
  return ci !== "" && ci !== "0" && ci !== "false";
}

/**
 * The final summary, and whether the run has passed.
 * @param {readonly Result[]} results
 * @param {boolean} ci Whether a part left out is a failure.
 * @param {readonly Part[]} [notRun] The parts of the later tiers.
 * @returns {{ text: string, ok: boolean }}
 */
export function conclude(results, ci, notRun = []) {
  const { passed, failed } = sum(results.map(({ tally }) => tally));
  const leftOut = results.some((result) => result.leftOut !== undefined);
  // The output of an early part is far above by now.
  const failures = results.flatMap(({ tally }) => tally.failures ?? []).map((line) => `failed: ${line}`);
  const lines = [...failures, ...results.map(summaryLine)];
  for (const [tier, rest] of Object.entries(LATER_TIERS)) {
    const names = notRun.filter((part) => part.tier === tier).map(({ name }) => name);
    if (names.length > 0) lines.push(`left out: ${names.join(", ")}, ${rest} installs their programs and runs them`);
  }
  const text = `\n${lines.join("\n")}\n\n${passed} passed, ${failed} failed\n`;
  return { text, ok: failed === 0 && !(leftOut && ci) };
}

/**
 * Says which programs the parts lack, before any of them is installed.
 * @param {readonly Part[]} parts
 */
async function announceInstalling(parts) {
  /** @type {Set<string>} */
  const lines = new Set();
  for (const part of parts) {
    const line = await part.missing?.();
    if (line !== undefined) lines.add(line);
  }
  if (lines.size > 0) progress(`this run installs, where it has the rights:\n  ${[...lines].join("\n  ")}`);
  allowInstalling(true);
}

/** @returns {Result} */
function quickResult() {
  const { passed, seconds } = readQuickRecord();
  return { name: "npm test", leftOut: undefined, tally: { passed, failed: 0 }, seconds };
}

/**
 * @param {readonly string[]} names The parts to run; all when empty.
 * @param {Tier} tier
 * @param {boolean} [isRest] Leaves out what the last `npm test` has passed, and counts it in the summary.
 * @returns {Promise<boolean>} Whether everything passed and, under CI, nothing was left out.
 */
export async function test(names, tier, isRest = false) {
  const isQuickRun = names.length === 0 && tier === "quick";
  if (isQuickRun) writeQuickRecord(undefined);
  const earlier = isRest ? [quickResult()] : [];
  const parts = chosenParts(names, tier).filter((part) => !isRest || part.tier !== "quick" || part.isScaled);
  for (const { files, reason } of skippedOn()) progress(`skipped on this system: ${files.join(", ")}: ${reason}`);
  allowInstalling(false);
  if (tier !== "quick") await announceInstalling(parts);
  const jobs = parts.map((part) => {
    const after = part.name === BUILD ? [] : [BUILD, ...(part.after ?? [])];
    return { name: part.name, cores: part.cores, after, run: () => runPart(part, tier, isRest) };
  });
  const notRun = names.length === 0 ? PARTS.filter((part) => !includes(tier, part.tier)) : [];
  const results = await runSideBySide(jobs, availableParallelism());
  const { text, ok } = conclude([...earlier, ...results], underCi(), notRun);
  if (isQuickRun && ok) {
    const tallies = results.map(({ tally }) => tally);
    const files = Object.assign({}, ...tallies.map((tally) => tally.files));
    writeQuickRecord({ passed: sum(tallies).passed, seconds: Math.round(process.uptime()), files });
  }
  process.stdout.write(text);
  return ok;
}
