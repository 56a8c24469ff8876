/**
 * Runs the parts of the tests to the end, whatever fails, side by side where the machine has the cores. Says how long each
 * took and, in the last line, how many tests passed and failed.
 */

import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { allowInstalling } from "../packages.mjs";
import { progress, ROOT } from "../process.mjs";
import { PARTS, sum } from "./parts.mjs";
import { skippedOn } from "./platforms.mjs";
import { runSideBySide } from "./schedule.mjs";
import { includes, OWN_SUITES, TIERS } from "./tiers.mjs";

/** @import { Part, Tally } from "./parts.mjs" */
/** @import { Tier } from "./tiers.mjs" */

/** The part that all others need. */
const BUILD = "build";

const MORE_TESTS = "more tests: npm test -- DIRECTORY, bash .ci/run, npm run test:all";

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
 * @param {readonly string[]} selection
 * @returns {Promise<Result>}
 */
async function runPart(part, tier, selection) {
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
    return ended(await part.run(tier, selection));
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
  if (names.length > 0) return PARTS.filter(({ name }) => name === BUILD || names.includes(name));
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
 * @returns {{ text: string, ok: boolean }}
 */
export function conclude(results, ci) {
  const { passed, failed } = sum(results.map(({ tally }) => tally));
  const leftOut = results.some((result) => result.leftOut !== undefined);
  // The output of an early part is far above by now.
  const failures = results.flatMap(({ tally }) => tally.failures ?? []).map((line) => `failed: ${line}`);
  const lines = [...failures, ...results.map(summaryLine)];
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

/**
 * Reads the arguments of `npm test`: a tier as a flag, names of parts, and paths or `--shard=1/3` for vitest's main suite.
 * @param {readonly string[]} args
 * @returns {{ tier: Tier, parts: readonly Part[], selection: readonly string[] }}
 */
export function planRun(args) {
  const selection = args.filter((argument) => /[\\/]/.test(argument));
  const names = args.filter(
    (argument) => !selection.includes(argument) && !TIERS.some((tier) => argument === `--${tier}`),
  );
  const tier = TIERS.findLast((each) => args.includes(`--${each}`)) ?? (selection.length > 0 ? "long" : "quick");
  for (const path of selection.filter((argument) => !argument.startsWith("--"))) checkPath(path);
  return { tier, parts: chosenParts(selection.length > 0 ? ["vitest", ...names] : names, tier), selection };
}

/** @param {string} path */
function checkPath(path) {
  const whole = resolve(ROOT, path);
  if (!existsSync(whole)) throw new Error(`${path} does not exist: name a directory or a file under tests/`);
  for (const [name, directory] of Object.entries(OWN_SUITES)) {
    if (whole.startsWith(join(ROOT, directory)))
      throw new Error(`the tests in ${directory} need further programs: run npm test -- --long ${name}`);
  }
}

/**
 * @param {readonly string[]} args
 * @returns {Promise<boolean>} Whether everything passed and, under CI, nothing was left out.
 */
export async function test(args) {
  const { parts, selection, tier } = planRun(args);
  for (const { files, reason } of skippedOn()) progress(`skipped on this system: ${files.join(", ")}: ${reason}`);
  allowInstalling(false);
  if (includes(tier, "long")) await announceInstalling(parts);
  const jobs = parts.map((part) => {
    const after = part.name === BUILD ? [] : [BUILD, ...(part.after ?? [])];
    return { name: part.name, cores: part.cores, after, run: () => runPart(part, tier, selection) };
  });
  const results = await runSideBySide(jobs, availableParallelism());
  const { text, ok } = conclude(results, underCi());
  if (args.length === 0) progress(MORE_TESTS);
  process.stdout.write(text);
  return ok;
}
